/** The two records that a device keeps for one account: its keys in the key store, and its notes in the storage. */
import { fail, HoldfastError, type Id, propertiesOf } from '#protocol/base';
import * as v from '#protocol/schema';
import { inTurn } from '../../vault/call-queue.ts';
import { parseRecord, serialiseRecord, type TextStorage } from '../../vault/device-state/versioned-json.ts';
import type { Reminder } from '../../vault/passcode/reminders.ts';
import type { AccountReading, MethodKind } from '../../vault/reading/reading.ts';
import type { Baseline } from './baseline.ts';
import type { Keeper, KeyList, LossReport, StoredKey } from './key-list.ts';

const flag = v.optional(v.boolean());
const digits = v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/));
const secret = v.optional(digits);
const storedKey = {
  key: secret,
  ownerScalar: secret,
  owner: v.optional(v.pipe(v.string(), v.regex(/^[0-9a-f]{66}$/))),
  cancelKey: v.optional(v.object({ scalar: digits, method: v.string() })),
  status: v.picklist(['pending', 'active', 'replaced', 'earlier']),
  unusedAt: v.optional(v.array(v.string())),
  isExposed: flag,
  isUnfinished: flag,
  hasEarlierKeys: flag,
  recipient: v.optional(v.string()),
  sealedKey: v.optional(v.string()),
  isClaim: flag,
  keeper: v.optional(v.picklist(['storage', 'fleet'])),
  endedBy: v.optional(v.picklist(['replaced', 'off'])),
  replaces: v.optional(v.array(v.string())),
  abandoned: v.optional(v.array(v.string())),
  abandonedIfOff: v.optional(v.array(v.string())),
};

/** The key list as it is stored. Keys without a private part stand apart, because release 0.9 takes them for damage. */
interface SavedKeys {
  readonly keys: KeyList;
  /** Each with its position in the whole list. */
  readonly publicKeys?: readonly { readonly at: number; readonly stored: StoredKey }[] | undefined;
}

const keysSchema: v.Schema<SavedKeys> = v.object({
  keys: v.array(v.object(storedKey)),
  publicKeys: v.optional(v.array(v.object({ at: v.int(0), stored: v.object(storedKey) }))),
});

const isPrivate = ({ key, ownerScalar }: StoredKey): boolean => (key ?? ownerScalar) !== undefined;

function splitKeys(keys: KeyList): SavedKeys {
  const publicKeys = keys.flatMap((stored, at) => (isPrivate(stored) ? [] : { at, stored }));
  return publicKeys.length === 0 ? { keys } : { keys: keys.filter(isPrivate), publicKeys };
}

function joinKeys({ keys, publicKeys = [] }: SavedKeys): KeyList {
  const all = [...keys];
  for (const { at, stored } of publicKeys) all.splice(at, 0, stored);
  return all;
}

export const KEY_RECORD_PREFIX = 'holdfast.keys.';

export interface DeviceRecords {
  readonly keys: Pick<KeyRecord, 'load' | 'save' | 'inTurn'>;
  readonly notes: Pick<NotesRecord, 'load' | 'save'>;
}

/** Calls the key store. Errors get a fixed message, because the store's own message may contain a key. */
export async function useKeyStore<T>(verb: 'read' | 'written', use: () => T): Promise<Awaited<T>> {
  try {
    return await use();
  } catch (error) {
    if (error instanceof HoldfastError) throw error;
    return fail('device-storage', `the key store cannot be ${verb}`, {}, error);
  }
}

/** Reads and writes the device's keys. Errors never include the record's contents. */
export class KeyRecord {
  readonly #store: TextStorage;
  readonly #name: string;
  readonly #lock: string;

  /** @param lockId the id of the record whose lock guards this one */
  constructor(store: TextStorage, id: Id, lockId: Id = id) {
    this.#store = store;
    this.#name = KEY_RECORD_PREFIX + id;
    this.#lock = KEY_RECORD_PREFIX + lockId;
  }

  /**
   * Loads the keys. The list is empty if there is no record.
   * @throws `device-storage`, `device-storage-damaged`, `unrecognised`
   */
  async load(): Promise<KeyList> {
    const text = await useKeyStore('read', () => this.#store.getItem(this.#name));
    if (text === undefined || text === null) return [];
    try {
      const keys = joinKeys(parseRecord(keysSchema, text, 'the key store'));
      if (keys.every(({ key, ownerScalar, owner }) => key ?? ownerScalar ?? owner)) return keys;
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'unrecognised') throw error;
    }
    return fail('device-storage-damaged', 'the record in the key store is damaged');
  }

