/** Finds the announced changes in an account's events, and cancels them. */

import { fail, HoldfastError, type Id } from '#protocol/base';
import {
  type AccountEvents,
  type Announced,
  type Authority,
  type ChangeKind,
  failWithCause,
  medianTimeMs,
  type Objected,
  type Objector,
  type Refusals,
  type SeenEvent,
  type SlotStatus,
} from '#protocol/client';
import { ALL_METHODS, PASSCODE, type RecoveryMethodId, type Registration } from '#protocol/registration';
import type { WithOwnerOrKey } from './owner-or-key.ts';

/** The methods of the account's `VaultClient` that this file needs. `VaultClient` loads this file on demand. */
interface AccountClient {
  readonly fleet: Id;
  cancel(
    method: RecoveryMethodId,
    announced: Announced,
    by: WithOwnerOrKey<Objector> | Authority,
  ): Promise<Objected>;
  events(method: RecoveryMethodId): Promise<AccountEvents>;
  holds(method: RecoveryMethodId): Promise<'registration' | 'lost' | 'votes' | 'nothing'>;
  slot(method: RecoveryMethodId): Id;
  status(method: RecoveryMethodId): Promise<SlotStatus>;
}

/**
 * What a pending change does. A reset is a `deletion` of each recovery method. A `replacement` may also add a
 * method. A `recovery` gives the key to whoever has the contacts' codes. If too few nodes report the kind (those of
 * earlier releases do not), it is `unknown`, and can be any of these.
 */
export type PendingKind = ChangeKind | 'unknown';

/**
 * One announcement of a change that somebody asked for without the key. The SDK sets all members. You can leave out
 * the optional ones in a value that you pass in.
 */
export interface PendingChange extends Announced {
  /** The recovery method that it changes. */
  readonly method: RecoveryMethodId;
  /** The kind of change. */
  readonly kind?: PendingKind;
  /** When it was announced, in milliseconds since 1970. */
  readonly announcedMs?: number;
  /** When it can take effect at the earliest, in milliseconds since 1970. That may be in the past. */
  readonly earliestMs?: number;
  /** The id of the fleet in which it waits. */
  readonly fleet?: Id;
}

/** Lists the announced changes that are not active, cancelled or expired. */
export async function pendingChanges(
  client: AccountClient,
  events: readonly SeenEvent[],
): Promise<readonly PendingChange[]> {
  const all: PendingChange[] = [];
  for (const method of ALL_METHODS) {
    const slot = client.slot(method);
    const own = events.filter((event) => event.slot === slot);
    if (!own.some(({ kind }) => kind === 'announced')) continue;
    const active = await registrationIn(client, method);
    const pending = pendingEvents(own, active?.generation ?? 0);
    const needsEstimate = pending.some(({ seen }) =>
      seen.some(({ readyTimeMs }) => readyTimeMs === undefined),
    );
    const waitMs = needsEstimate ? await shortestWaitMs(client, active) : 0;
    for (const event of pending)
      all.push({ method, ...describeAnnouncement(event, waitMs), fleet: client.fleet });
  }
  return all;
}

/** Reads a slot's registration. A lost record counts as none, so that it does not hide announced changes. */
async function registrationIn(
  client: AccountClient,
  method: RecoveryMethodId,
): Promise<Registration | undefined> {
  return (await client.holds(method)) === 'lost' ? undefined : (await client.status(method)).registration;
}

/** Returns a lower bound of the wait in a slot. An empty slot waits at least as long as the passcode. */
async function shortestWaitMs(client: AccountClient, active: Registration | undefined): Promise<number> {
  const deciding = active?.core.tombstone === false ? active : await registrationIn(client, PASSCODE);
  return deciding?.core.tombstone === false ? 1000 * deciding.core.policy.coolingOffSeconds : 0;
}

/** The largest time of a `Date`. A lying node must not make the app's formatting throw. */
const TIME_MAX_MS = 8_640_000_000_000_000;

/**
 * Describes an announcement. Its earliest time is that of the node whose wait ends first, because that node plus
 * the dishonest nodes can form a quorum.
 * @param waitMs the waiting time to assume for nodes that do not report when their wait ends
 */
