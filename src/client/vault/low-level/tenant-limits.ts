/** Keeps the waiting time of a deposit within the limits of the tenant. */
import type { Deposited } from '#protocol/client';
import type { Policy } from '#protocol/registration';

const DAY_SECONDS = 86_400;

/**
 * Runs a deposit, and retries with the nearest waiting time that the tenant allows, because its limits change and
 * differ between fleets. Refusals are not signed, so they never shorten the waiting time below a day.
 */
export async function withinLimits(
  policy: Policy,
  deposit: (policy: Policy) => Promise<Deposited>,
): Promise<Deposited> {
  const done = await deposit(policy);
  const coolingOffSeconds = allowedWait(policy, (done.kind === 'refused' && done.agreed?.evidence) || {});
  return coolingOffSeconds === policy.coolingOffSeconds ? done : deposit({ ...policy, coolingOffSeconds });
}

/** Returns the nearest waiting time within the limits that a refusal names. */
function allowedWait(
  { coolingOffSeconds }: Policy,
  { minSeconds, maxSeconds }: Readonly<Record<string, unknown>>,
): number {
  if (typeof minSeconds !== 'number' || typeof maxSeconds !== 'number') return coolingOffSeconds;
  return Math.min(Math.max(coolingOffSeconds, minSeconds), Math.max(maxSeconds, DAY_SECONDS));
}
