/** Makes one reading of the answers of the storage and the fleet. Pure. */
import { type Id, NO_ID, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import { digestOfIds } from '../../history/format/epoch.ts';
import type { KeyObject } from '../../history/format/key-objects.ts';
import type { AccountMethod, AccountReading, MethodSlot } from '../../vault/reading/reading.ts';
import { activeKeyIn, type KeyList, lastKeyIn, publicKeyIn, type StoredKey } from '../device/key-list.ts';
import type { Notes } from '../device/records.ts';
import { keysReplacedBy } from '../device/replaced-keys.ts';
import type { KeyListing } from './key-listing.ts';
import { followsFleet, idOf } from './key-rules.ts';

/** How many passkeys a device without a key considers. The storage can list any number. */
const UNVERIFIED_PASSKEYS_MAX = 32;

export interface ReadingInput {
  /** The device's keys, with what the storage and the fleet have shown applied. */
  readonly keys: KeyList;
  readonly notes: Notes;
  readonly listing: KeyListing;
  /** The intact passkeys of the active key. */
  readonly passkeys: readonly AccountMethod[];
  readonly hasFleet: boolean;
  /** Undefined without a fleet, and if it has failed. */
  readonly fleet: AccountReading | undefined;
  /** The id of the device's records. */
  readonly account: Id;
  readonly nowMs: number;
}

export const passkeyIdOf = ({ name }: Pick<KeyObject, 'name'>): Id => hash(utf8(name));

/** Returns the reading of an account of which nothing is known. */
export const blankReading = (account: Id, nowMs: number): AccountReading => ({
  account,
  readAtMs: nowMs,
  version: '',
  isComplete: true,
  isEmpty: false,
  methods: [],
  slots: [],
  contactRecoveries: [],
  home: { fleet: NO_ID, isSoftware: false },
  hasRecoveryCode: false,
  otherOwners: [],
  rotation: 'none',
  unmoved: 'nothing',
  requests: [],
  conflicts: [],
});

/**
 * Lists the passkeys of the keys that have a record or backups. Those of a key with a marker come last, but stay,
 * because only that key can show whether the marker is authentic.
 */
export function unverifiedPasskeys(listing: KeyListing): readonly KeyObject[] {
  const keyIds = new Set([...listing.liveKeyIds, ...listing.recordedKeyIds, ...listing.keyIds]);
  const passkeys = listing.objects.filter(({ kind }) => kind === 'passkey');
  return [...keyIds]
    .flatMap((id) => passkeys.filter(({ keyId }) => keyId === id))
    .slice(0, UNVERIFIED_PASSKEYS_MAX);
}

/** Lists the keys in the storage that this device cannot account for. A key that was only typed is among them. */
function foreignKeyIds({ keys, listing, fleet }: ReadingInput): readonly string[] {
  const own = activeKeyIn(keys);
  const isAccountedFor = (stored: StoredKey): boolean =>
    stored === own ||
    (stored.keeper !== undefined && stored.endedBy !== undefined) ||
    (stored.keeper === 'fleet' && fleet !== undefined);
  const known = new Set(
    keys
      .filter(isAccountedFor)
      .flatMap(({ key, endedBy, replaces = [], abandoned = [], abandonedIfOff = [] }) => [
        ...(key ? [idOf(key)] : []),
        ...replaces,
        ...abandoned,
        ...(endedBy === 'off' ? abandonedIfOff : []),
      ]),
  );
  return listing.keyIds.filter((id) => !known.has(id));
}

/** Tells whether a device without an active key may show `off`. */
function isOff(input: ReadingInput): boolean {
  const foreign = foreignKeyIds(input);
  const live = new Set(input.listing.liveKeyIds);
  const hasLiveKey = foreign.some((id) => live.has(id));
  const endedBy = lastKeyIn(input.keys)?.endedBy;
  // A replaced key has a successor, even if the storage hides it.
  if (endedBy === 'replaced') return input.fleet?.isEmpty === true && !hasLiveKey;
  return endedBy === 'off' ? !hasLiveKey : foreign.length === 0;
}

/** Returns the storage's passkeys as methods, with a slot for each, so that other devices' changes are noticed. */
function storedMethods({
  keys,
  listing,
  passkeys,
  notes,
}: ReadingInput): Pick<AccountReading, 'methods' | 'slots'> {
  if (activeKeyIn(keys) === undefined)
    return {
      methods: unverifiedPasskeys(listing).map((object) => ({ id: passkeyIdOf(object), kind: 'passkey' })),
      slots: [],
    };
  const { ownPasskeys = [], removedPasskeys = [] } = notes;
  const slots = [...new Set([...passkeys.map(({ id }) => id as Id), ...removedPasskeys])].map(
    (slot): MethodSlot => {
      const method = passkeys.find(({ id }) => id === slot);
      const isWrittenHere = (method ? ownPasskeys : removedPasskeys).includes(slot);
      return { slot, isWrittenHere, ...(method && { method }) };
    },
  );
  return { methods: passkeys, slots };
}

function otherKeysOf(input: ReadingInput): Pick<AccountReading, 'otherKeys'> {
  const foreign = foreignKeyIds(input);
  return foreign.length > 0 && activeKeyIn(input.keys) ? { otherKeys: digestOfIds(foreign) } : {};
}

function fleetReading(input: ReadingInput, fleet: AccountReading): AccountReading {
  const { keys, listing } = input;
  const key = activeKeyIn(keys)?.key;
  const { methods, slots } = storedMethods(input);
  const live = new Set(listing.liveKeyIds);
  return {
    ...fleet,
    source: 'fleet',
    methods: [...fleet.methods, ...methods],
    slots: [...fleet.slots, ...slots],
    hasPrintedKey: key
      ? listing.of(key).hasRecord
      : listing.objects.some(({ kind, keyId }) => kind === 'key' && live.has(keyId)),
    ...otherKeysOf(input),
  };
}

function rotationOf({ keys, listing }: ReadingInput, key: string): AccountReading['rotation'] {
  const [replaced] = keysReplacedBy(keys, key);
  if (replaced === undefined) return 'none';
  return listing.of(replaced).marker === undefined ? 'interrupted' : 'rotated';
}

function contentOf(fleet: AccountReading | undefined): NonNullable<AccountReading['fleetHas']> {
  if (fleet === undefined) return 'unknown';
  return fleet.isEmpty ? 'nothing' : 'other-key';
}

function storageReading(input: ReadingInput): AccountReading {
  const { keys, notes, hasFleet, fleet, account, nowMs } = input;
  const own = activeKeyIn(keys);
  const base = {
    ...blankReading(account, nowMs),
    source: 'storage',
    version: fleet?.version ?? '',
    ...(hasFleet && { fleetHas: contentOf(fleet) }),
  } as const;
  if (own === undefined && isOff(input)) return { ...base, isEmpty: true };

  const mayStartOver = notes.startOverAtMs !== undefined && (own === undefined || own.isExposed);
  const reading: AccountReading = {
    ...base,
    ...storedMethods(input),
    hasPrintedKey: true,
    ...(mayStartOver && { resetAtMs: Math.min(nowMs, notes.startOverAtMs ?? nowMs) }),
  };
  if (own?.key === undefined)
    return {
      ...reading,
      methods: [...(fleet?.methods ?? []), ...reading.methods],
      ...(fleet?.passcode && { passcode: fleet.passcode }),
    };
  return {
    ...reading,
    ...otherKeysOf(input),
    owner: publicKeyIn(own),
    rotation: rotationOf(input, own.key),
    ...(own.keeper === 'fleet' && { isDeposited: true }),
  };
}

export function chooseReading(input: ReadingInput): AccountReading {
  const { keys, fleet } = input;
  if (fleet === undefined || !followsFleet(keys, fleet)) return storageReading(input);
  if (!fleet.isEmpty || activeKeyIn(keys)) return fleetReading(input, fleet);
  return isOff(input) ? { ...fleet, source: 'fleet' } : storageReading(input);
}

/** Returns the fleet's reading while the storage fails. Its part is unknown, so no passkey counts as removed. */
export function withoutStorage(
  fleet: AccountReading,
  last: AccountReading | undefined,
  lastOfFleet: AccountReading | undefined,
): AccountReading {
  if (last === undefined || last.owner !== fleet.owner) return { ...fleet, source: 'fleet' };
  const { hasPrintedKey = false, otherKeys } = last;
  const slots = last.slots.filter(({ slot }) => !lastOfFleet?.slots.some((other) => other.slot === slot));
  return {
    ...fleet,
    source: 'fleet',
    methods: [...fleet.methods, ...slots.flatMap(({ method }) => method ?? [])],
    slots: [...fleet.slots, ...slots],
    hasPrintedKey,
    ...(otherKeys && { otherKeys }),
  };
}
