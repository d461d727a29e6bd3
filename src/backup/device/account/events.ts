/**
 * The history of the account, as the nodes recorded it. It also shows guesses and announcements of others.
 */
import { CONTACTS, SECRETS, type SeenEvent } from '#client';
import { wayName } from '../format.ts';

export interface HistoryEvent extends Omit<SeenEvent, 'seen'> {
  /** The median of the nodes' clocks, in milliseconds since 1970; 0 if no node knows it. */
  readonly timeMs: number;
  /** When it first happened, if it happened more than once. */
  readonly firstTimeMs: number;
  /** The recovery method, as people call it; an id if this version does not know it. */
  readonly way: string;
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
export function readableHistory(events: readonly HistoryEvent[]): readonly HistoryEvent[] {
  return events.flatMap((event) => {
    // A node that came later takes the first registration that it sees for the first of the slot.
    const replacedAnother = ({ kind, digest }: HistoryEvent) =>
      digest === event.digest && (kind === 'replaced' || kind === 'freed');
    if (event.kind === 'registered' && events.some(replacedAnother)) return [];
    if (event.kind !== 'guess') return [event];
    // Guesses are counted together until one is right, and that is the last of them.
    const last = event.attempt + event.count - 1;
    const wasRight = events.some(
      (one) => one.kind === 'success' && one.digest === event.digest && one.attempt === last,
    );
    const count = event.count - (wasRight ? 1 : 0);
    return count === 0 ? [] : [{ ...event, count }];
  });
}

/** For the slots about which the general sentences would be wrong. */
const OWN_WORDS: Readonly<Record<string, Partial<Record<HistoryEvent['kind'], string>>>> = {
  [wayName(CONTACTS)]: {
    registered: 'A recovery contact was added.',
    replaced: 'The recovery contacts were changed or renewed.',
    deleted: 'The recovery contacts were removed.',
    announced: 'Somebody asked to recover with the help of contacts, or to remove them.',
    cancelled: 'The owner stopped a request about the recovery contacts.',
    guess: 'A recovery by contacts was answered after its waiting time.',
  },
  [wayName(SECRETS)]: {
    registered: 'An app stored secrets.',
    replaced: 'An app changed its secrets.',
    deleted: "An app's secrets were deleted.",
  },
};

/** Says an event of `readableHistory` in a sentence. */
export function describeEvent({
  kind,
  way: kindOfWay,
  passkey,
  count,
}: Pick<HistoryEvent, 'kind' | 'way' | 'passkey' | 'count'>): string {
  const way = passkey === undefined ? kindOfWay : `${kindOfWay} “${passkey}”`;
  const own = OWN_WORDS[kindOfWay]?.[kind];
  if (own !== undefined) return own;
  switch (kind) {
    case 'registered':
      return `A ${way} was added.`;
    case 'replaced':
      return `The ${way} was changed.`;
    case 'deleted':
      return `The ${way} was deleted.`;
    case 'guess':
      return `Somebody typed a wrong ${way}${count === 1 ? '' : ` ${count} times`}.`;
    case 'success':
      return `The ${way} opened the vault.`;
    case 'locked':
      return `The ${way} was locked: all guesses were used.`;
    case 'erased':
      return `The key under the ${way} was destroyed.`;
    case 'announced':
      return `Somebody asked to change the ${way}.`;
    case 'cancelled':
      return `The owner stopped a change of the ${way}.`;
    case 'freeing':
      return 'Two people of your organisation asked to empty this account, so that its owner can begin again.';
    case 'freed':
      return 'Two people of your organisation emptied this account, so that its owner can begin again.';
    case 'copied':
      return `Somebody may have copied your ${way}. Remove it, and add a new one.`;
  }
}

/** @param events the newest first @returns the tenant's announcement to reset the account, while it waits */
export function pendingReset<T extends Pick<SeenEvent, 'kind'>>(events: readonly T[]): T | undefined {
  const last = events.find(({ kind }) => kind === 'freeing' || kind === 'freed');
  return last?.kind === 'freeing' ? last : undefined;
}

export const TIME_UNKNOWN = 'time unknown';

/** @returns a note if the history may lack events, because some of it is only known from later proofs */
export function describeHistoryGaps(events: readonly HistoryEvent[]): string | undefined {
  return events.some(({ timeMs }) => timeMs === 0)
    ? 'The nodes that recorded some of this are away, or were replaced. Earlier events may be missing.'
    : undefined;
}
