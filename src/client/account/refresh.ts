/** Reads the account from its fleets, and does the maintenance that needs no decision by the person. */
import { unlessLost } from '#protocol/base';
import type { Overview } from '../vault/reading/overview.ts';
import type { AccountReading } from '../vault/reading/reading.ts';
import { ignoreFleetFailure } from '../vault/transport/fleet-failure.ts';
import type { Vault } from '../vault/vault.ts';
import { renewCancelKey } from './actions/cancel-key.ts';
import type { Device } from './device/device.ts';
import {
  backupKeysIn,
  currentKeyIn,
  isCandidate,
  isSameKey,
  mergeKeyLists,
  publicKeyIn,
  reconcile,
  type StoredKey,
  withEarlierKeys,
  withReportedExposure,
} from './device/key-list.ts';
import { observe } from './device/observe.ts';
import type { Notes } from './device/records.ts';
import { isForDeveloper, problemOf } from './results.ts';

/** What an action works with: a fresh reading of the account, and the device and connection that made it. */
export interface ActionContext {
  readonly device: Device;
  readonly vault: Vault;
  readonly reading: AccountReading;
  /** The previous reading, which the person saw when choosing the action. */
  readonly shown: AccountReading | undefined;
  readonly signal: AbortSignal | undefined;
}

interface RefreshOptions {
  readonly signal: AbortSignal | undefined;
  readonly isThorough?: boolean;
  /** Allows the saved fleet keys to be used. Set it only if no change follows. */
  readonly mayKeepKeys?: boolean;
  readonly onOverview?: ((overview: Overview) => void) | undefined;
}

/**
 * Reads the account, and moves it out of retiring fleets if that is safe.
 * @throws the error of the read, which also becomes the state's `problem` unless the app aborted the call
 */
export async function refresh(device: Device, options: RefreshOptions): Promise<ActionContext> {
  // Mark the refresh as due first, so that it is repeated after a crash. A push message arrives only once.
  if (!device.notes.isDue) await device.note({ isDue: true });
  try {
    const context = await read(device, options);
    return (await moveIfSafe(context)) ? await read(device, options) : context;
  } catch (error) {
    if (!options.signal?.aborted) noteFailure(device, error);
    throw error;
  }
}

export function noteFailure({ session }: Device, error: unknown): void {
  session.problem = problemOf(error);
  session.disconnect();
}

async function read(device: Device, options: RefreshOptions): Promise<ActionContext> {
  const { session } = device;
  const context = await readWithOwnRecords(device, options);
  const { vault, reading } = context;
  const isVerified = !vault.learned?.stale.length;
  if (!isVerified || vault.fleet.state !== 'active') session.disconnect();
  const hasKey = device.keys !== undefined && currentKeyIn(device.keys, reading) !== undefined;
  await device.note({
    ...observe(device.notes, reading, hasKey),
    reading,
    profile: session.profile,
    entry: vault.entry.digest,
    seenMs: reading.readAtMs,
    isInDoubt: false,
  });
  session.problem = undefined;
  if (device.keys === undefined) return context;

  try {
    // Mark the keys as exposed again if a device was reported lost. The report also covers keys that this device
    // could not read at that time, or has unlocked since.
    await device.updateKeys((keys) =>
      reconcile(withReportedExposure(keys, device.notes.report), reading, isVerified),
    );
    await renewCancelKey(device, vault, options.signal);
    const hasAllKeys = await copyEarlierKeys(context);
    const isPaused = !isVerified && device.currentKey?.status === 'pending';
    await device.note({ isDue: isPaused || !hasAllKeys, ...settledNotes(context) });
  } catch (error) {
    // A key store that cannot be written must not keep the owner from cancelling a reset.
    if (isForDeveloper(error)) throw error;
    session.problem = problemOf(error);
  }
  return context;
}

/** Clears the notes that the new reading has made obsolete. */
function settledNotes({ device, reading, shown }: ActionContext): Notes {
  const isReplaced =
    device.currentKey?.status === 'active' && device.notes.report?.safeOwner === reading.owner;
  const hasLaterPasscode = shown?.owner === reading.owner && shown?.version !== reading.version;
  return { ...(isReplaced && { report: undefined }), ...(hasLaterPasscode && { settingUp: undefined }) };
}

