/** Gets a key onto a device that can look into the storage. `BackupAccount` documents this action. */
import type { KeyRecord } from '../../history/format/key-objects.ts';
import type { HistoryStorage } from '../../history/storage/storage.ts';
import { noteProof } from '../actions/check-passcode.ts';
import { type RecoveredKey, recoverKey } from '../actions/recover.ts';
import { parseKey } from '../actions/typed-key.ts';
import { EARLIER_KEY, useRecoveredKey } from '../actions/unlock.ts';
import type { FleetContext, Sources } from '../context.ts';
import type { Device } from '../device/device.ts';
import {
  activate,
  activeKeyIn,
  type Keeper,
  type KeyList,
  keeperOf,
  lastKeyIn,
  ownerKeyOf,
  withKey,
} from '../device/key-list.ts';
import { fleetReadingIn } from '../device/records.ts';
import type { UnlockInput } from '../options.ts';
import type { PersonCheck, PersonVerifier } from '../person-check.ts';
import { fleetIn, noteFailure, refresh } from '../refresh.ts';
import { type ActionResult, EarlyResult, NEEDS_FLEET } from '../results.ts';
import { AccountStorage } from './account-storage.ts';
import { blankReading } from './choose-reading.ts';
import { hasOtherKeysOrData, requireListing } from './guards.ts';
import { judgeKey } from './judge-key.ts';
import { KeyListing } from './key-listing.ts';
import { earlierKeysIn, withKeysToRead, withRecords } from './key-rules.ts';
import { recoverWithPasskey } from './passkeys.ts';
import { askSources } from './read-account.ts';
import { endStartOver } from './start-over.ts';

/** One attempt of an `unlock`. A second one follows if the person must be verified. */
export interface UnlockAttempt {
  readonly signal: AbortSignal | undefined;
  readonly person: PersonCheck;
  readonly verifier: PersonVerifier;
  /** The key that the first attempt has recovered, so that there is only one prompt or guess. */
  readonly recovered: Map<UnlockInput, RecoveredKey>;
}

const UNLOCKED: ActionResult = { kind: 'done', cancelled: 0, message: 'Unlocked.' };

const SWITCHED: ActionResult = {
  ...UNLOCKED,
  message: 'This device now backs up with this key. Keep your other key too, because its backups need it.',
};

const WRONG: ActionResult = { kind: 'wrong', message: 'This key does not open your backups.' };

/**
 * Verifies the person before a device with a key or data takes another key. (Attack: whoever holds the device types a key
 * of their own, and reads the next backup.)
 * @returns whether the unlock itself proves who the person is
 */
async function verifySwitch(device: Device, key: string, verifier: PersonVerifier): Promise<boolean> {
  if (lastKeyIn(device.requireKeys()) !== undefined) verifier.requirePerson();
  else if (await hasOtherKeysOrData(device, key)) verifier.requirePersonIfAble();
  else return true;
  return false;
}

/** Activates a key that no fleet has confirmed. The fleet's key stays pending, so that the fleet can bring it back. */
function withTakenKey(keys: KeyList, key: string, keeper: Keeper): KeyList {
  const old = activeKeyIn(keys);
  const taken = withKey(activate(keys, key), key, { keeper });
  const mayReturn = old !== undefined && keeperOf(old) === 'fleet' && old.endedBy === undefined;
  return mayReturn ? withKey(taken, old, { status: 'pending' }) : taken;
}

/** Saves a reading for a key that was taken while the fleet is down. It lasts until the fleet answers. */
async function noteUnconfirmedKey(device: Device, key: string): Promise<void> {
  const { session, notes } = device;
  const account = notes.reading?.account ?? (await session.recordId());
  const reading = {
    ...blankReading(account, session.clock()),
    source: 'fleet',
    owner: ownerKeyOf(key),
    hasPrintedKey: true,
    isUnconfirmed: true,
  } as const;
  await device.note({
    reading,
    fleetReading: fleetReadingIn(notes),
    stateId: notes.stateId ?? account,
    isDue: true,
    isInDoubt: false,
    interrupted: [],
  });
}

/** Takes the fleet's current key, as an app without `remote` does. */
async function takeConfirmedKey(
  fleet: FleetContext,
  method: UnlockInput,
  key: string,
  verifier: PersonVerifier,
): Promise<ActionResult> {
  const { device } = fleet;
  const last = lastKeyIn(device.requireKeys());
  // Anybody with the login can have registered first in a fleet that never had this device's key.
  const isUnrelated = (last ? keeperOf(last) : device.notes.signedOutOf) === 'storage';
  const provesPerson = !isUnrelated || (await verifySwitch(device, key, verifier));
  // Ignore a failure, which must not keep the owner from cancelling. It is reported when the key is saved again.
  await device.updateKeys((keys) => withKey(keys, key, { keeper: 'fleet' })).catch(() => undefined);
  const result = await useRecoveredKey(fleet, method, key);
  if (result.kind === 'done' && provesPerson) verifier.noteProof('unlock');
  return result;
}

