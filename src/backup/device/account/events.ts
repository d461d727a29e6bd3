/**
 * The history of the account, as the nodes recorded it. It also shows guesses and announcements of others. The web client
 * runs this file too.
 */
import type { AccountOverview, SeenEvent } from '#client';
import { isStandIn, medianTimeMs } from '#client/internal';
import { methodName } from '../format.ts';

export interface AccountEvent extends Omit<SeenEvent, 'seen'> {
  /** The median of the nodes' clocks, in milliseconds since 1970; 0 if no node knows it. */
  readonly timeMs: number;
  /** When it first happened, if it happened more than once. */
  readonly firstTimeMs: number;
  /** The recovery method, as people call it; an id if this version does not know it. */
  readonly method: string;
  /** What the person calls the passkey, if it is one that still opens the account. */
  readonly passkey?: string;
  /** Set if a new key came with this passcode. */
  readonly isRotation?: true;
  /** Names of the nodes that report it. */
  readonly nodes: readonly string[];
}

/** The nodes record a passcode as `replaced` if the account was deleted or reset before. */
const HIDDEN_FOR_STAND_IN: readonly SeenEvent['kind'][] = [
  'registered',
  'replaced',
  'guess',
  'locked',
  'erased',
];

/** Lists the account's events, the newest first. It leaves out those of a passcode that nobody knows. */
export function historyOf({
  fleet,
  passcode: { registration },
  methods,
  events,
}: AccountOverview): readonly AccountEvent[] {
  const standIn = registration && isStandIn(registration) ? registration.digest : undefined;
  const nodeOf = (id: string): string => fleet.nodes.find((node) => node.id === id)?.name ?? id;
  return events
    .filter(({ kind, digest }) => digest !== standIn || !HIDDEN_FOR_STAND_IN.includes(kind))
    .map(({ seen, method, ...event }) => {
      // Another passkey may have had this slot before.
      const { passkey } =
        methods.find(
          ({ registration: { slot, generation } }) => slot === event.slot && generation === event.generation,
        ) ?? {};
      return {
        ...event,
        firstTimeMs: medianTimeMs(seen.map((report) => report.firstTimeMs)),
        timeMs: medianTimeMs(seen.map((report) => report.timeMs)),
        method: method === undefined ? event.slot : methodName(method),
        ...(passkey && { passkey: passkey.name }),
        nodes: seen.map(({ node }) => nodeOf(node)).sort(),
      };
    });
}

const WRITES: readonly AccountEvent['kind'][] = ['registered', 'replaced', 'deleted', 'freed'];

/** An event of `readableEvents`. */
export interface ReadableEvent extends AccountEvent {
  /** Set for a deletion that was requested without the key, and for its cancellation and its end. */
  readonly isRequestedDeletion?: true;
}

/**
 * Turns what the nodes record into what the owner wants to know. They record each guess, and then whether it was
 * right. Only the wrong ones matter, because those may be somebody else's.
 * @returns the events, the newest first. `guess` counts only wrong guesses, and has the time of the first.
 */
export function readableEvents(events: readonly AccountEvent[]): readonly ReadableEvent[] {
  return events.flatMap((event) => readable(event, events) ?? []).sort((a, b) => b.timeMs - a.timeMs);
}

function readable(event: AccountEvent, events: readonly AccountEvent[]): ReadableEvent | undefined {
  const related = (kind: AccountEvent['kind']): readonly AccountEvent[] =>
    events.filter((other) => other.kind === kind && other.digest === event.digest);
  if (event.kind === 'guess') {
    // Guesses are counted together until one is right. That is the last of them, and its time is the owner's.
    const wasRight = related('success').some(({ attempt }) => attempt === event.attempt + event.count - 1);
    const count = event.count - (wasRight ? 1 : 0);
    return count === 0 ? undefined : { ...event, count, timeMs: event.firstTimeMs };
  }
  // A node that joined later wrongly records the first registration that it sees as the slot's first.
  if (event.kind === 'registered' && related('replaced').length + related('freed').length > 0)
    return undefined;
  // The nodes also record a method as replaced if its slot was emptied before.
  const before = events
    .filter(({ slot, kind }) => slot === event.slot && WRITES.includes(kind))
    .filter(({ generation }) => generation < event.generation)
    .sort((a, b) => b.generation - a.generation)[0];
  const isNew = event.kind === 'replaced' && (before?.kind === 'deleted' || before?.kind === 'freed');
  const isRequestedDeletion = related('announced').some(({ change }) => change === 'deletion');
  return {
    ...event,
    ...(isNew && { kind: 'registered' }),
    ...(isRequestedDeletion && { isRequestedDeletion }),
  };
}
