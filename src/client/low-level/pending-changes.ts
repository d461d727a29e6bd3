/** Finds in an account's events what waits for the owner's objection, and objects. */

import { type AboutMethod, fail, HoldfastError, withOldMethodName } from '#protocol/base';
import {
  type Announced,
  type Authority,
  failWithCause,
  type Objector,
  type Refusals,
  type SeenEvent,
} from '#protocol/client';
import { ALL_METHODS, type RecoveryMethodId } from '#protocol/registration';
import { methodOf, type WithEitherMethodName } from '../old-names.ts';
import type { VaultClient } from './vault-client.ts';

/** A change that somebody asked for without the key. At `CONTACTS` it may also be a recovery. */
export interface PendingChange extends Announced, AboutMethod<RecoveryMethodId> {}

/**
 * Lists what is announced for an account, in all recovery methods.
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
  for (const method of ALL_METHODS) {
    const slot = client.slot(method);
    const own = events.filter((event) => event.slot === slot);
    if (!own.some(({ kind }) => kind === 'announced')) continue;
    // A record that no node shows must not hide what is announced.
    const status = (await client.holds(method)) === 'lost' ? undefined : await client.status(method);
    all.push(
      ...pendingAnnouncements(own, status?.registration?.generation ?? 0).map((announced) =>
        withOldMethodName({ method, ...announced }),
      ),
    );
  }
  return all;
}

/** What became of the owner's objection to a change. */
export interface Cancellation extends PendingChange {
  /** `late`: the change came into force before the objection, or nodes have answered a recovery by contacts. */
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
  waiting: readonly WithEitherMethodName<PendingChange>[],
  by: Objector | Authority,
): Promise<readonly Cancellation[]> {
  const done: Cancellation[] = [];
  let unfinished: Refusals | undefined;
  const stillWaiting = (): string =>
    `too few nodes accepted your objection, so ${waiting.length - done.length} of ${waiting.length} announced changes are not cancelled yet: try again`;
  try {
    for (const given of waiting) {
      const change = withOldMethodName({ ...given, method: methodOf(given) });
      const objected = await client.cancel(change.method, change, by);
      if (objected.kind === 'unfinished') unfinished = objected;
      else if (objected.kind === 'late') done.push({ ...change, outcome: 'late', nodes: 0 });
      else {
        // After the objection, so that no answer can come between.
        const outcome = (await wasAnswered(client, change)) ? 'late' : 'cancelled';
        done.push({ ...change, outcome, nodes: objected.stands.length });
      }
    }
    return unfinished === undefined ? done : failWithCause(unfinished, stillWaiting());
  } catch (error) {
    // The next try no longer lists what is in force, and would report a success.
    if (error instanceof HoldfastError && error.code !== 'alarm')
      failIfLate(done, `. Also, ${stillWaiting()}`);
    throw error;
  }
}

/** A recovery by contacts is announced under the next generation. An objection takes no answer back. */
async function wasAnswered(client: VaultClient, { method, generation }: PendingChange): Promise<boolean> {
  if (method.kind !== 'contacts') return false;
  const { events } = await client.events(method);
  return events.some(
    (event) =>
      event.kind === 'guess' && event.slot === client.slot(method) && event.generation === generation - 1,
  );
}

/** @throws `stale-generation` if an objection came too late; with the evidence `keyGivenOut` for contacts */
export function failIfLate(done: readonly Cancellation[], more = ''): void {
  const late = done.filter(({ outcome }) => outcome === 'late');
  if (late.some(({ method }) => method.kind === 'contacts'))
    fail(
      'stale-generation',
      `the objection came too late: whoever asked with your contacts' codes may have your key already. Unless that was you, rotate the key${more}`,
      { keyGivenOut: true },
    );
  if (late.length > 0) fail('stale-generation', `a change came into force before the objection${more}`);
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
