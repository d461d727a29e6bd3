/** The history of the account, as the nodes recorded it. It also shows guesses and announcements of others. */
import type { Passkey } from '../../client/passkeys.ts';
import type { SeenEvent } from '../../protocol/quorum/client/events.ts';
import { ALL_WAYS } from '../../protocol/registration/slot.ts';
import { nameOf } from './names.ts';
import type { DeviceSession } from './session.ts';

/** The account's client, and what the entry says of its fleet. */
export type AccountSession = Pick<DeviceSession, 'client' | 'fleet'>;

export interface ToldEvent extends Omit<SeenEvent, 'seen'> {
  /** The median of the nodes' clocks, in milliseconds since 1970. */
  readonly timeMs: number;
  /** When it first happened, if it happened more than once. */
  readonly firstTimeMs: number;
  /** The way in, as people call it; an id if this version does not know it. */
  readonly way: string;
  /** What the person calls the passkey, if it is one that still opens the account. */
  readonly passkey?: string;
  /** Names of the nodes that report it. */
  readonly nodes: readonly string[];
}

/** @param events of the account, the newest first */
export function tellEvents(
  { client, fleet }: AccountSession,
  events: readonly SeenEvent[],
  passkeys: readonly Passkey[],
): readonly ToldEvent[] {
  const nodeOf = (id: string) => fleet.nodes.find((one) => one.id === id)?.name ?? id;
  return events.map(({ seen, ...event }) => {
    const known = ALL_WAYS.find((one) => client.slot(one) === event.slot);
    const way = known === undefined ? event.slot : nameOf(known);
    const middle = (times: readonly number[]) => times.toSorted((a, b) => a - b)[Math.floor(times.length / 2)] ?? 0;
    const [firstTimeMs, timeMs] = [middle(seen.map((one) => one.firstTimeMs)), middle(seen.map((one) => one.timeMs))];
    // Another passkey may have had this slot before.
    const passkey = passkeys.find(({ registration }) => registration.slot === event.slot && registration.generation === event.generation);
    return {
      ...event,
      firstTimeMs,
      timeMs,
      way,
      ...(passkey && { passkey: passkey.name }),
      nodes: seen.map(({ node }) => nodeOf(node)).sort(),
    };
  });
}
