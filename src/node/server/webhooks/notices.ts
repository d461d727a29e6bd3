/**
 * Posts notices to a tenant's service, in order, until the service accepts each with a 2xx status
 * (docs/integrate/support.md). Other messages are retried with growing pauses.
 *
 * If the service answers one notice with errors for an hour, although it accepts an empty message, that
 * notice counts as lost, and the others get their turn. The account's own history still has the event.
 */

import { HttpClient } from '#platform/http';
import { readAuthorities } from '#platform/system';
import type { Clock } from '#protocol/base';
import type { TenantConfig } from '../../core/config/tenants.ts';
import { type LogEvent, messageOf } from '../../core/log.ts';
import type { NoticeMessage, NoticesPort } from '../../core/ports.ts';
import { startLoop } from '../../core/tasks/loop.ts';
import { systemTimer } from '../../core/timers.ts';

/** How long to wait after the first notice for more, so that they share one message. */
const GATHER_MS = 500;
/** Pause when no notice is pending. A new notice ends it early. */
const IDLE_MS = 60_000;
const RETRY_MIN_MS = 1_000;
const RETRY_MAX_MS = 300_000;
const REFUSED_MAX_MS = 3_600_000;
const ANSWER_MS = 10_000;
/** Notices in one message. */
const BATCH = 100;

export interface Delivery {
  readonly tenant: string;
  readonly url: string;
  /** The authorities for its TLS certificate, in PEM. */
  readonly ca?: string | undefined;
  readonly notices: NoticesPort;
  readonly clock: Clock;
  readonly logEvent: LogEvent;
}

export interface Deliverer {
  /** Sends once. @returns the time until the next turn, in milliseconds */
  turn(stop: AbortSignal): Promise<number>;
  /** Posts a message without notices. @returns why the service has not accepted it */
  test(): Promise<string | undefined>;
  /** Why the service does not accept notices now. */
  readonly trouble: string | undefined;
}

interface Refusal {
  readonly why: string;
  readonly hasAnswered: boolean;
}

export function deliverer({ tenant, url, ca, notices, clock, logEvent }: Delivery): Deliverer {
  const client = new HttpClient({ tls: { ca } });
  let trouble: string | undefined;
  let failures = 0;
  /** The first notice that waits, if the service answered it with an error. */
  let refused: { readonly number: number; readonly sinceMs: number } | undefined;

  /** @returns undefined if the service has accepted the message */
  async function send({ headers, body }: NoticeMessage, stop?: AbortSignal): Promise<Refusal | undefined> {
    try {
      const signal = AbortSignal.any([...(stop ? [stop] : []), AbortSignal.timeout(ANSWER_MS)]);
      const answer = await client.request(url, { method: 'POST', headers, body, signal });
      answer.body.resume();
      const { status } = answer;
      if (status >= 200 && status < 300) return undefined;
      return { why: `it answers with status ${status}`, hasAnswered: true };
    } catch (error) {
      // If a name has several addresses, the error of all of them has a code and no message.
      return { why: messageOf(error) || String((error as NodeJS.ErrnoException).code), hasAnswered: false };
    }
  }

  /** Sends a message, and remembers since when the service refuses its first notice. */
  async function post(message: NoticeMessage, stop: AbortSignal): Promise<string | undefined> {
    const refusal = await send(message, stop);
    if (refusal === undefined) return undefined;
    const number = message.numbers[0] ?? 0;
    if (!refusal.hasAnswered) refused = undefined;
    else if (refused?.number !== number) refused = { number, sinceMs: clock() };
    return refusal.why;
  }

  /**
   * Sends an empty message to find out whether the first notice causes the errors. A load balancer also
   * answers with errors while the service behind it is down. In that case the hour before the notice counts
   * as lost starts again.
   */
  async function isAtFault(stop: AbortSignal): Promise<boolean> {
    const empty = await notices.next(tenant, 0);
    const works = empty !== undefined && (await post(empty, stop)) === undefined;
    if (!works) refused = undefined;
    return works;
  }

  return {
    get trouble() {
      return trouble;
    },
    async test() {
      const empty = await notices.next(tenant, 0);
      return empty && (await send(empty))?.why;
    },
    async turn(stop) {
      // After an error the first notice goes alone: it may be the one that the service rejects.
      const most = refused === undefined ? BATCH : 1;
      const message = await notices.next(tenant, most);
      if (message === undefined) return IDLE_MS;
      const why = await post(message, stop);
      if (stop.aborted) return IDLE_MS;
      const isOverdue =
        why !== undefined && refused !== undefined && clock() - refused.sinceMs >= REFUSED_MAX_MS;
      const isLost = isOverdue && (await isAtFault(stop));
      if (why === undefined || isLost) {
        await notices.remove(tenant, message.numbers, isLost);
        if (isLost) logEvent('notice-lost', { tenant, why, ...namesOf(message) });
        else if (trouble !== undefined) logEvent('notices-taken', { tenant });
        refused = undefined;
        failures = 0;
        trouble = undefined;
        // Each message costs a signature and a request, so a busy node lets the next ones gather, too.
        return message.numbers.length < most ? GATHER_MS : 0;
      }
      if (trouble === undefined) logEvent('notices-wait', { tenant, why });
      trouble = why;
      failures += 1;
      return Math.min(RETRY_MIN_MS * 2 ** (failures - 1), RETRY_MAX_MS);
    },
  };
}

/**
 * Returns the id and event of a lost notice, by which an operator can find it at other nodes and at the
 * service. They identify no account.
 */
function namesOf({ body }: NoticeMessage): { id: string; event: string } {
  const { id, event } = JSON.parse(body).notices[0] ?? {};
  return { id: String(id), event: String(event) };
}

export interface DeliveryOptions extends Omit<Delivery, 'tenant' | 'url'> {
  readonly tenants: readonly Pick<TenantConfig, 'name' | 'eventsUrl' | 'eventsCaFile'>[];
}

/** Starts a delivery for each tenant with a service that wants notices. */
export function startDelivery({ tenants, ...dependencies }: DeliveryOptions) {
  const { logEvent } = dependencies;
  const failed = (error: unknown) => logEvent('task-failed', { task: 'notices', why: messageOf(error) });
  const running = tenants.flatMap(({ name: tenant, eventsUrl: url, eventsCaFile }) => {
    if (url === undefined) return [];
    const ca = eventsCaFile && readAuthorities(eventsCaFile, 'eventsCaFile');
    const delivery = deliverer({ ...dependencies, tenant, url, ca });
    return { tenant, delivery, loop: startLoop(delivery.turn, failed, RETRY_MIN_MS) };
  });
  let isGathering = false;
  return {
    /** Call it when a notice was written. */
    wake: (): void => {
      if (isGathering) return;
      isGathering = true;
      systemTimer(GATHER_MS, () => {
        isGathering = false;
        // While a service is failing, a new notice does not shorten the pause before the next retry.
        for (const { delivery, loop } of running) if (delivery.trouble === undefined) loop.wake();
      });
    },
    trouble: (tenant: string) => running.find((delivery) => delivery.tenant === tenant)?.delivery.trouble,
    /** Tests each tenant's service. @returns a sentence for each that has refused */
    test: async (): Promise<string[]> => {
      const results = running.map(async ({ tenant, delivery }) => {
        const why = await delivery.test();
        return why === undefined ? [] : [`for the tenant ${tenant}, ${why}`];
      });
      return (await Promise.all(results)).flat();
    },
    stop: () => Promise.all(running.map(({ loop }) => loop.stop())),
  };
}
