/** Updates a device's notes after a read of the account, for the person's alerts and reminders. Pure. */
import { nextReminder } from '../../vault/passcode/reminders.ts';
import type { AccountReading } from '../../vault/reading/reading.ts';
import { remindsOfPrintedKey } from '../state/facts.ts';
import { baselineOf, compare, type FoundChange } from './baseline.ts';
import type { Notes } from './records.ts';

/** How many recoveries by contacts are remembered: more than an account's event list holds. */
const RECOVERIES_MAX = 32;

/**
 * Returns the notes that change.
 * @param hasKey whether the device has the account's current key. It starts tracking changes only if it does.
 */
export function observe(notes: Notes, reading: AccountReading, hasKey: boolean): Notes {
  return { ...followReset(notes, reading), ...followKey(notes, reading, hasKey) };
}

/**
 * Remembers this device's reset request until a reset has deleted the key. A rotation does not count: it cancels
 * the reset, and the account still has a key.
 */
function followReset({ ownReset }: Notes, { owner, resetAtMs, rotation, isEmpty }: AccountReading): Notes {
  if (resetAtMs !== undefined) return { ownReset: { owner, atMs: resetAtMs } };
  const isCarriedOut = isEmpty || (owner !== ownReset?.owner && rotation === 'none');
  return isCarriedOut ? { ownReset: undefined } : {};
}

function followKey(notes: Notes, reading: AccountReading, hasKey: boolean): Notes {
  const { owner } = reading;
  if (owner === undefined) return {};
  if (notes.baseline?.owner !== owner) {
    if (!hasKey) return {};
    const current = reading.contactRecoveries.filter(({ isOfCurrentContacts }) => isOfCurrentContacts);
    return {
      baseline: baselineOf(owner, reading),
      ...noteRecoveries(notes, reading, current),
      ...planReminder(notes, reading),
    };
  }
  const { baseline, found } = compare(notes.baseline, reading);
  return {
    baseline,
    ...noteRecoveries(notes, reading, reading.contactRecoveries),
    ...planReminder(notes, reading),
    ...(found.some((change) => invalidatesProof(change, notes.proof)) && { proof: undefined }),
  };
}

/**
 * Tells whether a change may have invalidated the method that the person proved they have. A passcode set on this
 * device does not count, because the person chose it.
 */
const invalidatesProof = ({ change, method, isOwn }: FoundChange, proof: Notes['proof']): boolean =>
  method === proof?.method && change !== 'added' && !(isOwn && method === 'passcode');

export const withRecoveries = ({ knownRecoveries = [] }: Notes, ids: readonly string[]): Notes => ({
  knownRecoveries: [...new Set([...knownRecoveries, ...ids])].slice(-RECOVERIES_MAX),
});

/** @param relevant the recoveries that revealed the account's current key */
function noteRecoveries(
  notes: Notes,
  { owner, contactRecoveries }: AccountReading,
  relevant: AccountReading['contactRecoveries'],
): Notes {
  const isGivenOut = relevant.some(({ id }) => !notes.knownRecoveries?.includes(id));
  return {
    ...withRecoveries(
      notes,
      contactRecoveries.map(({ id }) => id),
    ),
    // Show the alert even if the person has dismissed it after an earlier recovery.
    ...(isGivenOut && {
      givenOut: owner,
      dismissed: notes.dismissed?.filter((id) => !id.startsWith('key-given-out')),
    }),
  };
}

/** Restarts the reminder schedule for each new passcode, whichever device set it. Without one, it follows the printed key. */
function planReminder({ reminder }: Notes, reading: AccountReading): Notes {
  const { methods, readAtMs, owner } = reading;
  const passcode = remindsOfPrintedKey(reading)
    ? `printed key ${owner}`
    : methods.find(({ kind }) => kind === 'passcode')?.id;
  if (passcode === undefined || passcode === reminder?.passcode) return {};
  return { reminder: { ...nextReminder(readAtMs), passcode, wrongAnswers: 0 } };
}