export function describeAnnouncement(
  { generation, digest, change, seen }: SeenEvent,
  waitMs: number,
): Announced & Required<Pick<PendingChange, 'kind' | 'announcedMs' | 'earliestMs'>> {
  return {
    generation,
    digest,
    kind: change ?? 'unknown',
    announcedMs: medianTimeMs(seen.map(({ timeMs }) => timeMs)),
    earliestMs: Math.min(
      TIME_MAX_MS,
      ...seen.map(({ readyTimeMs, timeMs }) => readyTimeMs ?? timeMs + waitMs),
    ),
  };
}

/** The outcome of the owner's cancellation of a change. */
export interface Cancellation extends Omit<PendingChange, 'fleet'> {
  /**
   * `late`: the change took effect before the cancellation, or nodes have answered a recovery by contacts.
   */
  readonly outcome: 'cancelled' | 'late';
  /** Number of nodes that confirm the cancellation. */
  readonly nodes: number;
}

/**
 * Cancels all of these changes. It continues even if too few nodes accept one of the cancellations.
 * @throws `no-quorum`, or the refusal of most nodes, if a change still waits; `stale-generation` if another
 *   one has taken effect too
 */
export async function cancelChanges(
  client: AccountClient,
  waiting: readonly PendingChange[],
  by: WithOwnerOrKey<Objector> | Authority,
): Promise<readonly Cancellation[]> {
  const done: Cancellation[] = [];
  let unfinished: Refusals | undefined;
  const stillWaiting = (): string =>
    `too few nodes accepted your cancellation, so ${waiting.length - done.length} of ${waiting.length} announced changes are not cancelled yet: try again`;
  try {
    for (const change of waiting) {
      const objected = await client.cancel(change.method, change, by);
      if (objected.kind === 'unfinished') unfinished = objected;
      else if (objected.kind === 'late') done.push({ ...change, outcome: 'late', nodes: 0 });
      else {
        // Check for an answered recovery after cancelling, so that none can be answered between the check and the
        // cancellation.
        const outcome = (await wasAnswered(client, change)) ? 'late' : 'cancelled';
        done.push({ ...change, outcome, nodes: objected.stands.length });
      }
    }
    return unfinished === undefined ? done : failWithCause(unfinished, stillWaiting());
  } catch (error) {
    // Report late cancellations first: a retry would no longer list the change that took effect, and would report
    // success.
    if (error instanceof HoldfastError && error.code !== 'alarm')
      failIfLate(done, `. Also, ${stillWaiting()}`);
    throw error;
  }
}

/**
 * Tells whether nodes have already answered this recovery by contacts, which a cancellation cannot undo. Such a
 * recovery is announced under the next generation.
 */
async function wasAnswered(client: AccountClient, { method, generation }: PendingChange): Promise<boolean> {
  if (method.kind !== 'contacts') return false;
  const { events } = await client.events(method);
  return events.some(
    (event) =>
      event.kind === 'guess' && event.slot === client.slot(method) && event.generation === generation - 1,
  );
}

/**
 * Fails if any of the changes took effect before it could be cancelled.
 * @throws `stale-generation` if a cancellation came too late; with the evidence `keyGivenOut` for contacts
 */
export function failIfLate(done: readonly Cancellation[], more = ''): void {
  const late = done.filter(({ outcome }) => outcome === 'late');
  if (late.some(({ method }) => method.kind === 'contacts'))
    fail(
      'stale-generation',
      `the cancellation came too late: whoever asked with your contacts' codes may have your key already. Unless that was you, rotate the key${more}`,
      { keyGivenOut: true },
    );
  if (late.length > 0) fail('stale-generation', `a change took effect before the cancellation${more}`);
}

/**
 * Returns the announcements above the active generation. It omits one only if so many nodes report it
 * cancelled that at least one of them is honest, or if it has expired. One node's report is enough to cancel,
 * because cancelling something that nobody announced changes nothing.
 */
function pendingEvents(events: readonly SeenEvent[], generationInForce: number): readonly SeenEvent[] {
  const cancelled = new Set(
    events.filter(({ kind, certain }) => kind === 'cancelled' && certain).map(({ digest }) => digest),
  );
  return events.filter(
    ({ kind, generation, digest, isExpired }) =>
      kind === 'announced' && generation > generationInForce && !cancelled.has(digest) && !isExpired,
  );
}

/** Names the pending announcements among the events of one slot. */
export function pendingAnnouncements(
  events: readonly SeenEvent[],
  generationInForce: number,
): readonly Announced[] {
  return pendingEvents(events, generationInForce).map(({ generation, digest }) => ({ generation, digest }));
}
