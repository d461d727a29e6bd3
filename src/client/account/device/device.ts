/**
 * The keys and notes (non-secret local state) of this device during one call. They are reloaded for each call,
 * because other tabs share them.
 */
import { fail } from '#protocol/base';
import type { AccountReading } from '../../vault/reading/reading.ts';
import { isForDeveloper, problemOf } from '../results.ts';
import type { AccountSession } from '../session.ts';
import { accountState } from '../state/account-state.ts';
import { isReadingOld } from '../state/refresh-due.ts';
import type { AccountProblem, AccountState, DeviceFacts } from '../state/types.ts';
import {
  activeKeyIn,
  currentKeyIn,
  isCandidate,
  type KeyList,
  publicPartsOf,
  type StoredKey,
  withFormerKeepers,
  withReportedExposure,
} from './key-list.ts';
import type { Notes } from './records.ts';

const isSameList = (first: KeyList, second: KeyList): boolean =>
  JSON.stringify(first) === JSON.stringify(second);

export class Device {
  readonly session: AccountSession;
  #notes: Notes = {};
  #areNotesProvisional = false;
  #keys: KeyList | undefined;
  #keyStoreError: unknown;

  private constructor(session: AccountSession) {
    this.session = session;
  }

  static async load(session: AccountSession): Promise<Device> {
    const device = new Device(session);
    await device.reload();
    return device;
  }

  async reload(): Promise<void> {
    const notes = await this.session.notes.load();
    this.#notes = notes ?? this.session.provisionalNotes;
    this.#areNotesProvisional = notes === undefined;
    try {
      const saved = await this.session.keys.load();
      this.#keys = this.session.memory?.attach(saved) ?? saved;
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
    return this.#keys && reading && currentKeyIn(withReportedExposure(this.#keys, report), reading);
  }

  /** Whether only the storage can show that this device's key has ended. A backup must then look there first. */
  get followsStorage(): boolean {
    return !this.session.hasFleet || activeKeyIn(this.#keys ?? [])?.keeper === 'storage';
  }

  get facts(): DeviceFacts {
    const notes = this.#notes;
    const { reading, baseline, report, ownGuesses } = notes;
    // Omit facts about a key that the account no longer has. A read without an owner does not count as a key
    // change, because the passcode's record may be lost.
    const isFollowed = reading?.isEmpty === false && (reading.owner ?? baseline?.owner) === baseline?.owner;
    const followed = isFollowed ? baseline : undefined;
    return {
      keys: this.#keys && publicPartsOf(withReportedExposure(this.#keys, report)),
      methodChanges: followed?.changes,
      hasLeftSoftware: followed?.hasLeftSoftware,
      isLossReported: report && reading?.owner !== undefined && report.safeOwner !== reading.owner,
      ownGuesses: ownGuesses?.run === reading?.passcode?.guessRun ? ownGuesses?.left.length : 0,
      ownResetAtMs: notes.ownReset?.atMs,
      problem: this.#problem,
      hasStorage: this.session.remote !== undefined,
      isInDoubt: notes.isInDoubt,
      givenOut: notes.givenOut,
      backedUpAtMs: notes.backedUpAtMs,
      interrupted: notes.interrupted,
      dismissed: notes.dismissed,
      reminder: notes.reminder,
      secondMethodPutOffAtMs: notes.secondMethodPutOffAtMs,
    };
  }

  get #problem(): AccountProblem | undefined {
    if (this.#keys === undefined) return problemOf(this.#keyStoreError);
    // Show the last problem only while a refresh is due: another tab may have read the account since.
    return this.#notes.isDue ? this.session.problem : undefined;
  }

  get state(): AccountState {
    return this.stateBy(this.#notes.reading);
  }

  stateBy(reading: AccountReading | undefined): AccountState {
    return accountState(reading, this.facts, this.session.clock());
  }

  get isRefreshDue(): boolean {
    const { reading, profile, isDue, seenMs = 0 } = this.#notes;
    if (reading === undefined || isDue || profile !== this.session.profile) return true;
    return isReadingOld(reading, seenMs, this.session.clock());
  }

  /**
   * Applies a change to the key store's current contents, and writes only if the result differs.
   * @throws the store's error
   */
  async updateKeys(change: (keys: KeyList) => KeyList): Promise<void> {
    const known = this.requireKeys();
    const { keys: record, memory } = this.session;
    // With a cancel key, what is saved of a backup key also depends on the last reading.
    const mayChangeForm = memory?.usesCancelKey && known.some(({ key }) => key !== undefined);
    const isComplete = !mayChangeForm && !known.some((stored) => this.#lacksRecipient(stored));
    if (isComplete && isSameList(change(known), known)) return;
    const saved = await record.load();
    const before = memory?.attach(saved) ?? saved;
    // A device that saves no backup keys never unlocks without its fleet, and so needs no keepers.
    const changed = await this.#withRecipients(
      memory ? change(before) : withFormerKeepers(change(before), before),
    );
    const toSave = memory?.detach(changed, saved, this.#notes) ?? changed;
    if (!isSameList(toSave, saved)) await record.save(toSave);
    this.#keys = memory?.attach(toSave) ?? toSave;
  }

  /** Derives the recipient of each key that may be used for backups, while the backup key is available. */
  #withRecipients(keys: KeyList): Promise<KeyList> {
    const complete = async (stored: StoredKey): Promise<StoredKey> =>
      this.#lacksRecipient(stored)
        ? { ...stored, recipient: await this.session.options.recipientOf?.(stored.key as string) }
        : stored;
    return Promise.all(keys.map(complete));
  }

  #lacksRecipient(stored: StoredKey): boolean {
    const { options, memory } = this.session;
    if (options.recipientOf === undefined || stored.key === undefined) return false;
    // An entry that may lose its private owner key needs all that today's `recipientOf` derives, even an earlier key's.
    if (memory?.usesCancelKey) return stored.owner === undefined || !stored.recipient;
    return isCandidate(stored) && !stored.recipient;
  }

  /** Saves notes, or keeps them in memory while the storage fails. */
  async note(change: Notes): Promise<void> {
    this.#notes = { ...this.#notes, ...change };
    if (this.#areNotesProvisional) this.session.provisionalNotes = this.#notes;
    else await this.session.notes.save(this.#notes);
  }

  /** Saves notes that must survive a crash during the change that follows. @throws `device-storage` */
  async noteBeforeChange(change: Notes): Promise<void> {
    if (this.#areNotesProvisional) fail('device-storage', 'the storage of this device cannot be read');
    const notes = { ...this.#notes, ...change, isDue: true };
    const error = await this.session.notes.save(notes);
    if (error !== undefined) {
      // Undo the notes in memory too, because the change will not be made.
      await this.session.notes.save(this.#notes);
      throw error;
    }
    this.#notes = notes;
  }
}
