/**
 * Tries a plan's steps in advance on a token whose PIN is known. It runs the plan's own steps and conditions, on
 * temporary objects, so the check is as strict as the ceremony.
 */
import { NODE_KEYS, type TokenLocation } from '#hsm/config';
import type { RemoteToken } from '#hsm/provisioning';
import { equalBytes, fail, systemRandom } from '#protocol/base';
import { HANDOVER } from '../cards/custody.ts';
import type { Facts, Plan, RecordedFacts, Step } from '../plan.ts';
import { inspectStepId } from '../steps/common.ts';
import { type TokenWorkspace, tokenStepId } from '../steps/create-key.ts';
import { copiesStepId } from '../steps/spare.ts';
import { failedConditions } from './execute.ts';
import type { Subject } from './findings.ts';

export interface Trial {
  readonly plan: Plan<never>;
  readonly name: string;
  readonly configured: Extract<TokenLocation, { module: string }>;
  /** The token, opened so that it makes only temporary objects. */
  readonly token: RemoteToken;
  /** The slot information that the token reports without a login. */
  readonly slot: Facts;
  readonly findings: Subject;
}

/** The size of the spare mark, by which a token records its spare: two compressed public keys. */
const SPARE_MARK_BYTES = 66;

export const stepsOn = ({ plan, name }: Trial): Step<TokenWorkspace>[] =>
  plan.steps.filter(({ worksOn }) => worksOn === name) as Step<TokenWorkspace>[];

export const isForNode = (trial: Trial): boolean =>
  stepsOn(trial).some(({ makesKey }) => makesKey === NODE_KEYS.sealing);

/** Reports each condition of a step that these facts do not meet. */
export function judge({ plan, findings }: Trial, id: string, facts: Facts, recorded: RecordedFacts): void {
  const step = plan.steps.find((step) => step.id === id) ?? fail('alarm', `the plan has no step ${id}`);
  for (const { must, excusable } of failedConditions(step, facts, recorded)) {
    if (excusable) findings.add('note', `somebody must record an exception to this condition: ${must}`);
    else findings.refuse(`${id}: this condition does not hold: ${must}`);
  }
  if (step.outcome) findings.add('ok', step.outcome(facts));
}

/**
 * Tries a token's steps with temporary objects.
 * @param skipped steps that are known to fail
 * @throws if the token cannot be opened or cleaned up
 */
export async function runTrial(trial: Trial, skipped: readonly Step<never>[]): Promise<void> {
  const { name, configured, token, slot, findings } = trial;
  const recorded = new Map<string, Facts>([
    [HANDOVER, { keptPins: configured.adopt?.keepPin ? [name] : [] }],
    [inspectStepId(name), slot],
    [tokenStepId(name), await token.describe()],
  ]);
  const steps = stepsOn(trial);
  const workspace: TokenWorkspace = {
    token: () => token,
    initialise: () => fail('alarm', 'a check initialises no token'),
  };
  const isFit = await tryProbe(trial, recorded);
  for (const step of steps) {
    const lacksEarlier = steps.some(({ id }) => step.dependsOn.includes(id) && !recorded.has(id));
    // If the probe has failed, also skip the read-only steps: they use the features that the probe found missing.
    if (skipped.includes(step) || lacksEarlier || (!isFit && step.execute === undefined)) continue;
    await findings.attempt(async () => {
      await step.execute?.(workspace, recorded);
      const facts =
        (await step.readBack(workspace, recorded)) ??
        fail('token-unsuitable', `${step.id} produces no result`);
      judge(trial, step.id, facts, recorded);
      recorded.set(step.id, facts);
    });
  }
  // Try writing a spare mark, also on a spare: it writes one when it takes over.
  if (steps.some(({ id }) => id === copiesStepId(name))) await findings.attempt(() => trySpareMark(token));
  await token.clear();
}

async function tryProbe(trial: Trial, recorded: RecordedFacts): Promise<boolean> {
  const { name, token, findings } = trial;
  const facts = await findings.attempt(async () => {
    if (!isForNode(trial)) return recorded.get(tokenStepId(name));
    return token.probe().catch(async (error: Error) => {
      for (const lacking of await token.listLacking())
        if (lacking !== error.message) findings.refuse(lacking);
      throw error;
    });
  });
  if (facts !== undefined) judge(trial, tokenStepId(name), facts, recorded);
  return facts !== undefined;
}

async function trySpareMark(token: RemoteToken): Promise<void> {
  const keys = systemRandom(SPARE_MARK_BYTES);
  await token.writeSpareMark(keys);
  if (!equalBytes((await token.readSpareMark()) ?? new Uint8Array(), keys))
    fail('token-unsuitable', `it does not keep a CKA_ID of ${SPARE_MARK_BYTES} bytes, which names its spare`);
}
