/** Reads the account from its fleets, and does the maintenance that needs no decision by the person. */
import { unlessLost } from '#protocol/base';
import type { Overview } from '../vault/reading/overview.ts';
import { ignoreFleetFailure } from '../vault/transport/fleet-failure.ts';
import type { Vault } from '../vault/vault.ts';
import { renewCancelKey } from './actions/cancel-key.ts';
import type { ActionContext, FleetContext } from './context.ts';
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
import { fleetReadingIn, type Notes } from './device/records.ts';
import { isForDeveloper, problemOf } from './results.ts';

export interface RefreshOptions {
  readonly signal: AbortSignal | undefined;
  readonly isThorough?: boolean;
  /** Allows the saved fleet keys to be used, and a poll in place of a reading. Set it only if no change follows. */
  readonly isRoutine?: boolean;
  /** A key that is being unlocked. The fleet's methods are checked with it too. */
  readonly unlocking?: string;
  readonly onOverview?: ((overview: Overview) => void) | undefined;
}

/** Tells whether the fleet's keys are known to be up to date. */
export const isFleetVerified = ({ vault }: FleetContext): boolean => !vault.learned?.stale.length;

/** Asks the fleet. It saves no reading, and changes no key's status. */
export async function askFleet(device: Device, options: RefreshOptions): Promise<FleetContext> {
  const context = await readWithOwnRecords(device, options);
  if (!isFleetVerified(context) || context.vault.fleet.state !== 'active') device.session.disconnect();
  return context;
}

/** Saves a reading as the device's latest, with what it shows about other devices' changes. */
export async function noteReading({ device, reading }: ActionContext, more: Notes): Promise<void> {
  const { session } = device;
  const hasKey = device.keys !== undefined && currentKeyIn(device.keys, reading) !== undefined;
  await device.note({
    ...observe(device.notes, reading, hasKey),
    reading,
    profile: session.profile,
    seenMs: reading.readAtMs,
    isInDoubt: false,
    ...more,
  });
  session.problem = undefined;
}

/** Reads an account that has no `remote`, and updates the device's notes and keys. */
export async function readFleet(device: Device, options: RefreshOptions): Promise<FleetContext> {
  const { session } = device;
  const context = await askFleet(device, options);
  const { vault, reading } = context;
  const isVerified = isFleetVerified(context);
  await noteReading(context, { entry: vault.entry.digest, fleetReading: undefined });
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
export function settledNotes({ device, reading, shown }: ActionContext): Notes {
  const isReplaced =
    device.currentKey?.status === 'active' && device.notes.report?.safeOwner === reading.owner;
  const hasLaterPasscode = shown?.owner === reading.owner && shown?.version !== reading.version;
  return { ...(isReplaced && { report: undefined }), ...(hasLaterPasscode && { settingUp: undefined }) };
}

/** Reads the account, and reads again if the answer shows that the key store has more of this account's keys. */
async function readWithOwnRecords(device: Device, options: RefreshOptions): Promise<FleetContext> {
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
async function carryOverKeys({ device, vault, reading }: FleetContext): Promise<boolean> {
  const { session } = device;
  // An app that has passed the wrong login must not mix two people's keys.
  const saved = fleetReadingIn(device.notes) ?? reading;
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
async function readWithCurrentFleets(device: Device, options: RefreshOptions): Promise<FleetContext> {
  const vault = await device.session.vault(options.signal, options.isRoutine);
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
  { signal, isThorough, isRoutine, onOverview, unlocking }: RefreshOptions,
): Promise<FleetContext> {
  const { ownChanges, resetHandle, interrupted = [] } = device.notes;
  const last = fleetReadingIn(device.notes);
  // First finish a change that only some nodes have activated, so that the reading shows the final state.
  if (interrupted.length > 0) await vault.status({ signal }).catch(unlessLost);
  const isSameAccount = last?.account === vault.account.id;
  const active = last ? undefined : device.keys?.find(({ status }) => status === 'active');
  const reading = await vault.account.read({
    ...(isSameAccount && { previous: last, ownChanges, resetHandle }),
    keys: [...new Set(backupKeysIn([...(device.keys?.filter(isCandidate) ?? []), { key: unlocking }]))],
    knownOwner: active && publicKeyIn(active),
    isThorough,
    mayPoll: isRoutine,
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
async function copyEarlierKeys({ device, vault, reading, signal }: FleetContext): Promise<boolean> {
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
export async function moveIfSafe({ device, vault, reading, signal }: ActionContext): Promise<boolean> {
  const { key, status } = device.currentKey ?? {};
  if (vault === undefined || device.session.memory !== undefined || key === undefined) return false;
  if (status !== 'active' || reading.unmoved === 'nothing' || reading.requests.length > 0) return false;
  await device.note({ isDue: true });
  await vault.move(key, { signal }).catch((error: unknown) => {
    if (isForDeveloper(error)) throw error;
  });
  device.session.disconnect();
  return true;
}
