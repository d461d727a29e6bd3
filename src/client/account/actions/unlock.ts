/** Gets the key onto this device. `BackupAccount` documents this action. */
import { fail, propertiesOf, Secret } from '#protocol/base';
import type { MethodKind } from '../../vault/reading/reading.ts';
import { allEnded } from '../../vault/transport/all-settled.ts';
import type { FleetContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { activate, isSameKey, ownerKeyOf, withKey } from '../device/key-list.ts';
import type { UnlockInput } from '../options.ts';
import type { PersonCheck } from '../person-check.ts';
import { refreshFleet } from '../refresh.ts';
import { type ActionResult, isForDeveloper } from '../results.ts';
import { cancelWith, describeCancelled } from './cancel.ts';
import { noteProof } from './check-passcode.ts';
import { recoverKey } from './recover.ts';
import { parseKey } from './typed-key.ts';

export const EARLIER_KEY: ActionResult & { kind: 'earlier-key' } = {
  kind: 'earlier-key',
  message: 'This is not the current key of your account. It can open only backups that were made with it.',
};

/** Saves a typed or scanned key before the fleet is asked, because it opens backups without the fleet. */
export async function keepTypedKey(device: Device, method: UnlockInput, person: PersonCheck): Promise<void> {
  if (!('key' in method)) return;
  const key = parseKey(method.key);
  person.noteTyped(key);
  // Ignore a failure here: `unlock` saves the key again, and reports a failure after it has cancelled pending
  // requests.
  await device.updateKeys((keys) => withKey(keys, key)).catch(() => undefined);
}

export function requireUnlockMethod(method: UnlockInput): void {
  const { passcode, recoveryCode, key, passkey, contactCodes } = propertiesOf(method);
  const isGiven = [
    typeof passcode === 'string' || passcode instanceof Secret,
    ...[recoveryCode, key].map((text) => typeof text === 'string'),
    passkey === true,
    Array.isArray(contactCodes),
  ];
  if (isGiven.filter(Boolean).length !== 1 || Object.keys(method).length !== 1)
    fail(
      'configuration',
      'expected one of { passcode }, { recoveryCode }, { key }, { passkey: true } and { contactCodes }',
    );
}

/**
 * Returns the recovery method that this input proves the person has. A printed key and contacts' codes prove none:
 * people use them when they have lost their other methods.
 */
function provedBy(method: UnlockInput): MethodKind | undefined {
  if ('passcode' in method) return 'passcode';
  if ('recoveryCode' in method) return 'recovery-code';
  return 'passkey' in method ? 'passkey' : undefined;
}

export async function unlock(context: FleetContext, method: UnlockInput): Promise<ActionResult> {
  const { key, liars = [] } = await recoverKey(context, method);
  const result = await useRecoveredKey(context, method, key);
  return liars.length === 0 ? result : { ...result, liars: liars.length };
}

/**
 * Saves the key, makes it the active one if it is the account's, and cancels all pending changes. A failure of the
 * key store is thrown only afterwards, because it must not keep the owner from cancelling.
 */
export async function useRecoveredKey(
  first: FleetContext,
  method: UnlockInput,
  key: string,
): Promise<ActionResult> {
  const { device, signal } = first;
  const owner = ownerKeyOf(key);
  const wasCurrent = device.currentKey !== undefined && isSameKey(device.currentKey, { key });
  // Save the recovered key before any further request.
  const saving = device.updateKeys((keys) => withKey(keys, key, { recipient: undefined }));
  await allEnded([saving]);

  // Another device may have replaced the key since the reading.
  const context = owner === first.reading.owner ? first : await refreshFleet(device, { signal });
  if (owner !== context.reading.owner || (!wasCurrent && mayHaveLaterKey(context))) {
    await saving;
    return { ...EARLIER_KEY, owner };
  }

  const isTyped = 'key' in method;
  const adopting = saving.then(async () => {
    if (isTyped || !wasCurrent) await adopt(context, key, isTyped);
  });
  await allEnded([adopting]);
  const cancelled = await tryToCancel(withoutOwnRecovery(context, method), key);
  await adopting;

  const proved = provedBy(method);
  if (proved !== undefined) {
    await noteProof(device, proved, key);
    await noteKnownMethod(context, proved);
  }
  return describeUnlock(cancelled);
}

/** Tolerates a failed cancellation. The device has the key anyway, and the alert stays as long as the request does. */
async function tryToCancel(context: FleetContext, key: string): Promise<ActionResult | undefined> {
  try {
    return await cancelWith(context, { key });
  } catch (error) {
    if (isForDeveloper(error)) throw error;
    return undefined;
  }
}

function describeUnlock(cancelled: ActionResult | undefined): ActionResult {
  if (cancelled?.kind === 'done')
    return { ...cancelled, message: `Unlocked. ${describeCancelled(cancelled.cancelled ?? 0)}`.trim() };
  return {
    kind: 'done',
    cancelled: 0,
    message: 'Unlocked, but a pending request could not be cancelled. See the alert.',
    ...(cancelled?.cancellations && { cancellations: cancelled.cancellations }),
  };
}

/**
 * Tells whether a fleet that was restored from a snapshot may lack this device's newer key. The key in the fleet
 * may then be an older one that a thief has.
 */
const mayHaveLaterKey = ({ device, reading }: FleetContext): boolean =>
  reading.conflicts.some(({ kind }) => kind === 'passcode' || kind === 'key-history') &&
  (device.keys ?? []).some(({ status }) => status === 'active');

/**
 * Excludes this device's own recovery by contacts from the cancellation, if it is the only request and the device
 * does not save the key. After an interruption, the same codes must recover the key without another wait. Setting a
 * new passcode ends that recovery.
 */
function withoutOwnRecovery(context: FleetContext, method: UnlockInput): FleetContext {
  const { device, reading } = context;
  const isOnlyOwn = reading.requests.every(({ isOwn, methods }) => isOwn && !methods.includes('passcode'));
  return device.session.memory && 'contactCodes' in method && isOnlyOwn
    ? { ...context, reading: { ...reading, requests: [] } }
    : context;
}

/** Ends the alert that another device has set this passcode or code: the person knows it, so it is theirs. */
async function noteKnownMethod({ device, reading }: FleetContext, kind: MethodKind): Promise<void> {
  const { baseline } = device.notes;
  const method = reading.methods.find((candidate) => candidate.kind === kind);
  if (baseline === undefined || method === undefined || kind === 'passkey') return;
  const changes = baseline.changes.filter(({ id }) => !id.endsWith(method.id));
  if (changes.length < baseline.changes.length) await device.note({ baseline: { ...baseline, changes } });
}

/**
 * Makes a recovered key the active one. If the fleet's own keys may be outdated, it stays pending until a
 * refresh. A typed key does not depend on them.
 */
async function adopt({ device, vault }: FleetContext, key: string, isTyped: boolean): Promise<void> {
  const isVerified = isTyped || !vault.learned?.stale.length;
  if (device.currentKey?.key !== key) await device.note({ interrupted: [], resetHandle: undefined });
  await device.updateKeys((keys) =>
    isVerified ? activate(keys, key) : withKey(keys, key, { status: 'pending' }),
  );
}