  /** Tells whether a key list was ever saved here, even an empty one. */
  async exists(): Promise<boolean> {
    return typeof (await useKeyStore('read', () => this.#store.getItem(this.#name))) === 'string';
  }

  async save(keys: KeyList): Promise<void> {
    await useKeyStore('written', () =>
      this.#store.setItem(this.#name, serialiseRecord(keysSchema, splitKeys(keys))),
    );
  }

  /** Runs the work while no other call, tab or process works with this record. */
  inTurn<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    return inTurn(this.#lock, () => this.#store.withLock?.(this.#lock, work, signal) ?? work(), signal);
  }
}

interface PasscodeReminder extends Reminder {
  /** The id of the passcode that the reminder asks for, or else a name for the printed key. */
  readonly passcode: string;
  /** The wrong answers since the last right one. */
  readonly wrongAnswers: number;
  readonly wrongAtMs?: number;
}

/** A recovery method that the person can show they still have. */
export type ProofKind = MethodKind | 'printed-key';

/** A device's saved state besides its keys. If it is lost, the device asks the fleet, and may repeat an alert. */
export interface Notes {
  readonly reading?: AccountReading | undefined;
  /** The fleet's own last answer, if `reading` is not just that. */
  readonly fleetReading?: AccountReading | undefined;
  /** Names the state of the device's history, which must keep its name when a fleet is added. By default `reading.account`. */
  readonly stateId?: Id | undefined;
  /** When the person asked to start over, while the storage decides. */
  readonly startOverAtMs?: number | undefined;
  /** The ids of the passkeys that this device has added to the storage, and not removed. */
  readonly ownPasskeys?: readonly Id[] | undefined;
  /** The ids of the passkeys that this device has removed from the storage. */
  readonly removedPasskeys?: readonly Id[] | undefined;
  /** Names the key, and its earlier keys, once the fleet's key history has them. */
  readonly keyHistory?: string | undefined;
  /** The keeper of the key that a sign-out has removed. The app may not have deleted its data yet. */
  readonly signedOutOf?: Keeper | undefined;
  /** The hash of the profile under which the account was read. */
  readonly profile?: Id | undefined;
  /** The digest of the fleet entry under which the account was read. */
  readonly entry?: Id | undefined;
  /** True if a refresh or an action started after the last account read, and did not end with a new read. */
  readonly isDue?: boolean | undefined;
  /** True if the unfinished action that set `isDue` may have changed which key is current. */
  readonly isInDoubt?: boolean | undefined;
  /** The latest time that the clock has shown. */
  readonly seenMs?: number | undefined;
  /** How many guesses were left after each wrong one on this device. */
  readonly ownGuesses?: { readonly run: string; readonly left: readonly number[] } | undefined;
  readonly ownChanges?: readonly Id[] | undefined;
  readonly resetHandle?: string | undefined;
  /** The owner key of the account when this device requested a reset, and when the reset is due. */
  readonly ownReset?: { readonly owner: string | undefined; readonly atMs: number } | undefined;
  readonly interrupted?: readonly MethodKind[] | undefined;
  /** The owner key of a `turnOn` or `finishReset` that has not returned `done`. */
  readonly settingUp?: string | undefined;
  /** When `prepareBackup` last gave a key. */
  readonly backedUpAtMs?: number | undefined;
  /** True if two different accounts were read under this `userId`. */
  readonly hasMixedAccounts?: boolean | undefined;
  /** The names of the folders that `Backups` has backed up or restored on this device. */
  readonly folders?: readonly string[] | undefined;
  readonly report?: LossReport | undefined;
  readonly givenOut?: string | undefined;
  readonly dismissed?: readonly string[] | undefined;
  readonly baseline?: Baseline | undefined;
  /** The ids of the recoveries by contacts that this device has made or reported. */
  readonly knownRecoveries?: readonly string[] | undefined;
  readonly reminder?: PasscodeReminder | undefined;
  /** When the person last entered a passcode or a code, or used a passkey, and for which owner key. */
  readonly proof?: { readonly method: ProofKind; readonly owner: string; readonly atMs: number } | undefined;
  readonly secondMethodPutOffAtMs?: number | undefined;
  /** The id of the recovery code that the person was last asked to confirm replacing. */
  readonly questionedCode?: string | undefined;
}

/** Returns what the fleet has last answered. */
export function fleetReadingIn({ fleetReading, reading }: Notes): AccountReading | undefined {
  return reading?.source === undefined ? reading : fleetReading;
}

const NOTES_VERSION = 1;

export class NotesRecord {
  readonly #storage: TextStorage;
  readonly #name: string;
  /** Holds the notes in memory while the storage fails, so that a full disk hides no alert. */
  #unsaved: Notes | undefined;

  constructor(storage: TextStorage, id: Id) {
    this.#storage = storage;
    this.#name = `holdfast.notes.${id}`;
  }

  /**
   * Loads the notes. Damaged notes count as empty.
   * @returns undefined if the storage fails. It may still have notes, so do not save over them.
   */
  async load(): Promise<Notes | undefined> {
    if (this.#unsaved !== undefined) return this.#unsaved;
    let text: string | null | undefined;
    try {
      text = await this.#storage.getItem(this.#name);
    } catch {
      return undefined;
    }
    try {
      const { version, ...notes } = propertiesOf(JSON.parse(text ?? '{}'));
      return version === NOTES_VERSION ? notes : {};
    } catch {
      return {};
    }
  }

  /**
   * Saves the notes, or keeps them in memory if the storage fails.
   * @returns the error of the storage, if it fails
   */
  async save(notes: Notes): Promise<HoldfastError | undefined> {
    try {
      await this.#storage.setItem(this.#name, JSON.stringify({ version: NOTES_VERSION, ...notes }));
      this.#unsaved = undefined;
      return undefined;
    } catch (error) {
      this.#unsaved = notes;
      // A phone's storage throws `aborted` once the app has closed the account.
      if (error instanceof HoldfastError && error.code === 'aborted') return error;
      return new HoldfastError('device-storage', 'the storage of this device fails', {}, error);
    }
  }
}
