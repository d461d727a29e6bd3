/**
 * A ceremony as data (docs/operate/ceremonies.md): steps with roles, dependencies and postconditions.
 * run/execute.ts executes a plan, lint.ts checks it, `describePlan` and script/script.ts print it, and
 * transcript/verify.ts checks its transcript. Postconditions are pure functions of a step's facts (the values that
 * it read back), so anybody with the transcript can check them again.
 */

import type { KeySpec } from '#hsm/config';
import type { Fact, Facts } from '#hsm/provisioning';
import { type Id, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { Participants, Role } from './participants.ts';

export type { Fact, Facts };

/** The facts of recorded steps, by step id. */
export type RecordedFacts = ReadonlyMap<string, Facts>;

export interface Condition {
  /** The condition in words, for the dry run and the error message. */
  readonly must: string;
  readonly holds: (facts: Facts, recorded: RecordedFacts) => boolean;
  /** The ceremony may continue although this condition fails, if an exception with a reason is recorded. */
  readonly excusable?: true;
  /** The tokens at all of which this condition is expected to fail. People then give one reason for all of them. */
  readonly sharedBy?: readonly string[];
}

interface ScriptTopic {
  /** The title of this item's page in the printed script. By default the step's title. */
  readonly topic?: string;
}

/** A statement that somebody must confirm. */
export interface Confirmation extends ScriptTopic {
  /** Everybody with this role must confirm. */
  readonly by: Role;
  readonly statement: string;
  /**
   * Formats the step's facts for people to compare. If this is set, they confirm after the program has shown that
   * text. Otherwise they confirm before the step.
   * @param exceptions descriptions of the exceptions recorded so far
   */
  readonly shows?: (facts: Facts, exceptions: readonly string[]) => string;
  /** Only the signatures at the ceremony's end follow, so a signer may confirm and sign with one answer. */
  readonly isLast?: true;
}

/** A digest that the operator reads aloud as words, and that every observer compares. */
export interface SpokenDigest extends ScriptTopic {
  readonly what: string;
  readonly digest: (facts: Facts) => Id;
  /**
   * Observers compare with words that they brought on paper, because a wrong program or release would still match
   * its own words on the screen.
   */
  readonly onPaper?: true;
}

/** Returns the statement that observers confirm after a digest was read aloud. */
export const digestConfirmation = ({ what, onPaper }: SpokenDigest): string =>
  `the 24 words of ${what} that were read aloud are the ones shown${onPaper ? ', and the ones on the paper that I brought' : ''}`;

/** @typeParam Workspace the folders and tokens that the steps work on */
export interface Step<Workspace> {
  /** The step's id, unique in its plan. */
  readonly id: string;
  readonly role: Role;
  readonly title: string;
  /** Instructions for people besides the confirmations, for the script and the screen. */
  readonly instructions?: string;
  /**
   * Ids of the steps that must be recorded before this one. Without participants, independent steps run
   * at the same time.
   */
  readonly dependsOn: readonly string[];
  readonly confirm?: readonly Confirmation[];
  /**
   * The things that the step creates, such as "node-1: holdfast-identity" or "fleet-entry.json". No two steps of a
   * plan create the same thing.
   */
  readonly creates?: readonly string[];
  /**
   * The token that this step uses, set only if the step needs nothing else. The check before the ceremony tries
   * such steps on a new token.
   */
  readonly worksOn?: string;
  /** The key that the step generates in the token `worksOn`. */
  readonly makesKey?: KeySpec;
  /** Describes the step's result, if that depends on the token and is not fixed by the plan. */
  readonly outcome?: (facts: Facts) => string;
  /** The token on which this step tries operations that must be refused. */
  readonly misuseTarget?: string;
  /** If the step gives a node a spare: the names of the node and of the two tokens. */
  readonly certifies?: { readonly node: string; readonly certifier: string; readonly spare: string };
  /** Like `readBack`, for a step that needs no person and no other step. It is also checked before the ceremony. */
  readonly preview?: () => Promise<Facts>;
  /** Performs the step. It is absent if the step only reads. */
  readonly execute?: (workspace: Workspace, recorded: RecordedFacts) => Promise<void>;
  /** Reads the step's actual result, without changing anything. Returns undefined if the step has not been done. */
  readonly readBack: (workspace: Workspace, recorded: RecordedFacts) => Promise<Facts | undefined>;
  readonly postconditions: readonly Condition[];
  readonly readAloud?: readonly SpokenDigest[];
  /** Operator and observers sign the transcript after this step. They always sign it at the end. */
  readonly sign?: true;
}

export interface Plan<Workspace> {
  readonly name: string;
  readonly title: string;
  /** Absent in a development plan, which runs unattended and is not signed. */
  readonly participants?: Participants;
  /** The ceremony's input parameters, from which a verifier of the transcript rebuilds the plan. */
  readonly parameters: Facts;
  readonly steps: readonly Step<Workspace>[];
  /** Instructions on what to do with each resulting file. */
  readonly nextSteps?: readonly string[];
}

/** Describes the plan in words, to read before a ceremony, and for a golden file. */
export function describePlan(
  plan: Plan<never>,
  actions: ReadonlyMap<string, readonly string[]> = new Map(),
): string {
  const lines = [plan.title, '', `plan: ${plan.name}`];
  for (const [name, value] of Object.entries(plan.parameters))
    lines.push(`${name}: ${JSON.stringify(value)}`);
  for (const [i, step] of plan.steps.entries()) {
    lines.push('', `${i + 1}. ${step.id} (${step.role}): ${step.title}`);
    if (step.dependsOn.length > 0) lines.push(`   only after ${step.dependsOn.join(', ')}`);
    for (const { by, statement } of step.confirm ?? []) lines.push(`   - ${by} confirms: ${statement}`);
    for (const action of actions.get(step.id) ?? []) lines.push(`     > ${action}`);
    for (const { must, excusable } of step.postconditions)
      lines.push(`   - then ${must}${excusable ? ' (or an exception says why not)' : ''}`);
    for (const { what } of step.readAloud ?? []) lines.push(`   - read aloud and compared: ${what}`);
    if (step.sign) lines.push('   - operator and observers sign');
  }
  return `${lines.join('\n')}\n`;
}

/** Identifies a plan exactly, so that a transcript is never continued with another plan. */
export function planDigest(plan: Plan<never>): Id {
  return hash(utf8(describePlan(plan)));
}