/** Takes a key that only the storage shows to be in use. */
async function takeUnconfirmedKey(
  device: Device,
  key: string,
  verdict: Keeper,
  records: readonly KeyRecord[],
  verifier: PersonVerifier,
): Promise<ActionResult> {
  const { hasFleet } = device.session;
  const own = activeKeyIn(device.requireKeys());
  const provesPerson = await verifySwitch(device, key, verifier);
  await device.noteBeforeChange({});
  // Without `remote`, no refresh reads the storage, so only the fleet can be the keeper.
  const keeper = device.session.options.remote === undefined ? 'fleet' : verdict;
  await device.updateKeys((keys) => withRecords(withTakenKey(keys, key, keeper), key, records));
  if (keeper === 'fleet' && hasFleet) await noteUnconfirmedKey(device, key);
  if (provesPerson) verifier.noteProof('unlock');
  return own === undefined ? UNLOCKED : SWITCHED;
}

async function takeKey(
  device: Device,
  sources: Sources,
  method: UnlockInput,
  key: string,
  { verifier }: UnlockAttempt,
): Promise<ActionResult> {
  const { storage, listing = new KeyListing([]), fleet, fleetError } = sources;
  const { hasFleet } = device.session;
  const own = activeKeyIn(device.keys ?? []);
  const verdict = judgeKey(key, { keys: device.keys ?? [], listing, hasFleet, fleet: fleet?.reading });
  const isOwnInFleet = verdict === 'own' && hasFleet && own?.keeper !== 'storage';
  if (fleet && (verdict === 'confirmed' || isOwnInFleet))
    return takeConfirmedKey(fleet, method, key, verifier);
  // An unlock also cancels pending changes, which only the fleet can do.
  if (isOwnInFleet && !device.notes.reading?.isUnconfirmed) throw fleetError;
  if (verdict === 'own') {
    verifier.noteProof('unlock');
    return UNLOCKED;
  }
  const { records: listed } = requireListing(sources).of(key);
  if (verdict === 'unknown' || verdict === 'confirmed') throw fleetError ?? new EarlyResult(WRONG);
  const records = await storage.readRecords(key, listed);
  if (verdict === 'earlier') {
    await device.updateKeys((keys) => withKeysToRead(keys, earlierKeysIn(records, key)));
    return { ...EARLIER_KEY, owner: ownerKeyOf(key) };
  }

  return takeUnconfirmedKey(device, key, verdict, records, verifier);
}

async function recover(
  device: Device,
  remote: HistoryStorage,
  method: UnlockInput,
  { signal }: UnlockAttempt,
): Promise<RecoveredKey> {
  if ('key' in method) return { key: parseKey(method.key) };
  if ('passkey' in method) return recoverWithPasskey(device, await askSources(device, remote, { signal }));
  if (!device.session.hasFleet) throw new EarlyResult(NEEDS_FLEET);
  const context = await refresh(device, { signal });
  return recoverKey(context.sources?.fleet ?? fleetIn(context), method);
}

/** Notes what the person has shown that they have. The fleet's unlock does that for its other methods. */
async function noteUnlock(device: Device, method: UnlockInput, key: string): Promise<void> {
  if ('passkey' in method) await noteProof(device, 'passkey', key);
  if ('key' in method && device.notes.reading?.hasPrintedKey) await noteProof(device, 'printed-key', key);
}

export async function unlock(
  device: Device,
  remote: HistoryStorage,
  method: UnlockInput,
  attempt: UnlockAttempt,
): Promise<ActionResult> {
  const { signal, person, recovered } = attempt;
  const readAgain = (): Promise<unknown> => refresh(device, { signal }).catch(() => undefined);
  await device.note({ isDue: true });
  try {
    const { key, liars = [] } = recovered.get(method) ?? (await recover(device, remote, method, attempt));
    recovered.set(method, { key, liars });
    if ('passkey' in method) person.noteTyped(key);
    // Ignore a failure here: the key is saved again when it is taken.
    await device.updateKeys((keys) => withKey(keys, key)).catch(() => undefined);
    const sources = await askSources(device, remote, { signal, unlocking: key });
    const result = await takeKey(device, sources, method, key, attempt);
    if (result.kind === 'done') {
      await endStartOver(device);
      await device.note({ ownReset: undefined, signedOutOf: undefined });
    }
    // Do not wait for a fleet that is down a second time, if nothing else could change the state.
    if (sources.fleetError !== undefined && device.notes.reading?.isUnconfirmed)
      noteFailure(device, sources.fleetError);
    else await readAgain();
    if (result.kind === 'done') await noteUnlock(device, method, key);
    return liars.length === 0 ? result : { ...result, liars: liars.length };
  } catch (error) {
    await readAgain();
    throw error;
  }
}

/**
 * Unlocks an account without `remote` by its printed key, while the fleet or the login fails.
 * @param remote the storage of an open `Backups` object
 * @throws `fleetError`, unless the storage has objects of the key
 */
export async function unlockDuringOutage(
  device: Device,
  remote: HistoryStorage,
  method: { readonly key: string },
  attempt: UnlockAttempt,
  fleetError: unknown,
): Promise<ActionResult> {
  const storage = new AccountStorage(remote, attempt.signal, true);
  const listing = await storage.list(true).catch(() => undefined);
  const key = parseKey(method.key);
  if (!listing?.of(key).hasObjects) throw fleetError;
  return takeKey(device, { storage, listing, fleet: undefined, fleetError }, method, key, attempt);
}
