/** Finds in an account's events what waits for the owner's objection, and objects. */
import { fail } from '#protocol/base';
import {
  type Announced,
  type Authority,
  failWithCause,
  type Objector,
  type Refusals,
  type SeenEvent,
} from '#protocol/client';
import { ALL_WAYS, type WayIn } from '#protocol/formats';
import type { VaultClient } from './vault-client.ts';

/** A change that somebody asked for without the key. At `CONTACTS` it may also be a recovery. */
export interface PendingChange extends Announced {
  /** The way in that it is about. */
  readonly way: WayIn;
}

/**
 * Lists what is announced for an account, in all ways in.
 * @param client of the account
 * @param events from `VaultClient.events`
 * @returns what is neither in force nor cancelled, for `VaultClient.cancel`
 * @throws `no-quorum`
 * @example
 * const waiting = await pendingChanges(client, (await client.events(PASSCODE)).events);
 */
export async function pendingChanges(
  client: VaultClient,
  events: readonly SeenEvent[],
): Promise<readonly PendingChange[]> {
  const all: PendingChange[] = [];
  for (const way of ALL_WAYS) {
    const slot = client.slot(way);
    const own = events.filter((event) => event.slot === slot);
    if (!own.some(({ kind }) => kind === 'announced')) continue;
    const { registration } = await client.status(way);
    all.push(
      ...pendingAnnouncements(own, registration?.generation ?? 0).map((announced) => ({ way, ...announced })),
    );
  }
  return all;
}

/** What became of the owner's objection to a change. */
export interface Cancellation extends PendingChange {
  /** `late`: the change came into force before the objection. */
  readonly outcome: 'cancelled' | 'late';
  /** Number of nodes that confirm the objection. */
  readonly nodes: number;
}

/**
 * Objects to all of these changes, also after too few nodes took one of the objections.
 * @param client of the account
 * @param waiting from `pendingChanges`
 * @param by as for `VaultClient.cancel`
 * @returns the outcome for each change
 * @throws `no-quorum`, or the refusal of most nodes, if a change still waits; `stale-generation` if
 *   another one is in force too
 * @example
 * const done = await cancelChanges(client, await pendingChanges(client, events), recovered);
 */
export async function cancelChanges(
  client: VaultClient,
  waiting: readonly PendingChange[],
  by: Objector | Authority,
): Promise<readonly Cancellation[]> {
  const done: Cancellation[] = [];
  let unfinished: Refusals | undefined;
  for (const { way, ...announced } of waiting) {
    const objected = await client.cancel(way, announced, by);
    const nodes = objected.kind === 'cancelled' ? objected.stands.length : 0;
    if (objected.kind === 'unfinished') unfinished = objected;
    else done.push({ way, ...announced, outcome: objected.kind, nodes });
  }
  if (unfinished === undefined) return done;
  const message = `too few nodes accepted your objection, so ${waiting.length - done.length} of ${waiting.length} announced changes are not cancelled yet: try again`;
  // The next try no longer lists what is in force, and would report a success.
  if (done.some(({ outcome }) => outcome === 'late'))
    fail('stale-generation', `a change came into force before the objection, and ${message}`);
  return failWithCause(unfinished, message);
}

/**
 * Returns the announcements above the active generation. It omits one only if so many nodes report it
 * cancelled that at least one of them is honest. One node's report is enough to object, because an objection
 * to something that nobody announced changes nothing.
 */
export function pendingAnnouncements(
  events: readonly SeenEvent[],
  generationInForce: number,
): readonly Announced[] {
  const cancelled = new Set(
    events.filter(({ kind, certain }) => kind === 'cancelled' && certain).map(({ digest }) => digest),
  );
  return events
    .filter(
      ({ kind, generation, digest }) =>
        kind === 'announced' && generation > generationInForce && !cancelled.has(digest),
    )
    .map(({ generation, digest }) => ({ generation, digest }));
}
