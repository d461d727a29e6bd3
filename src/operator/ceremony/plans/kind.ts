/** Defines a kind of ceremony: how to build its plan from parameters, and its outcome from the recorded facts. */

import type { TokenLocation } from '#hsm/config';
import type { FleetEntry, PublishedSuccession } from '#protocol/fleet';
import { type AttendedParameters, custodiansOf } from '../participants.ts';
import type { Facts, Plan, RecordedFacts } from '../plan.ts';
import type { RehearsalPrompter } from '../run/rehearsal.ts';
import type { ProposedSpare, TpmCustody } from '../steps/tpm-custody.ts';
import type { TemplateOptions } from './templates.ts';

/** The results that can be derived from a transcript alone. */
export interface Outcome {
  /** The contents of the derived files, by their names in the ceremony's folder. */
  readonly files: Readonly<Record<string, string>>;
  readonly entry?: FleetEntry;
  /** The node's succession (its chain of tokens) for the next entry, if the node got a spare. */
  readonly succession?: PublishedSuccession;
  /** Several successions, if the nodes of a new fleet got their spares with it, or several spares took over. */
  readonly successions?: readonly PublishedSuccession[];
  readonly custody?: readonly TpmCustody[];
  readonly proposedSpare?: ProposedSpare;
}

/** Returns the successions that a ceremony on an existing fleet has changed. */
export function changedSuccessions({
  entry,
  succession,
  successions = [],
}: Partial<Outcome> = {}): readonly PublishedSuccession[] {
  if (succession !== undefined) return [succession];
  return entry === undefined ? successions : [];
}

/** Runs an earlier ceremony that this one depends on. @returns its derived files */
export type RunPrerequisite = (kind: string, folder: string, parameters: unknown) => Promise<Outcome>;

/** The additional parts of a ceremony that people attend. */
interface AttendedKind {
  readonly parse: (parameters: unknown) => AttendedParameters;
  /** Returns the locations of the ceremony's tokens, by label. */
  readonly locations: (parameters: unknown) => Readonly<Record<string, TokenLocation>>;
  /** For each existing token whose cards come from an earlier ceremony: that ceremony's name, by token label. */
  readonly cards?: (parameters: unknown) => Readonly<Record<string, string>>;
  /** Returns warnings about what these parameters will make impossible later. */
  readonly warnings?: (parameters: unknown) => string[];
  /**
   * Only for a ceremony that replaces PINs: returns the custodians of the old cards, and the ceremony name on each
   * token's old cards.
   */
  readonly former?: (
    parameters: unknown,
  ) => AttendedParameters & { readonly earlier: Readonly<Record<string, string>> };
  /** A template for the parameters, unless they come from a deployment file. */
  readonly template?: (options: TemplateOptions) => unknown;
  /**
   * For a rehearsal: creates what the ceremony expects to find in its folder.
   * @returns the parameters, updated to refer to those things
   */
  readonly prepare?: (
    folder: string,
    parameters: unknown,
    attended: RehearsalPrompter,
    prerequisite: RunPrerequisite,
  ) => Promise<unknown>;
}

export interface CeremonyKind {
  readonly name: string;
  /** A one-line description, for the list of plans. */
  readonly description: string;
  /**
   * Builds the plan from its parameters.
   * @throws `malformed`
   */
  readonly plan: (parameters: unknown) => Plan<never>;
  readonly derive: (parameters: Facts, recorded: RecordedFacts) => Outcome;
  readonly attended?: AttendedKind;
}

/** A token in the parameters of a ceremony. */
export interface NamedToken {
  readonly name: string;
  readonly token: TokenLocation;
}

/**
 * Returns warnings about parameters that are valid but dangerous. (In 2025 an association lost the result of
 * its election, because every keyholder was needed and one had lost the key.)
 */
export function warningsOf({ attended }: CeremonyKind, parameters: unknown): string[] {
  if (attended === undefined) return [];
  const { custody } = attended.parse(parameters);
  const needAll = Object.keys(attended.locations(parameters))
    .filter((token) => custodiansOf({ custody }, token).length === custody.threshold)
    .map(
      (token) =>
        `Every custodian of ${token} is needed. If one card is lost, nobody can open it again. Name one custodian more.`,
    );
  return [...needAll, ...(attended.warnings?.(parameters) ?? [])];
}

export function locationsOf(tokens: readonly NamedToken[]): Readonly<Record<string, TokenLocation>> {
  return Object.fromEntries(tokens.map(({ name, token }) => [name, token]));
}

/** Returns the ceremony that each token's cards name, for `AttendedKind.cards`. */
export function cardsOf(
  tokens: readonly { readonly name: string; readonly ceremony?: string | undefined }[],
): Readonly<Record<string, string>> {
  return Object.fromEntries(tokens.flatMap(({ name, ceremony }) => (ceremony ? [[name, ceremony]] : [])));
}

export function namesIn(tokens: readonly { readonly name: string }[]): string[] {
  return tokens.map(({ name }) => name);
}
