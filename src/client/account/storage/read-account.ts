/** Reads an account that has `remote`: first the storage, and then the fleet if there is one. */
import { HoldfastError } from '#protocol/base';
import type { HistoryStorage } from '../../history/storage/storage.ts';
import type { AccountMethod, AccountReading } from '../../vault/reading/reading.ts';
import type { Sources, StorageContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import {
  activeKeyIn,
  type KeyList,
  keeperOf,
  lastKeyIn,
  reconcile,
  withReportedExposure,
} from '../device/key-list.ts';
import { fleetReadingIn, type Notes } from '../device/records.ts';
import { askFleet, isFleetVerified, noteReading, type RefreshOptions, settledNotes } from '../read-fleet.ts';
import { isForDeveloper, problemOf } from '../results.ts';
import { AccountStorage } from './account-storage.ts';
import { chooseReading, passkeyIdOf, withoutStorage } from './choose-reading.ts';
import type { KeyListing } from './key-listing.ts';
import { followsFleet, withDeposit, withListing } from './key-rules.ts';
import { isSettled, settle, shareEarlierKeys } from './settle.ts';

/** Runs one step of a read. @returns its failure, unless the app has aborted the call */
async function outcomeOf<T>(
  step: () => Promise<T>,
): Promise<{ readonly value?: T; readonly error?: unknown }> {
  try {
    return { value: await step() };
  } catch (error) {
    if (error instanceof HoldfastError && error.code === 'aborted') throw error;
    return { error };
  }
}

/** Changes the keys. Where the fleet decides, a key store that fails must not keep the owner from cancelling a reset. */
async function updateKeys(device: Device, change: (keys: KeyList) => KeyList): Promise<unknown> {
  const { error } = await outcomeOf(() =>
    device.updateKeys((keys) => change(withReportedExposure(keys, device.notes.report))),
  );
  const mayGoOn =
    device.notes.reading?.source !== 'storage' && !device.followsStorage && !isForDeveloper(error);
  if (error !== undefined && !mayGoOn) throw error;
  return error;
}

/**
 * Asks the storage and the fleet, and updates the device's keys after each, so that a marker counts even if the fleet
 * fails. It returns their failures.
 */
export async function askSources(
  device: Device,
  remote: HistoryStorage,
  options: RefreshOptions,
): Promise<Sources & { readonly keyStoreError: unknown }> {
  const { session } = device;
  const storage = new AccountStorage(remote, options.signal);
  const { value: listing, error: storageError } = await outcomeOf(() =>
    storage.list(options.unlocking !== undefined),
  );
  let keyStoreError = await updateKeys(device, (keys) =>
    listing ? withListing(keys, listing, session.hasFleet) : keys,
  );

  const { value: fleet, error: fleetError } = await outcomeOf(async () =>
    session.hasFleet ? askFleet(device, options) : undefined,
  );
  if (fleetError !== undefined) session.disconnect();
  if (fleet !== undefined)
    keyStoreError ??= await updateKeys(device, (known) => {
      const keys = withDeposit(known, fleet.reading);
      return followsFleet(keys, fleet.reading)
        ? reconcile(keys, fleet.reading, isFleetVerified(fleet))
        : keys;
    });
  return { storage, listing, storageError, fleet, fleetError, keyStoreError };
}

/** Writes what is missing, and lists the storage again if it has written. A failure does not stop backups. */
async function withSettled(device: Device, sources: Sources): Promise<Sources> {
  const { storage, listing, fleet } = sources;
  const { error } = await outcomeOf(async () => fleet && shareEarlierKeys(fleet));
  if (listing === undefined) return { ...sources, isSettled: false };
  const { value } = await outcomeOf(async () => {
    if (!(await settle(device, storage, listing))) return { listing, isSettled: error === undefined };
    const after = await storage.list();
    return { listing: after, isSettled: error === undefined && (await isSettled(device, storage, after)) };
  });
  return { ...sources, isSettled: false, ...value };
}

/** Lists the intact passkeys of the active key. It downloads only those that the last reading lacks. */
async function readPasskeys(
  { keys, notes }: Device,
  storage: AccountStorage,
  listing: KeyListing,
): Promise<AccountMethod[]> {
  const key = activeKeyIn(keys ?? [])?.key;
  if (key === undefined) return [];
  const methods: AccountMethod[] = [];
  for (const object of listing.of(key).passkeys) {
    const id = passkeyIdOf(object);
    const known = notes.reading?.methods.find((method) => method.id === id && method.name !== undefined);
    const passkey = known ? undefined : await storage.readOwnPasskey(key, object);
    if (known) methods.push(known);
    else if (passkey)
      methods.push({ id, kind: 'passkey', name: passkey.label, relyingParty: passkey.relyingParty });
  }
  return methods;
}

/** @throws the failure of whichever source decides about this device's key */
async function readingOf(
  device: Device,
  { storage, listing, storageError, fleet }: Sources,
): Promise<AccountReading> {
  const { session, notes, keys = [] } = device;
  const { value: passkeys, error = storageError } = await outcomeOf(
    async () => listing && readPasskeys(device, storage, listing),
  );
  if (listing === undefined || passkeys === undefined) {
    // An empty fleet does not show that backups are off, unless it has had this device's key.
    if (!fleet || !followsFleet(keys, fleet.reading) || (fleet.reading.isEmpty && !lastKeyIn(keys)))
      throw error;
    return withoutStorage(fleet.reading, notes.reading, fleetReadingIn(notes));
  }
  const { hasFleet, clock } = session;
  const account = await session.recordId();
  return chooseReading({
    keys,
    notes,
    listing,
    passkeys,
    hasFleet,
    fleet: fleet?.reading,
    account,
    nowMs: clock(),
  });
}

/** Returns the notes that change with a reading, besides those that any account has. */
function notesFor({
  device: { notes, keys = [] },
  reading,
  shown,
  sources: { fleet },
}: StorageContext): Notes {
  const isOfStorage = reading.source === 'storage';
  return {
    stateId: notes.stateId ?? (shown ?? reading).account,
    fleetReading: fleet?.reading ?? fleetReadingIn(notes),
    startOverAtMs: isOfStorage && reading.resetAtMs !== undefined ? notes.startOverAtMs : undefined,
    ...(fleet && { entry: fleet.vault.entry.digest }),
    ...(isOfStorage && { ownReset: undefined }),
    ...(activeKeyIn(keys) && { signedOutOf: undefined }),
  };
}

export async function readAccount(
  device: Device,
  remote: HistoryStorage,
  options: RefreshOptions,
): Promise<StorageContext> {
  const { session } = device;
  const { keyStoreError, ...asked } = await askSources(device, remote, options);
  const { fleet, fleetError } = asked;
  const last = lastKeyIn(device.keys ?? []);
  const keeper = last && keeperOf(last);
  // No failure of a fleet, or of the login, concerns a key that is not deposited.
  const problem = keeper === 'storage' ? undefined : fleetError;
  if (problem !== undefined && (keeper === 'fleet' || device.keys === undefined)) throw problem;

  const sources = keyStoreError === undefined ? await withSettled(device, asked) : asked;
  const reading = await readingOf(device, sources);
  const vault = reading.source === 'fleet' ? fleet?.vault : undefined;
  const context = { device, reading, shown: device.notes.reading, signal: options.signal, sources, vault };
  await noteReading(context, notesFor(context));

  const failure = keyStoreError ?? problem;
  if (failure !== undefined) session.problem = problemOf(failure);
  const isUnfinished =
    !sources.isSettled || fleetError !== undefined || device.currentKey?.status === 'pending';
  await device.note({ isDue: isUnfinished, ...settledNotes(context) });
  return context;
}
