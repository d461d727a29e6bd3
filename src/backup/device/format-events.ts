/** Formats the history of an account for people. */
import { CONTACTS, PASSCODE, SECRETS } from '#client/internal';
import type { AccountEvent, ReadableEvent } from './account/events.ts';
import { methodName } from './format.ts';

/** Texts for the recovery methods for which the general sentences would be wrong. */
const OWN_TEXTS: Readonly<Record<string, Partial<Record<AccountEvent['kind'], string>>>> = {
  // An account without a passcode has a random one that nobody knows, and its events look the same.
  [methodName(PASSCODE)]: {
    registered: 'The backup key was stored in the vault.',
    replaced: 'A new passcode was set.',
    deleted: 'The backup key was deleted.',
  },
  [methodName(CONTACTS)]: {
    registered: 'A recovery contact was added.',
    replaced: 'The recovery contacts were changed or renewed.',
    deleted: 'The recovery contacts were removed.',
    announced: 'Somebody asked to recover with the help of contacts, or to remove them.',
    cancelled: 'The owner stopped a request about the recovery contacts.',
    guess: 'A recovery by contacts was answered after its waiting time.',
  },
  [methodName(SECRETS)]: {
    registered: 'An app stored secrets.',
    replaced: 'An app changed its secrets.',
    deleted: "An app's secrets were deleted.",
  },
};

/** A reset is a deletion of the passcode without the key. The nodes do not know whether a new key follows. */
const RESET_TEXTS: Partial<Record<AccountEvent['kind'], string>> = {
  announced: 'Somebody asked to reset or delete the account.',
  cancelled: 'The owner cancelled a reset or a deletion of the account.',
  deleted: 'The account was reset: its key was deleted after the waiting time.',
};

/** Says an event of `readableEvents` in a sentence. */
export function describeEvent({
  kind,
  method: methodKind,
  passkey,
  count,
  isRequestedDeletion,
  isRotation,
}: ReadableEvent): string {
  if (isRotation) return 'The backup key was replaced, with a new passcode.';
  const method = passkey === undefined ? methodKind : `${methodKind} “${passkey}”`;
  const isReset = isRequestedDeletion && methodKind === methodName(PASSCODE);
  const own = (isReset ? RESET_TEXTS : OWN_TEXTS[methodKind])?.[kind];
  if (own !== undefined) return own;
  switch (kind) {
    case 'registered':
      return `A ${method} was added.`;
    case 'replaced':
      return `The ${method} was changed.`;
    case 'deleted':
      return `The ${method} was deleted.`;
    case 'guess':
      return `Somebody typed a wrong ${method}${count === 1 ? '' : ` ${count} times, the first at this time`}.`;
    case 'success':
      return `The ${method} opened the vault.`;
    case 'locked':
      return `The ${method} was locked: all guesses were used.`;
    case 'erased':
      return `The key under the ${method} was destroyed.`;
    case 'announced':
      return `Somebody asked to ${isRequestedDeletion ? 'delete' : 'change'} the ${method}.`;
    case 'cancelled':
      return `The owner stopped a ${isRequestedDeletion ? 'deletion' : 'change'} of the ${method}.`;
    case 'freeing':
      return 'Two people of your organisation asked to empty this account, so that its owner can begin again.';
    case 'freed':
      return 'Two people of your organisation emptied this account, so that its owner can begin again.';
    case 'copied':
      return `Somebody may have copied your ${method}. Remove it, and add a new one.`;
  }
}

export const TIME_UNKNOWN = 'time unknown';

/**
 * Describes gaps in the account's history.
 * @returns a note if the history may lack events, because some of it is only known from later proofs
 */
export function describeEventGaps(events: readonly AccountEvent[]): string | undefined {
  return events.some(({ timeMs }) => timeMs === 0)
    ? 'The nodes that recorded some of this are unavailable, or were replaced. Earlier events may be missing.'
    : undefined;
}
