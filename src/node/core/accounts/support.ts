/**
 * Shows a tenant's support staff the state of an account: counts, times, locks, and what is announced.
 * Nothing in it opens a backup or identifies a device. `holdfast operator account` sends the requests.
 *
 * Only people in the tenant's `supportKeys` may ask, and each lookup is recorded before it is answered: in
 * the log, and as a notice to the tenant's service, which can tell the owner. (Attack: somebody who reaches
 * the metrics asks who is a customer, or a colleague looks at accounts out of curiosity.)
 */

import { type SignedHttpMessage, signerOf } from '#platform/system';
import { type Clock, codes, fail, fromBase64url, HoldfastError, type Id, utf8 } from '#protocol/base';
import { type Moment, passedMs, type SlotRecord, skippedIn, type WaitProgress } from '#protocol/member';
import { accountId, type MethodKind, type Registration } from '#protocol/registration';
import * as v from '#protocol/schema';
import { hash } from '#protocol/statements';
import type { Counters } from '#protocol/votes';
import type { TenantConfig } from '../config/tenants.ts';
import type { LogEvent } from '../log.ts';
import type { Outbox } from '../store/outbox.ts';

/**
 * The maximum age of a request, with room for clock skew. An older one is refused, because it may be a
 * replay.
 */
const FRESH_MS = 300_000;

/** A request from support. All nodes get the same text. */
const question = v.strictObject({
  tenant: v.text(64),
  issuer: v.text(255),
  subject: v.text(255),
  /** Why support asks, such as a ticket number. */
  reason: v.nonEmptyText(255),
  /** Milliseconds since 1970. */
  time: v.int(),
});

export interface SupportDependencies {
  readonly tenants: readonly TenantConfig[];
  readonly namespace: string;
  readonly look: (tenant: string, account: Id) => Promise<readonly MethodReport[]>;
  readonly outbox: Pick<Outbox, 'tell'>;
  readonly clock: Clock;
  readonly logEvent: LogEvent;
}

export function supportLookup({
  tenants,
  namespace,
  look,
  outbox,
  clock,
  logEvent,
}: SupportDependencies): (received: SignedHttpMessage) => Promise<{ status: number; text: string }> {
  async function answer(received: SignedHttpMessage): Promise<string> {
    const { tenant: name, issuer, subject, reason, time } = v.parse(question, JSON.parse(received.body));
    const tenant = tenants.find((tenant) => tenant.name === name);
    const by = await signerOf(received, tenant?.supportKeys.map(fromBase64url) ?? []);
    if (tenant === undefined || !tenant.accountServices.some((service) => service.issuer === issuer))
      return fail('not-found', 'the tenant has no such account service', { issuer });
    if (Math.abs(clock() - time) > FRESH_MS)
      fail('request-expired', 'the request is too old, or a clock is wrong');
    const account = accountId(namespace, issuer, subject);
    logEvent('account-shown', { tenant: name, by, reason });
    if (tenant.eventsUrl !== undefined) {
      const id = hash(utf8(received.body));
      await outbox.tell({
        tenant: name,
        text: JSON.stringify({ id, account, event: 'shown', by, reason, time }),
      });
    }
    return JSON.stringify(await look(name, account));
  }

  return (received) =>
    answer(received).then(
      (text) => ({ status: 200, text }),
      (error: unknown) => {
        const { code, message } =
          error instanceof HoldfastError
            ? error
            : new HoldfastError('malformed', 'expected a support request');
        return {
          status: codes[code].http,
          text: JSON.stringify({ error: { code, message, evidence: {}, next: codes[code].next } }),
        };
      },
    );
}

/** The state of a recovery method, as one node sees it. */
export interface MethodReport {
  /** The recovery method. The route's JSON calls it `way`. */
  readonly way: MethodKind;
  readonly generation: number;
  readonly state: 'open' | 'locked' | 'erased' | 'deleted' | 'announced';
  readonly guessesUsed: number;
  readonly guessesLeft: number;
  /** Guesses that a readmission took away. Nobody made them. */
  readonly guessesSkipped?: number;
  /** How long ago each pending replacement or deletion was announced. */
  readonly announcedSeconds: readonly number[];
  /** How long ago two of the tenant's staff announced a reset or an erasure of the account. */
  readonly freeingSeconds?: number;
  readonly history: readonly {
    readonly event: string;
    readonly count: number;
    readonly first: number;
    readonly last: number;
  }[];
}

/** Summarises a slot for support. @param current the active registration, if there is one */
export function reportMethod(
  record: SlotRecord,
  current: Registration | undefined,
  counters: Counters,
  now: Moment,
): MethodReport {
  const { tried, cleared, locked } = counters;
  const skipped = Math.min(skippedIn(record, counters), tried - cleared);
  const { place, erased, announcements = [], pendingReset, history = [] } = record;
  const state = erased
    ? 'erased'
    : locked
      ? 'locked'
      : current === undefined
        ? 'announced'
        : current.core.tombstone
          ? 'deleted'
          : 'open';
  const guesses = current === undefined || current.core.tombstone ? 0 : current.core.policy.guesses;
  const secondsSince = (waited: WaitProgress) => Math.floor(passedMs(waited, now) / 1000);
  return {
    way: place.method.kind,
    generation: current?.generation ?? 0,
    state,
    guessesUsed: tried - cleared - skipped,
    guessesLeft: Math.max(0, cleared + guesses - tried),
    ...(skipped > 0 && { guessesSkipped: skipped }),
    announcedSeconds: announcements.map(({ waited }) => secondsSince(waited)),
    ...(pendingReset && { freeingSeconds: secondsSince(pendingReset.waited) }),
    history: history.map(({ kind, count, firstTime, time }) => ({
      event: kind,
      count,
      first: firstTime,
      last: time,
    })),
  };
}
