/**
 * Executes a plan. For each step, people confirm, and the step runs unless its result already exists. The result is
 * then read back, checked, compared, recorded and signed. A recorded step is never repeated. If a step was
 * interrupted before it was recorded, reading back finds its result, and it is recorded as found. A step that is
 * half done throws in `execute` or `readBack`. Nothing is ever overwritten.
 */
import { assert, fail, HoldfastError } from '#protocol/base';
import { assertValidPlan } from '../lint.ts';
import {
  type Confirmation,
  type Facts,
  type Plan,
  planDigest,
  type RecordedFacts,
  type Step,
} from '../plan.ts';
import { headerIn, recordedIn } from '../transcript/state.ts';
import { BEGIN, END, TRANSCRIPT_TYPE, type Transcript } from '../transcript/transcript.ts';
import type { CeremonySession } from './session.ts';

export interface Progress {
  readonly step: string;
  readonly title: string;
  readonly instructions?: string | undefined;
  /** How many of the step's conditions hold. Only set if the step was recorded in this run. */
  readonly checked?: number;
  /**
   * `begun`: started (only reported if steps run sequentially). `done`: performed and recorded in this run.
   * `found`: performed earlier, and recorded now. `kept`: recorded earlier.
   */
  readonly status: 'begun' | 'done' | 'found' | 'kept';
  readonly number: number;
  readonly steps: number;
}

export interface ExecuteOptions {
  readonly report?: (progress: Progress) => void;
  /** The session with the participants, if the plan has some. Steps then run one after the other. */
  readonly session?: CeremonySession;
  /** Runs steps one after the other even without people, so that a dry run can tell what each one does. */
  readonly sequential?: boolean;
}

/**
 * Executes the steps. Without participants, steps that do not depend on each other run at the same
 * time. If one fails, those that depend on it do not begin. The first error is thrown when all others have
 * ended.
 * @throws `configuration` if the transcript belongs to another plan; `alarm` if a condition does not hold
 *   after a step; `not-confirmed`
 */
export async function executePlan<Workspace>(
  plan: Plan<Workspace>,
  workspace: Workspace,
  transcript: Transcript,
  options: ExecuteOptions = {},
): Promise<RecordedFacts> {
  const { report = () => undefined, session, sequential = session !== undefined } = options;
  assertValidPlan(plan);
  assert(
    (plan.participants === undefined) === (session === undefined),
    'a plan with people is performed with them',
  );
  writeHeader(plan, transcript);
  if (transcript.lines.length > 1) await session?.resume();
  const recorded = recordedIn(transcript.lines);
  let number = 0;
  const executeOne = async (step: Step<Workspace>): Promise<void> => {
    const progress = {
      step: step.id,
      title: step.title,
      instructions: step.instructions,
      steps: plan.steps.length,
    };
    if (sequential) report({ ...progress, status: 'begun', number });
    const end = recorded.has(step.id)
      ? { status: 'kept' as const }
      : await executeStep(step, workspace, transcript, recorded, session);
    number += 1;
    report({ ...progress, ...end, number });
    if (step.sign) await session?.sign(step.id);
  };
  if (sequential) for (const step of plan.steps) await executeOne(step);
  else await executeConcurrently(plan, executeOne);
  if (transcript.lines.every(({ step }) => step !== END))
    transcript.append({ step: END, role: 'operator', facts: { steps: plan.steps.length } });
  await session?.sign(END);
  return recorded;
}

