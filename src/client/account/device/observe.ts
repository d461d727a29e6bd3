/** Updates a device's notes from a fresh reading: what the person must be told, and what they must be asked. Pure. */
import { nextReminder } from '../../passcode/reminders.ts';
import type { AccountReading } from '../reading/reading.ts';
import { baselineOf, compare, type FoundChange } from './baseline.ts';
import type { Notes } from './records.ts';

/** How many recoveries by contacts are remembered: more than the events of an account show. */
const RECOVERIES_MAX = 32;

/**
 * Returns the notes that change.
 * @param hasKey whether the device has the reading's key. It begins to follow only a key that it has.
 */
export function observe(notes: Notes, reading: AccountReading, hasKey: boolean): Notes {
  return { ...followReset(notes, reading), ...followKey(notes, reading, hasKey) };
}

/** Remembers this device's reset until a reset has taken the key. A rotation cancels it, and a key remains. */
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
    ...(found.some((change) => voids(change, notes.proof)) && { proof: undefined }),
  };
}

/** Tells whether a change may have ended the method that the person has proved. They chose an own new passcode. */
const voids = ({ change, method, isOwn }: FoundChange, proof: Notes['proof']): boolean =>
  method === proof?.method && change !== 'added' && !(isOwn && method === 'passcode');

export const withRecoveries = ({ knownRecoveries = [] }: Notes, ids: readonly string[]): Notes => ({
  knownRecoveries: [...new Set([...knownRecoveries, ...ids])].slice(-RECOVERIES_MAX),
});

/** @param relevant the recoveries that have given out the reading's key */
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

/** Begins the reminders anew for each passcode, wherever it was chosen. */
function planReminder({ reminder }: Notes, { methods, readAtMs }: AccountReading): Notes {
  const passcode = methods.find(({ kind }) => kind === 'passcode')?.id;
  if (passcode === undefined || passcode === reminder?.passcode) return {};
  return { reminder: { ...nextReminder(readAtMs), passcode, wrongAnswers: 0 } };
}
