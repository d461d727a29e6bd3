/**
 * Holds each tenant to its requests per minute. When its budget is used up, requests wait for it in the order
 * of their arrival. Only a few of each account get this far (account-queues.ts), so accounts share it fairly.
 * If requests were refused at once, whoever sends most would get all of the refilled budget.
 */
import { fail } from '#protocol/base';
import { systemTimer, type Timer } from '../../core/timers.ts';

/** The longest wait for the budget. It is shorter than a client waits before it also asks the next node. */
const WAIT_MAX_MS = 2_000;
const MINUTE_MS = 60_000;

/** Resolves when a request of this tenant's people may run. @throws `rate-limited` */
export type TenantBudget = (tenant: string) => Promise<void>;

/**
 * The generic cell rate algorithm, with a burst of one minute's requests.
 * @param clock a monotonic clock, in milliseconds
 */
export function tenantBudget(
  tenants: readonly { readonly name: string; readonly requestsPerMinute: number }[],
  clock: () => number = () => performance.now(),
  timer: Timer = systemTimer,
): TenantBudget {
  const budgets = new Map(
    tenants.map(({ name, requestsPerMinute }) => [
      name,
      { intervalMs: MINUTE_MS / requestsPerMinute, refilledAtMs: Number.NEGATIVE_INFINITY },
    ]),
  );
  return async (tenant) => {
    const budget = budgets.get(tenant);
    if (budget === undefined) return;
    const nowMs = clock();
    const refilledAtMs = Math.max(budget.refilledAtMs, nowMs) + budget.intervalMs;
    const waitMs = refilledAtMs - nowMs - MINUTE_MS;
    if (waitMs > WAIT_MAX_MS)
      fail('rate-limited', 'this service makes too many requests at the moment', { secondsLeft: 1 });
    budget.refilledAtMs = refilledAtMs;
    if (waitMs > 0) await new Promise<void>((resolve) => timer(waitMs, resolve));
  };
}