async function executeConcurrently<Workspace>(
  plan: Plan<Workspace>,
  executeOne: (step: Step<Workspace>) => Promise<void>,
): Promise<void> {
  const running = new Map<string, Promise<void>>();
  for (const step of plan.steps) {
    const prerequisite = step.dependsOn.map((id) => running.get(id));
    running.set(
      step.id,
      Promise.all(prerequisite).then(() => executeOne(step)),
    );
  }
  const results = await Promise.allSettled(running.values());
  const failed = results.find((end) => end.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
}

function writeHeader<Workspace>(plan: Plan<Workspace>, transcript: Transcript): void {
  const header = {
    format: TRANSCRIPT_TYPE,
    plan: plan.name,
    digest: planDigest(plan),
    parameters: plan.parameters,
  };
  const [first] = transcript.lines;
  if (first === undefined) transcript.append({ step: BEGIN, role: 'operator', facts: header });
  else if (first.step !== BEGIN || JSON.stringify(headerIn(transcript.lines)) !== JSON.stringify(header))
    fail('configuration', 'this folder holds the transcript of another plan: begin in an empty folder', {
      plan: plan.name,
    });
}

async function executeStep<Workspace>(
  step: Step<Workspace>,
  workspace: Workspace,
  transcript: Transcript,
  recorded: Map<string, Facts>,
  session: CeremonySession | undefined,
): Promise<Pick<Progress, 'status' | 'checked'>> {
  try {
    const who = new Set<string>();
    const confirm = async ({ by, statement, isLast }: Confirmation): Promise<void> => {
      for (const name of (await session?.confirm(by, statement, step.id, isLast)) ?? []) who.add(name);
    };
    for (const confirmation of step.confirm ?? [])
      if (confirmation.shows === undefined) await confirm(confirmation);
    const existing = step.execute && (await step.readBack(workspace, recorded));
    if (existing === undefined) await step.execute?.(workspace, recorded);
    const facts = existing ?? (await step.readBack(workspace, recorded));
    if (facts === undefined) return fail('alarm', 'the step produced no result');
    await requirePostconditions(step, facts, recorded, session);
    for (const confirmation of step.confirm ?? []) {
      if (confirmation.shows === undefined) continue;
      session?.prompter.print(`Compare: ${confirmation.shows(facts, session.exceptions())}`);
      await confirm(confirmation);
    }
    for (const digest of step.readAloud ?? []) {
      for (const name of (await session?.readAloud(digest, facts, step.id)) ?? []) who.add(name);
    }
    if (step.outcome) session?.prompter.print(`Result: ${step.outcome(facts)}.`);
    const found = existing !== undefined;
    transcript.append({ step: step.id, role: step.role, who: [...who], found, facts });
    recorded.set(step.id, facts);
    return {
      status: found ? 'found' : 'done',
      checked: step.postconditions.length - failedConditions(step, facts, recorded).length,
    };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    throw new HoldfastError(error.code, `${step.id}: ${error.message}`, error.evidence, error);
  }
}

/**
 * Checks a step's conditions, and asks for exceptions.
 * @throws `alarm` naming a condition that does not hold and for which nobody records an exception
 */
async function requirePostconditions<Workspace>(
  step: Step<Workspace>,
  facts: Facts,
  recorded: RecordedFacts,
  session: CeremonySession | undefined,
): Promise<void> {
  const excused = new Set<string>();
  for (const condition of failedConditions(step, facts, recorded).filter(({ excusable }) => excusable))
    if (await session?.excuse(step.id, condition)) excused.add(condition.must);
  checkStep(step, facts, recorded, excused);
}

export const failedConditions = <Workspace>(
  { postconditions }: Step<Workspace>,
  facts: Facts,
  recorded: RecordedFacts,
) => postconditions.filter(({ holds }) => !holds(facts, recorded));

/**
 * Checks a step's conditions against its facts.
 * @param excused conditions for which an exception is recorded
 * @throws `alarm` naming the condition that does not hold
 */
export function checkStep<Workspace>(
  step: Step<Workspace>,
  facts: Facts,
  recorded: RecordedFacts,
  excused: ReadonlySet<string> = new Set(),
): void {
  const [failed] = failedConditions(step, facts, recorded).filter(
    ({ must, excusable }) => !(excusable && excused.has(must)),
  );
  if (failed !== undefined)
    fail('alarm', `this condition does not hold after the step: ${failed.must}`, { step: step.id });
}