/** Reads the account, and reads again if the answer shows that the key store has more of this account's keys. */
async function readWithOwnRecords(device: Device, options: RefreshOptions): Promise<ActionContext> {
  const context = await readWithCurrentFleets(device, options);
  // A key store that fails must not keep the owner from cancelling a reset. The next reading tries again.
  const hasChanged = await device.session.shared
    ?.link(context.vault.entry, context.reading)
    .catch(() => true);
  if (hasChanged) await device.reload();
  const hasCarriedOver = await carryOverKeys(context).catch(() => false);
  return hasChanged || hasCarriedOver ? readWithCurrentFleets(device, options) : context;
}

/**
 * Copies the account's keys that the device keeps under another `userId`.
 * @returns whether any was new
 */
async function carryOverKeys({ device, vault, reading }: ActionContext): Promise<boolean> {
  const { session } = device;
  // An app that has passed the wrong login must not mix two people's keys.
  const { reading: saved = reading } = device.notes;
  if (saved.account !== reading.account) await device.note({ hasMixedAccounts: true });
  if (reading.isEmpty || device.notes.hasMixedAccounts) return false;
  const found = await session.otherUserIds.link(await session.recordId(), vault.entry, reading);
  const isNew = (stored: StoredKey): boolean => !device.requireKeys().some((own) => isSameKey(own, stored));
  if (!found.some(isNew)) return false;
  await device.updateKeys((keys) => mergeKeyLists(keys, found));
  return true;
}

/**
 * Reads the account, and reads again if the answer brought newer fleet keys. The account may be in a fleet
 * that only those list.
 */
async function readWithCurrentFleets(device: Device, options: RefreshOptions): Promise<ActionContext> {
  const vault = await device.session.vault(options.signal, options.mayKeepKeys);
  try {
    const context = await readThrough(vault, device, options);
    if (!vault.learned?.isOutdated) return context;
  } catch (error) {
    if (!vault.learned?.isOutdated) throw error;
  }
  device.session.disconnect();
  return readThrough(await device.session.vault(options.signal), device, options);
}

async function readThrough(
  vault: Vault,
  device: Device,
  { signal, isThorough, onOverview }: RefreshOptions,
): Promise<ActionContext> {
  const { reading: last, ownChanges, resetHandle, interrupted = [] } = device.notes;
  // First finish a change that only some nodes have activated, so that the reading shows the final state.
  if (interrupted.length > 0) await vault.status({ signal }).catch(unlessLost);
  const isSameAccount = last?.account === vault.account.id;
  const active = last ? undefined : device.keys?.find(({ status }) => status === 'active');
  const reading = await vault.account.read({
    ...(isSameAccount && { previous: last, ownChanges, resetHandle }),
    keys: backupKeysIn(device.keys?.filter(isCandidate) ?? []),
    knownOwner: active && publicKeyIn(active),
    isThorough,
    onOverview,
    signal,
  });
  return { device, vault, reading, shown: last, signal };
}

/**
 * Copies the earlier keys to the device once, so that they outlive a reset, and open backups without the
 * fleet.
 * @returns false if the copy must be retried
 */
async function copyEarlierKeys({ device, vault, reading, signal }: ActionContext): Promise<boolean> {
  const { key, hasEarlierKeys } = device.currentKey ?? {};
  if (key === undefined || hasEarlierKeys || reading.rotation === 'none') return true;
  const earlier = await vault.earlierKeys(key, { signal }).catch(ignoreFleetFailure);
  if (earlier === undefined) return false;
  await device.updateKeys((keys) => withEarlierKeys(keys, key, earlier));
  // Remove the keys from release 0.8's shared list only if this device saves them. Otherwise they must stay there.
  if (device.session.memory === undefined) await device.session.shared?.release(earlier);
  return true;
}

/**
 * Moves the account out of retiring fleets. It does nothing while a change is pending, because the move would end
 * that change before the owner has seen it. If it fails, the next refresh tries again. A device that saves only the
 * owner key moves only when the person asks.
 * @returns whether a move was attempted
 */
async function moveIfSafe({ device, vault, reading, signal }: ActionContext): Promise<boolean> {
  const { key, status } = device.currentKey ?? {};
  if (device.session.memory !== undefined || key === undefined) return false;
  if (status !== 'active' || reading.unmoved === 'nothing' || reading.requests.length > 0) return false;
  await device.note({ isDue: true });
  await vault.move(key, { signal }).catch((error: unknown) => {
    if (isForDeveloper(error)) throw error;
  });
  device.session.disconnect();
  return true;
}
