/** Takes a device through the steps of a rotation, so that an interruption at any step loses no key. */
import { HoldfastError } from '#protocol/base';
import { textOf } from '../../vault/account.ts';
import type { AccountItem } from '../../vault/reading/items.ts';
import type { MethodKind } from '../../vault/reading/reading.ts';
import type { UnfinishedFleet } from '../../vault/results.ts';
import { ConsentNeeded } from '../../vault/rotation/consent.ts';
import type { Rotated } from '../../vault/rotation/rotate.ts';
import type { FleetContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import {
  backupKeysIn,
  isCandidate,
  type KeyList,
  ownerKeyOf,
  revertKeys,
  type StoredKey,
  withKey,
} from '../device/key-list.ts';
import type { LostDeviceOptions } from '../options.ts';
import { refreshFleet } from '../refresh.ts';
import type { Loss } from '../results.ts';
import { type ActionResult, askFor, EarlyResult, resultOf, waitUntil } from '../results.ts';
import { noteProof } from './check-passcode.ts';
import { isRefusedInput, requireCurrentKey, safeFromReport } from './guards.ts';

export interface Rotation {
  readonly oldKey: string;
  readonly newKey: string;
  readonly passcode: string;
}

/** What the device had before the rotation. */
interface DeviceBefore {
  /** The account's key. It is the new key if an interrupted rotation is being finished. */
  readonly currentKey: string;
  readonly keys: KeyList;
  readonly interrupted: readonly MethodKind[] | undefined;
}

/**
 * Saves the old and the new key on the device, and rotates.
 * @returns the recovery methods that have ended
 */
export async function replaceKey(
  context: FleetContext,
  rotation: Rotation,
  options: LostDeviceOptions,
): Promise<readonly AccountItem[]> {
  const { device } = context;
  const { newKey } = rotation;
  const before = await saveBothKeys(context, rotation, options);
  const { ended, unfinished } = await rotateInFleets(context, rotation, options, before);
  if (options.recoveryCode !== undefined) await addRecoveryCode(context, newKey, options.recoveryCode);

  // Forget other interrupted changes, which ended with the old key. When finishing an interrupted rotation, keep
  // the note about its recovery code, which is still not stored.
  const isFinishing = newKey === before.currentKey;
  await device.note({
    interrupted: before.interrupted?.filter((kind) => isFinishing && kind === 'recovery-code'),
  });
  await noteProof(device, 'passcode', newKey);
  if (unfinished.some(({ secondsLeft }) => secondsLeft !== undefined)) await noteOwnDeletions(context);
  await dropSealedKeys(device);

  if (unfinished.length > 0)
    throw new EarlyResult({ ...describeUnfinished(unfinished, device.session.clock()), ended, unfinished });
  await device.updateKeys((keys) => withKey(keys, newKey, { isUnfinished: undefined }));
  return ended;
}

async function saveBothKeys(
  context: FleetContext,
  { oldKey, newKey, passcode }: Rotation,
  { saveKey, recoveryCode }: LostDeviceOptions,
): Promise<DeviceBefore> {
  const { device, vault, reading } = context;
  const currentKey = requireCurrentKey(context);
  await saveKey?.(newKey, oldKey);
  const sealedKey = device.session.memory && (await vault.account.sealKey(newKey, textOf(passcode)));
  const before = { currentKey, keys: device.requireKeys(), interrupted: device.notes.interrupted };

  // Mark the new recovery code as interrupted until it is stored. The person has already saved it, and must be told
  // if it does not work.
  const interrupted = new Set(before.interrupted);
  if (recoveryCode !== undefined) interrupted.add('recovery-code');
  await device.noteBeforeChange({
    isInDoubt: true,
    interrupted: [...interrupted],
    ...safeFromReport(context, newKey),
  });

  // The loss report may have marked an interrupted attempt's key as exposed. Clear that mark: no other device can
  // have an unused key.
  const unused: Partial<StoredKey> = { status: 'pending', unusedAt: [reading.version], isExposed: undefined };
  const newKeyState = { ...(newKey !== currentKey && unused), isUnfinished: true, sealedKey };
  await device.updateKeys((keys) => withKey(withKey(keys, oldKey, { isExposed: true }), newKey, newKeyState));
  return before;
}

/** Rotates the key in the fleets. If the input is refused, nothing was sent, and the device is put back as it was. */
async function rotateInFleets(
  { device, vault, reading, signal }: FleetContext,
  { oldKey, newKey, passcode }: Rotation,
  { accept = [], oldPasscode }: LostDeviceOptions,
  before: DeviceBefore,
): Promise<Rotated> {
  const hasLeftovers = (key: string): boolean =>
    key !== before.currentKey && reading.otherOwners.includes(ownerKeyOf(key));
  try {
    return await vault.rotate(oldKey, passcode, {
      newKey,
      oldPasscode,
      earlierKeys: backupKeysIn(before.keys).filter(hasLeftovers),
      about: device.session.options.about ?? [],
      deleteUnopened: accept.includes('other-key'),
      dropOldestKeys: accept.includes('oldest-keys'),
      signal,
    });
  } catch (error) {
    if (isRefusedInput(error)) {
      await device.updateKeys((keys) => revertKeys(keys, before.keys, [oldKey, newKey]));
      await device.note({ interrupted: before.interrupted });
    }
    throw asQuestionIfConsentNeeded(error, accept);
  }
}

function asQuestionIfConsentNeeded(error: unknown, accepted: readonly Loss[]): unknown {
  const unopened = ConsentNeeded.in(error)?.unopened;
  if (unopened === undefined) return error;
  if (unopened.length === 0) return new EarlyResult(askFor('oldest-keys', accepted));
  return new EarlyResult({ ...askFor('other-key', accepted), unopened });
}

async function addRecoveryCode(
  { device, reading, signal }: FleetContext,
  key: string,
  code: string,
): Promise<void> {
  const after = await refreshFleet(device, { signal });
  // Do not replace a recovery code that another device has added since the rotation.
  const isUnchanged = after.reading.recoveryCodeId === reading.recoveryCodeId;
  const replaces = isUnchanged ? reading.recoveryCodeId : undefined;
  await after.vault.addRecoveryCode(key, { code, replaces: replaces ?? 'none', signal });
}

/** Drops the encrypted key copies of this and earlier attempts, once the rotation is complete in the home fleet. */
function dropSealedKeys(device: Device): Promise<void> {
  return device.updateKeys((keys) =>
    keys.map((stored) => (isCandidate(stored) ? { ...stored, sealedKey: undefined } : stored)),
  );
}

/** Notes the deletions that the rotation has just announced in an older fleet, so that they raise no urgent alert. */
async function noteOwnDeletions({ device, reading: before, signal }: FleetContext): Promise<void> {
  const { reading } = await refreshFleet(device, { signal });
  const known = before.requests.flatMap(({ digests }) => digests);
  const added = reading.requests
    .filter(({ change, methods }) => change === 'deletion' && !methods.includes('passcode'))
    .flatMap(({ digests }) => digests.filter((digest) => !known.includes(digest)));
  await device.note({ ownChanges: [...(device.notes.ownChanges ?? []), ...added] });
}

/** Describes a rotation that has not emptied every other fleet: `wait` if only a waiting time is left. */
function describeUnfinished(unfinished: readonly UnfinishedFleet[], nowMs: number): ActionResult {
  const failure = unfinished.find(({ secondsLeft }) => secondsLeft === undefined);
  if (failure !== undefined) {
    const message = `the old key may still have power in another fleet: ${failure.message}`;
    return resultOf(new HoldfastError('unreachable', message), nowMs);
  }
  const wait = waitUntil(nowMs + 1000 * Math.max(...unfinished.map(({ secondsLeft = 0 }) => secondsLeft)));
  return {
    ...wait,
    message: `Your new key and passcode are active, but a removal on older servers has to wait. ${wait.message}`,
  };
}
