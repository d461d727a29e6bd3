/**
 * The keys and notes (non-secret local state) of this device during one call. They are reloaded for each call,
 * because other tabs share them.
 */
import { fail } from '#protocol/base';
import type { AccountReading } from '../../vault/reading/reading.ts';
import type { AccountContext } from '../context.ts';
import { isForDeveloper, problemOf } from '../results.ts';
import { accountState } from '../state/account-state.ts';
import { isReadingOld } from '../state/refresh-due.ts';
import type { AccountState, DeviceFacts } from '../state/types.ts';
import {
  currentIn,
  isCandidate,
  type KeyList,
  publicPartsOf,
  type StoredKey,
  underReport,
} from './key-list.ts';
import type { Notes } from './records.ts';

const isSameList = (first: KeyList, second: KeyList): boolean =>
  JSON.stringify(first) === JSON.stringify(second);

export class Device {
  readonly context: AccountContext;
  #notes: Notes = {};
  #areNotesProvisional = false;
  #keys: KeyList | undefined;
  #keyStoreError: unknown;

  private constructor(context: AccountContext) {
    this.context = context;
  }

  static async load(context: AccountContext): Promise<Device> {
    const device = new Device(context);
    await device.reload();
    return device;
  }

  async reload(): Promise<void> {
    const notes = await this.context.notes.load();
    this.#notes = notes ?? this.context.provisionalNotes;
    this.#areNotesProvisional = notes === undefined;
    try {
      const saved = await this.context.keys.load();
      this.#keys = this.context.memory?.attach(saved) ?? saved;
    } catch (error) {
      if (isForDeveloper(error)) throw error;
      this.#keys = undefined;
      this.#keyStoreError = error;
    }
  }

  get notes(): Notes {
    return this.#notes;
  }

  /** The device's keys. Undefined if the key store cannot be read. */
  get keys(): KeyList | undefined {
    return this.#keys;
  }

  /**
   * Returns the device's keys.
   * @throws the error of the key store
   */
  requireKeys(): KeyList {
    if (this.#keys === undefined) throw this.#keyStoreError;
    return this.#keys;
  }

  /** The account's current key according to the last read, if this device may use it. */
  get currentKey(): StoredKey | undefined {
    const { reading, report } = this.#notes;
    return this.#keys && reading && currentIn(underReport(this.#keys, report), reading);
  }

  get facts(): DeviceFacts {
    const { reading, isDue, isInDoubt, ownGuesses, givenOut, backedUpAtMs, interrupted, dismissed } =
      this.#notes;
    const { baseline, reminder, report, secondMethodPutOffAtMs } = this.#notes;
    // Omit facts about a key that the account no longer has. A read without an owner does not count as a key
    // change, because the passcode's record may be lost.
    const isFollowed = reading?.isEmpty === false && (reading.owner ?? baseline?.owner) === baseline?.owner;
    return {
      ...(isFollowed && { methodChanges: baseline?.changes, hasLeftSoftware: baseline?.hasLeftSoftware }),
      keys: this.#keys && publicPartsOf(underReport(this.#keys, report)),
      isLossReported: report && reading?.owner !== undefined && report.safeOwner !== reading.owner,
      ownGuesses: ownGuesses?.run === reading?.passcode?.guessRun ? ownGuesses?.left.length : 0,
      ownResetAtMs: this.#notes.ownReset?.atMs,
      // Show the last problem only while a refresh is due: another tab may have read the account since.
      problem: this.#keys ? (isDue ? this.context.problem : undefined) : problemOf(this.#keyStoreError),
      ...{ isInDoubt, givenOut, backedUpAtMs, interrupted, dismissed, reminder, secondMethodPutOffAtMs },
    };
  }

  get state(): AccountState {
    return this.stateBy(this.#notes.reading);
  }

  stateBy(reading: AccountReading | undefined): AccountState {
    return accountState(reading, this.facts, this.context.clock());
  }

  get isRefreshDue(): boolean {
    const { reading, profile, isDue, seenMs = 0 } = this.#notes;
    if (reading === undefined || isDue || profile !== this.context.profile) return true;
    return isReadingOld(reading, seenMs, this.context.clock());
  }

  /**
   * Applies a change to the key store's current contents, and writes only if the result differs.
   * @throws the store's error
   */
  async updateKeys(change: (keys: KeyList) => KeyList): Promise<void> {
    const known = this.requireKeys();
    if (isSameList(change(known), known) && !known.some((stored) => this.#lacksRecipient(stored))) return;
    const { keys: record, memory } = this.context;
    const saved = await record.load();
    const changed = await this.#withRecipients(change(memory?.attach(saved) ?? saved));
    const toSave = memory?.detach(changed, saved) ?? changed;
    if (!isSameList(toSave, saved)) await record.save(toSave);
    this.#keys = memory?.attach(toSave) ?? toSave;
  }

  /** Derives the recipient of each key that may be used for backups, while the backup key is available. */
  #withRecipients(keys: KeyList): Promise<KeyList> {
    const complete = async (stored: StoredKey): Promise<StoredKey> =>
      this.#lacksRecipient(stored)
        ? { ...stored, recipient: await this.context.options.recipientOf?.(stored.key as string) }
        : stored;
    return Promise.all(keys.map(complete));
  }

  #lacksRecipient(stored: StoredKey): boolean {
    return Boolean(
      this.context.options.recipientOf && stored.key && isCandidate(stored) && !stored.recipient,
    );
  }

  /** Saves notes, or keeps them in memory while the storage fails. */
  async note(change: Notes): Promise<void> {
    this.#notes = { ...this.#notes, ...change };
    if (this.#areNotesProvisional) this.context.provisionalNotes = this.#notes;
    else await this.context.notes.save(this.#notes);
  }

  /** Saves notes that must survive a crash during the change that follows. @throws `device-storage` */
  async noteBeforeChange(change: Notes): Promise<void> {
    if (this.#areNotesProvisional) fail('device-storage', 'the storage of this device cannot be read');
    const notes = { ...this.#notes, ...change, isDue: true };
    const error = await this.context.notes.save(notes);
    if (error !== undefined) {
      // Undo the notes in memory too, because the change will not be made.
      await this.context.notes.save(this.#notes);
      throw error;
    }
    this.#notes = notes;
  }
}
