/**
 * The history of the account, as the nodes recorded it. It also shows guesses and announcements of others.
 */
import type { SeenEvent } from '#client';

export interface AccountEvent extends Omit<SeenEvent, 'seen'> {
  /** The median of the nodes' clocks, in milliseconds since 1970; 0 if no node knows it. */
  readonly timeMs: number;
  /** When it first happened, if it happened more than once. */
  readonly firstTimeMs: number;
  /** The recovery method, as people call it; an id if this version does not know it. */
  readonly method: string;
  /** What the person calls the passkey, if it is one that still opens the account. */
  readonly passkey?: string;
  /** Names of the nodes that report it. */
  readonly nodes: readonly string[];
}

/**
 * The nodes record each guess, and then whether it was right. The owner wants to know which were wrong: those
 * may be somebody else's.
 * @returns the events, where `guess` counts only wrong ones
 */
export function readableEvents(events: readonly AccountEvent[]): readonly AccountEvent[] {
  return events.flatMap((event) => {
    // A node that came later takes the first registration that it sees for the first of the slot.
    const replacedAnother = ({ kind, digest }: AccountEvent) =>
      digest === event.digest && (kind === 'replaced' || kind === 'freed');
    if (event.kind === 'registered' && events.some(replacedAnother)) return [];
    if (event.kind !== 'guess') return [event];
    // Guesses are counted together until one is right, and that is the last of them.
    const last = event.attempt + event.count - 1;
    const wasRight = events.some(
      (candidate) =>
        candidate.kind === 'success' && candidate.digest === event.digest && candidate.attempt === last,
    );
    const count = event.count - (wasRight ? 1 : 0);
    return count === 0 ? [] : [{ ...event, count }];
  });
}
