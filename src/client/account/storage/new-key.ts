/** Gives the account a new printed key: when backups are turned on, when the person starts over, and after a loss. */
import { fail, NO_ID, toHex } from '#protocol/base';
import { decodePrintedKey } from '#protocol/client';
import { EARLIER_KEYS_MAX } from '../../vault/attachments/key-history.ts';
import type { AccountItem } from '../../vault/reading/items.ts';
import { requireCurrent, requireCurrentKey, safeFromReport } from '../actions/guards.ts';
import { noteReport, takeReportBack } from '../actions/loss-report.ts';
import { TURNED_ON } from '../actions/new-key.ts';
import type { StorageContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { activeKeyIn, keeperOf, lastKeyIn, ownerKeyOf, type StoredKey, withKey } from '../device/key-list.ts';
import type { ConfirmOptions, NewPrintedKey } from '../options.ts';
import type { PersonVerifier } from '../person-check.ts';
import { refresh } from '../refresh.ts';
import {
  type ActionResult,
  askFor,
  EarlyResult,
  NEEDS_FLEET,
  NEEDS_PASSCODE,
  requireAccepted,
  STATE_CHANGED,
} from '../results.ts';
import { betweenReadings } from '../runner.ts';
import { hasOtherKeysOrData, requireListing, requireSettled } from './guards.ts';
import { ABANDONED_MAX, idOf, isPendingInStorage, withoutPendingKeys } from './key-rules.ts';
import { createPasskey, putPasskey } from './passkeys.ts';
import { recordOf } from './settle.ts';

export const USED_KEY: ActionResult = {
  kind: 'refused',
  reason: 'used-key',
  message: 'This key has been used before. Make a new one.',
};

const IN_USE: ActionResult = {
  kind: 'state-changed',
  message: 'This key is in use already. If you have lost a device since, make a new one.',
};

/** Reads a new key. It must have the form with a checksum, so that a typing error never becomes the key. */
function parseNewKey({ printedKey, passkeyName = '', ...rest }: NewPrintedKey): string {
  if (typeof printedKey !== 'string' || typeof passkeyName !== 'string' || Object.keys(rest).length > 0)
    fail('configuration', 'expected { printedKey } or { printedKey, passkeyName }, with strings');
  return toHex(decodePrintedKey(printedKey));
}

const isActive = (device: Device, key: string): boolean => activeKeyIn(device.requireKeys())?.key === key;

const isPending = (device: Device, key: string): boolean =>
  device.requireKeys().some((stored) => stored.key === key && isPendingInStorage(stored));

function isUsed({ device, sources }: StorageContext, key: string): boolean {
  if (isPending(device, key)) return false;
  const known = device.requireKeys().find((stored) => stored.key === key);
  return Boolean(known && (keeperOf(known) ?? known.endedBy)) || requireListing(sources).of(key).hasObjects;
}

/** Asks before the person gives up the backups that they cannot open. */
export function requireStartOverAccepted(accept: ConfirmOptions['accept']): void {
  if (accept?.includes('backups')) return;
  const message =
    'You will get a new key. Your old backups stay until you delete them, but only the old key opens them.';
  throw new EarlyResult({ ...askFor('backups', accept), message });
}

/** Saves the key as pending, and stores its objects. The next refresh activates it once its record is listed. */
async function storeNewKey(
  context: StorageContext,
  key: string,
  passkeyName: string | undefined,
  history: Pick<StoredKey, 'replaces' | 'abandoned'>,
): Promise<void> {
  const { device, sources, signal } = context;
  const needsPasskey = passkeyName !== undefined && requireListing(sources).of(key).passkeys.length === 0;
  const passkey = needsPasskey ? await createPasskey(context, passkeyName) : undefined;
  await device.noteBeforeChange(safeFromReport(context, key));
  await device.updateKeys((keys) =>
    withKey(withoutPendingKeys(keys), key, {
      ...history,
      status: 'pending',
      keeper: 'storage',
      isExposed: undefined,
    }),
  );
  // Store the passkey first, so that a listed record means that everything is there.
  if (passkey !== undefined) await putPasskey(context, key, passkey);
  await sources.storage.putRecord(key, 'key', recordOf(device.requireKeys(), key));
  const after = await refresh(device, { signal });
  if (isPending(device, key)) fail('storage-unfaithful', 'the storage does not list the new key');
  if (!isActive(device, key)) throw new EarlyResult(STATE_CHANGED);
  requireSettled(after.sources);
}

export async function setUpWithPrintedKey(
  action: 'turnOn' | 'finishReset',
  context: StorageContext,
  method: NewPrintedKey,
  { accept }: ConfirmOptions,
  verifier: PersonVerifier,
): Promise<ActionResult> {
  const { device, reading, sources } = context;
  const key = parseNewKey(method);
  if (isActive(device, key) && !device.currentKey?.isExposed) {
    requireSettled(sources);
    return TURNED_ON;
  }
  // A fleet that does not answer may have a key.
  if (sources.fleetError !== undefined && lastKeyIn(device.requireKeys()) === undefined)
    throw sources.fleetError;
  if (!reading.isEmpty) {
    if (action === 'turnOn' || reading.resetAtMs === undefined) return STATE_CHANGED;
    if (reading.source === 'fleet') return NEEDS_PASSCODE;
    requireStartOverAccepted(accept);
  }
  if (isUsed(context, key)) return USED_KEY;
  verifier.requirePersonIfAble();
  const provesPerson = !(await hasOtherKeysOrData(device, key));
  const abandoned = requireListing(sources)
    .keyIds.filter((id) => id !== idOf(key))
    .slice(0, ABANDONED_MAX);
  await storeNewKey(context, key, method.passkeyName, { replaces: [], abandoned });
  if (provesPerson) verifier.noteProof('unlock');
  return TURNED_ON;
}

async function replaceKey(
  context: StorageContext,
  key: string,
  { passkeyName }: NewPrintedKey,
  { accept }: ConfirmOptions,
): Promise<void> {
  const { reading } = context;
  const oldKey = requireCurrentKey(context);
  if (reading.source === 'fleet') throw new EarlyResult(NEEDS_PASSCODE);
  if (reading.isDeposited) throw new EarlyResult(NEEDS_FLEET);
  const { replaces = [], abandoned } = requireCurrent(context);
  if (replaces.length >= EARLIER_KEYS_MAX) requireAccepted('oldest-keys', accept);
  await storeNewKey(context, key, passkeyName, {
    replaces: [idOf(oldKey), ...replaces].slice(0, EARLIER_KEYS_MAX),
    abandoned,
  });
}

export async function replaceWithPrintedKey(
  device: Device,
  method: NewPrintedKey,
  options: ConfirmOptions,
): Promise<ActionResult> {
  const key = parseNewKey(method);
  if (isActive(device, key)) return betweenReadings(device, options.signal, async () => IN_USE);
  const ended = (device.notes.reading?.methods ?? []).map(
    ({ kind, name }): AccountItem => ({ kind, fleet: NO_ID, ...(name !== undefined && { name }) }),
  );
  // A repeated call must not expose the key that its first try has saved.
  const noted = await noteReport(device, isPending(device, key) ? { safeOwner: ownerKeyOf(key) } : {});
  return betweenReadings(device, options.signal, async (read) => {
    const context = read as StorageContext;
    if (isActive(device, key)) requireSettled(context.sources);
    else if (isUsed(context, key)) {
      await takeReportBack(device, noted);
      return USED_KEY;
    } else await replaceKey(context, key, method, options);
    const message =
      'Your key is replaced. Enter the new printed key on your other devices, and delete your earlier passkeys.';
    return { kind: 'done', ended, message };
  });
}
