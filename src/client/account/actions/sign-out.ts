import type { ActionContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { isUnused, keeperOf, lastKeyIn } from '../device/key-list.ts';
import type { Notes } from '../device/records.ts';
import { keysReplacedBy } from '../device/replaced-keys.ts';
import type { ConfirmOptions } from '../options.ts';
import { refresh } from '../refresh.ts';
import { type ActionResult, askFor, EarlyResult, isForDeveloper } from '../results.ts';
import { countMethods, isRecent } from '../state/facts.ts';

export const HAS_SIGNED_OUT: ActionResult = { kind: 'done', message: 'You are signed out.' };

const UNPROVEN =
  'You have not used your passcode, recovery code or passkey here for four weeks. Try one before you sign out: without them, your backups could be lost for good.';

const UNPROVEN_PRINTED_KEY =
  'You have not used your printed key or another recovery method here for four weeks. Try one before you sign out: without them, your backups could be lost for good.';

/** Tells whether the person has recently proved that they have a recovery method that still opens the key. */
function hasRecentProof({ notes: { proof, reading }, session }: Device): boolean {
  if (proof === undefined || proof.owner !== reading?.owner) return false;
  if (!isRecent(proof.atMs, session.clock())) return false;
  if (proof.method === 'printed-key') return reading.hasPrintedKey === true;
  return reading.methods.some(({ kind }) => kind === proof.method);
}

/**
 * Tells whether the key list that release 0.8 shared between services still has keys. Only a read of the account
 * shows whether one of them belongs to it.
 */
const hasUnassignedKeys = async ({ session }: Device): Promise<boolean> =>
  Boolean((await session.shared?.unassignedKeys())?.length);

/** Tells whether other records may have keys of this account, which only a new read of it can show. */
async function mayHaveKeysElsewhere(device: Device): Promise<boolean> {
  return device.notes.reading === undefined || (await hasUnassignedKeys(device)) || hasOtherUserIds(device);
}

async function hasOtherUserIds({ session, keys, notes: { reading } }: Device): Promise<boolean> {
  // Do not search a key store that cannot be read, because a sign-out is the way to repair it.
  if (keys === undefined || reading === undefined) return false;
  return session.otherUserIds.existFor(await session.recordId(), reading);
}

export async function signOut(device: Device, options: ConfirmOptions): Promise<ActionResult> {
  const { accept, signal } = options;
  const isAccepted = accept?.includes('keys-on-device') === true;
  // Ask first if the key store fails, because the person must know what a sign-out may then lose.
  const isReadable = device.keys !== undefined;
  if ((isReadable || isAccepted) && (await mayHaveKeysElsewhere(device)))
    await refresh(device, { signal }).catch(() => undefined);
  const mayLoseKeys = !hasOnlyOwnerKeys(device) || (await hasOtherUserIds(device));
  if (mayLoseKeys && !isAccepted) await askUnlessSafe(device, options);
  await removeCopies(device);
  // Clear the notes before the keys. Otherwise an interruption could leave notes that report the keys as
  // lost.
  const error = await device.session.notes.save(notesAfterSignOut(device));
  if (error && device.keys === undefined) throw error;
  await device.session.keys.save([]);
  device.session.memory?.clear();
  return HAS_SIGNED_OUT;
}

/**
 * Remembers that the device had a key. (Attack: whoever holds it signs out, keeps the app from deleting its data, and
 * types a key of their own.)
 */
function notesAfterSignOut({ session, keys, notes }: Device): Notes {
  if (session.options.remote === undefined) return {};
  const last = lastKeyIn(keys ?? []);
  return { signedOutOf: last ? keeperOf(last) : notes.signedOutOf };
}

/** Removes the keys from the records of the person's other `userId`s, before this record forgets which they are. */
async function removeCopies({ session, notes, keys }: Device): Promise<void> {
  if (notes.reading === undefined || !keys?.length) return;
  await session.otherUserIds.removeCopies(await session.recordId(), keys, notes.reading);
}

/** Tells whether the device has nothing that decrypts a backup. The person then loses nothing with its keys. */
function hasOnlyOwnerKeys({ session, keys }: Device): boolean {
  if (session.memory === undefined || keys === undefined) return false;
  return keys.every(({ key, sealedKey }) => !key && !sealedKey);
}

/** @throws the result `confirm` unless the person can get each key back, and has recently shown that they know how */
async function askUnlessSafe(device: Device, { accept, signal }: ConfirmOptions): Promise<void> {
  const question = askFor('keys-on-device', accept);
  if (!(await areKeysRecoverable(device, signal))) throw new EarlyResult(question);
  if (device.currentKey !== undefined && !hasRecentProof(device))
    throw new EarlyResult({
      ...question,
      message: device.notes.reading?.hasPrintedKey ? UNPROVEN_PRINTED_KEY : UNPROVEN,
    });
}

/** Tells whether the fleet shows now that the person can get each of this device's keys back. */
async function areKeysRecoverable(device: Device, signal: AbortSignal | undefined): Promise<boolean> {
  if (device.keys?.length === 0 && !(await hasUnassignedKeys(device))) return true;
  try {
    const context = await refresh(device, { signal, isThorough: true });
    const recoverable = await recoverableKeys(context);
    return device.requireKeys().every((stored) => {
      if (isUnused(stored, context.reading)) return true;
      if (stored.key === undefined) return !stored.sealedKey;
      return recoverable.includes(stored.key);
    });
  } catch (error) {
    if (signal?.aborted && isForDeveloper(error)) throw error;
    // Treat any other failure as "not sure": the app may have ended the login already.
    return false;
  }
}

/** Lists the keys that the person's recovery methods bring back. It lists none while anything may change that. */
async function recoverableKeys({
  device,
  vault,
  reading,
  sources,
  signal,
}: ActionContext): Promise<readonly string[]> {
  const { requests, conflicts, resetOrderedAtMs, isComplete, rotation } = reading;
  const { key, isExposed, isUnfinished } = device.currentKey ?? {};
  const isChanging = requests.length > 0 || conflicts.length > 0 || resetOrderedAtMs !== undefined;
  const isInRotation = isExposed || isUnfinished;
  if (key === undefined || !isComplete || countMethods(reading) === 0 || isChanging || isInRotation)
    return [];
  if (sources?.isSettled) return [key, ...keysReplacedBy(device.requireKeys(), key)];
  if (vault === undefined) return [];
  // Count the earlier keys only if the rotation is finished. Until then, an earlier key can still delete
  // the key history.
  if (rotation !== 'rotated') return [key];
  return [key, ...(await vault.earlierKeys(key, { signal }))];
}
