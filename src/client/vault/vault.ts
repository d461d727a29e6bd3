/** Provides one person's vault for apps: keys and passcodes are strings, and the defaults are safe. */

import { fail, isBytes, systemRandom, toHex } from '#protocol/base';
import { generateRecoveryCode } from '#protocol/client';
import { safetyNumber } from '#protocol/fingerprints';
import { type EntryFleet, type FleetEntry, fleetsBeside } from '#protocol/fleet';
import { PASSCODE } from '#protocol/registration';
import { type Account, type Key, secretOf, textOf } from './account.ts';
import { AccountManager } from './account-manager.ts';
import type { CancelOptions } from './changes/announcements.ts';
import type { Contacts } from './changes/contacts.ts';
import { Connection, changes, type Device } from './connection.ts';
import type { LearnedFleet } from './fleet-keys/learn.ts';
import { keepInternals } from './internals.ts';
import { newestFirst } from './low-level/find-fleet.ts';
import { type WithOwnerOrKey, withOwner } from './low-level/owner-or-key.ts';
import type { PendingChange } from './low-level/pending-changes.ts';
import type { Moved } from './move/move.ts';
import type { NewPasskey } from './passkeys/passkey-client.ts';
import type { AccountItem } from './reading/items.ts';
import { RecoveryCalls } from './recovery-calls.ts';
import type {
  CallOptions,
  CheckKeyOptions,
  CodeOptions,
  ContactOptions,
  FinishStartOverOptions,
  KeyState,
  MoveOptions,
  RemoveContactOptions,
  ResetHandleOptions,
  RotateOptions,
  StartOverWithHandle,
  StoreOptions,
} from './results.ts';
import type { Rotated } from './rotation/rotate.ts';

/**
 * Makes a backup key.
 * @returns 64 random hex digits
 * @throws nothing where `crypto.getRandomValues` is available
 * @example
 * await vault.store(typed, generateKey());
 */
export function generateKey(): string {
  return toHex(systemRandom(32));
}

/**
 * The vault of the person who is logged in. Its calls run one at a time, and identical concurrent calls run
 * only once. Besides the errors that it names, each can throw `no-quorum`, `overloaded`, `aborted` and
 * `device-storage`.
 * @example
 * const vault = await connect({ profile, login: () => login() });
 */
export class Vault extends RecoveryCalls {
  /** The calls for a settings screen, which need no backup key. */
  readonly account: AccountManager;
  /** The fleet entry that the client trusts. */
  readonly entry: FleetEntry;
  /** The fleet that had the account when it connected. The calls of the vault follow the account if it moves. */
  readonly fleet: EntryFleet;
  /** The other fleets of the entry that may still keep keys: the active ones, then the retiring ones, newest first. */
  readonly otherFleets: readonly EntryFleet[];
  /** The result of verifying the fleet's keys. Set only if they were downloaded instead of pinned. */
  readonly learned?: LearnedFleet;
  /** Twelve groups of five digits. People who see the same ones use the same fleet keys. */
  readonly safetyNumber: readonly string[];
  readonly #connection: Connection;

  /** @internal Applications call `connect`. */
  constructor(device: Device, entry: FleetEntry, fleet: EntryFleet, learned?: LearnedFleet) {
    const connection = new Connection(device, fleet.fleet.id);
    super(connection, learned);
    const { client } = device.account();
    keepInternals(this, client, connection);
    this.entry = entry;
    this.fleet = fleet;
    this.otherFleets = newestFirst(fleetsBeside(entry, fleet.fleet.id));
    if (learned !== undefined) this.learned = learned;
    this.safetyNumber = safetyNumber(fleet.fleet.id);
    this.#connection = connection;
    this.account = new AccountManager(connection, client.slot(PASSCODE));
  }

  /**
   * Stores a key under a passcode. With the key that the vault has, it changes the passcode. If it returns,
   * this passcode recovers this key. If it throws, call it again.
   * @param passcode as the person typed it: at least 6 digits, or 8 characters
   * @param key the backup key
   * @param options strings that an attacker may know about the person, and a reset order
   * @throws `weak-passcode`, `malformed`; `not-allowed` if the vault has another key, which only `rotate` or a
   *   reset changes; `cooling-off` if the change waits; `stale-generation` if another device wrote first. With
   *   the evidence `mayBeInForce`, the old passcode may no longer work.
   * @example
   * await vault.store(typed, key, { about: [name] });
   */
  async store(passcode: string, key: Key, options: WithOwnerOrKey<StoreOptions> = {}): Promise<void> {
    const secret = secretOf(key);
    await this.#connection.call(['store', textOf(passcode), key, options.replace], options, async (account) =>
      (await changes()).store(account, passcode, secret, withOwner(options)),
    );
  }

  /**
   * Replaces the key after a device was lost. End that device's login first. Secrets and earlier keys are
   * kept. Recovery codes, passkeys and contacts stop working. If it throws, make the same call again, on any
   * device.
   * @param oldKey the key that the lost device has
   * @param newPasscode one that the account has never had
   * @param options further earlier keys, and the person's consent to losses
   * @returns the new key, what has ended, and the fleets in which the work is unfinished
   * @throws `weak-passcode`, also for the old one; `not-allowed` for another key, or with the evidence `unopened`
   *   if consent is needed; `wrong-passcode` if the key was rotated under another passcode; `stale-generation`
   * @example
   * const { key: newKey, ended } = await vault.rotate(key, typed);
   */
  async rotate(oldKey: Key, newPasscode: string, options: RotateOptions = {}): Promise<Rotated> {
    const call = ['rotate', oldKey, textOf(newPasscode), { ...options, signal: undefined }];
    return this.#connection.callAndFollow(call, options, async (account) =>
      (await changes()).rotate(account, secretOf(oldKey), newPasscode, options),
    );
  }

  /**
   * Announces a reset of the account, for a person who has lost all recovery methods. It deletes nothing, and
   * the owner can cancel it. If it throws, call it again.
   * @returns the time from which `finishStartOver` works, and a handle for the person to keep. A repeated call
   *   returns the same.
   * @throws `no-quorum` if any fleet is unreachable
   * @example
   * const date = new Date((await vault.startOver()).untilMs);
   */
  startOver(options: CallOptions = {}): Promise<StartOverWithHandle> {
    return this.#connection.inTurn(options, async (account) => (await changes()).startOver(account));
  }

  /**
   * Reads the state of this device's `startOver`. If there is none, it sends no request.
   * @param options the handle of a `startOver` that this device has not saved
   * @returns undefined if there is none, it was cancelled or has expired, or the account has changed since
   * @throws as `startOver`
   * @example
   * const isWaiting = (await vault.pendingStartOver()) !== undefined;
   */
  pendingStartOver(options: ResetHandleOptions = {}): Promise<StartOverWithHandle | undefined> {
    return this.#connection.inTurnHere(options, async (at) =>
      (await changes()).pendingStartOver(at, options),
    );
  }

  /**
   * Deletes the old key with all its recovery methods and secrets, and stores a new one. Have the person confirm
   * first. If it throws, call it again with the same key.
   * @param passcode the new passcode
   * @param key a new key, which opens no earlier backup, or one that the person has
   * @param options the handle, if this device has not saved it, and known facts about the person
   * @throws `cooling-off` with the evidence `untilMs`; `cancelled` if the owner has cancelled it or changed the
   *   account; `not-allowed` if nothing is announced; as `store`
   * @example
   * await vault.finishStartOver(typed, key);
   */
  async finishStartOver(passcode: string, key: Key, options: FinishStartOverOptions = {}): Promise<void> {
    await this.#connection.callAndFollow(['start over', textOf(passcode), key], options, async (account) =>
      (await changes()).finishStartOver(account, passcode, secretOf(key), options),
    );
  }

  /**
   * Asks whether a key is still the account's. Ask before each backup. It uses no guess.
   * @param key the key that this device has
   * @param options a callback for the number of guesses left
   * @returns `current`; `replaced` if the passcode opens another key, so recover that one; or `nothing`
   * @throws `record-lost`
   * @example
   * const mayBackUp = (await vault.checkKey(key)) === 'current';
   */
  async checkKey(key: Key, options: CheckKeyOptions = {}): Promise<KeyState> {
    const state = await this.#connection.inTurnHere(options, async (account) =>
      (await changes()).checkKey(account, secretOf(key), options),
    );
    if (state !== 'replaced' && this.learned?.isOutdated)
      fail('unreachable', 'the fleets have changed since this device kept their keys: connect again');
    return state;
  }

  /**
   * Lists the parts of the account that belong to another key, as after an interrupted rotation.
   * While there is any, that key controls the account too.
   * @param key the key that the vault has
   * @returns the recovery methods and secrets in all fleets that this key did not make
   * @throws only the errors common to all calls
   * @example
   * const shouldRotate = (await vault.residualAccess(key)).length > 0;
   */
  residualAccess(key: Key, options: CallOptions = {}): Promise<readonly AccountItem[]> {
    return this.#connection.inTurnHere(options, async (at) =>
      (await changes()).residualAccess(at, secretOf(key)),
    );
  }

  /**
   * Reads the keys that `rotate` has replaced. Use them only to open older backups.
   * @param key the key that the vault has
   * @returns the newest first, each of 64 hex digits
   * @throws `not-allowed` for another key
   * @example
   * const keys = [key, ...(await vault.earlierKeys(key))];
   */
  async earlierKeys(key: Key, options: CallOptions = {}): Promise<readonly string[]> {
    const read = async (account: Account) => (await changes()).readEarlierKeys(account, secretOf(key));
    return (await this.#connection.inTurn(options, read)).map((backupKey) => toHex(backupKey.reveal()));
  }

  /**
   * Moves the whole account out of retiring fleets. It needs no passcode. If it throws, call it again.
   * @param key the key that the vault has
   * @param options the person's consent to end recovery methods
   * @returns the items that moved and those that stay; both are empty if there was nothing to move
   * @throws `not-allowed` for another key; `record-lost`
   * @example
   * const { left } = await vault.move(key);
   */
  move(key: Key, options: MoveOptions = {}): Promise<Moved> {
    const work = async (account: Account) => (await changes()).move(account, secretOf(key), options);
    return this.#connection.callAndFollow(['move', key, options.endSuperseded], options, work);
  }

  /**
   * Stores the key under a new recovery code, which takes the place of an earlier one.
   * @param key the key that the vault has
   * @param options how to show the code first. Always do so if it replaces another.
   * @returns the code, once it is active
   * @throws `not-allowed` unless this key is stored under a passcode; otherwise as `store`
   * @example
   * await vault.addRecoveryCode(key, { show: (code) => console.log(code) });
   */
  async addRecoveryCode(key: Key, options: CodeOptions = {}): Promise<string> {
    const secret = secretOf(key);
    const make = async (account: Account): Promise<string> => {
      if (options.show !== undefined) await (await changes()).requireKey(account, secret);
      return options.code ?? generateRecoveryCode(systemRandom).reveal();
    };
    return this.#connection.callWithCode(
      ['code', key, options.code, options.replaces],
      options,
      make,
      async (account, code) => (await changes()).storeCode(account, secret, code, options.replaces),
    );
  }

  /**
   * Makes a passkey, and stores the key under it.
   * @param key the key that the vault has
   * @param options the name of the passkey, your domain and the person
   * @throws `passkey-refused` if the person dismisses the prompt; `passkey-unsuitable`; as `store`
   * @example
   * const relyingParty = { id: 'example.org', name: 'Example' };
   * await vault.addPasskey(key, { name: 'phone', relyingParty, user: { name, displayName: name } });
   */
  addPasskey(key: Key, options: WithOwnerOrKey<NewPasskey> & CallOptions): Promise<void> {
    return this.#connection.call(['add passkey', key, options.name], options, async (account) =>
      (await changes()).addPasskey(account, secretOf(key), withOwner<NewPasskey>(options)),
    );
  }

  /**
   * Reads the app's own secrets.
   * @param key the key that the vault has
   * @returns the secrets by their names
   * @throws `not-allowed` if they are under another key
   * @example
   * const seed = (await vault.secrets(key)).get('seed');
   */
  secrets(key: Key, options: CallOptions = {}): Promise<ReadonlyMap<string, Uint8Array>> {
    return this.#connection.inTurn(options, async (account) =>
      (await changes()).readSecrets(account, secretOf(key)),
    );
  }

  /**
   * Keeps a secret of the app under the key, or removes one. If it throws, the change may have been made.
   * @param key the key that the vault has
   * @param name at most 32 bytes. A vault has at most 16 secrets, with 4,096 bytes in all.
   * @param value the secret; `null` removes it
   * @param options `replace` allows to overwrite another value
   * @throws `not-allowed` for another key, or if the name has another value; `too-large`; `malformed`
   * @example
   * await vault.setSecret(key, 'seed', crypto.getRandomValues(new Uint8Array(64)));
   */
  async setSecret(
    key: Key,
    name: string,
    value: Uint8Array | null,
    options: CallOptions & { readonly replace?: boolean } = {},
  ): Promise<void> {
    if (value !== null && !isBytes(value)) fail('malformed', 'a secret must be a Uint8Array, or null');
    const bytes = value ? Uint8Array.from(value) : undefined;
    const mayReplace = options.replace ?? false;
    await this.#connection.inTurn(options, async (account) =>
      (await changes()).setSecret(account, secretOf(key), textOf(name), bytes, mayReplace),
    );
  }

  /**
   * Lists the recovery contacts.
   * @param key the key that the vault has
   * @returns their names, how many must help, and the waiting time
   * @throws `not-allowed` if the nodes run a release without contacts
   * @example
   * const { names, needed } = await vault.contacts(key);
   */
  contacts(key: Key, options: CallOptions = {}): Promise<Contacts> {
    return this.#connection.inTurn(options, async (account) =>
      (await changes()).listContacts(account, secretOf(key)),
    );
  }

  /**
   * Adds a recovery contact, who keeps a code. A contact of the same name loses the earlier code.
   * @param key the key that the vault has
   * @param name what the owner calls the contact, at most 64 bytes
   * @param options how to hand the code over, how many contacts must help, and the waiting time
   * @throws `not-allowed` for another key, a sixth contact, or more needed than there are; `malformed`
   * @example
   * await vault.addContact(key, 'Bob', { show: (code) => console.log(`https://example.org/contact/${code}`) });
   */
  async addContact(key: Key, name: string, options: ContactOptions): Promise<void> {
    const { show, code, needed, waitSeconds } = options ?? {};
    if (typeof show !== 'function') fail('malformed', 'pass `show`, which gives the code to the contact');
    const secret = secretOf(key);
    const edit = { name: textOf(name), code, needed, waitSeconds };
    await this.#connection.callWithCode(
      ['add contact', key, edit],
      options,
      async (account) => (await changes()).newContactCode(account, secret, edit),
      async (account, code) => (await changes()).editContacts(account, secret, { ...edit, code }),
    );
  }

  /**
   * Removes a contact, if there is one of this name. The others keep their codes.
   * @param key the key that the vault has
   * @param name as `contacts` lists it
   * @param options how many of the others must help, and a callback for an unknown name
   * @throws `not-allowed` for another key, or if fewer would be left than must help
   * @example
   * await vault.removeContact(key, 'Bob');
   */
  removeContact(key: Key, name: string, options: RemoveContactOptions = {}): Promise<void> {
    const { needed, waitSeconds, onUnknown } = options;
    return this.#connection.inTurn(options, async (at) =>
      (await changes()).editContacts(at, secretOf(key), { name, needed, waitSeconds, onUnknown }),
    );
  }

  /**
   * Lists the announced changes that can be cancelled: recoveries by contacts, and changes without the key.
   * @returns an empty list if nothing is announced in the fleets that answer. `onUnreached` names the others.
   * @throws only the errors common to all calls
   * @example
   * const isAsked = (await vault.announced()).some(({ method }) => method.kind === 'contacts');
   */
  announced(options: CallOptions = {}): Promise<readonly PendingChange[]> {
    return this.#connection.inTurn(options, async (account) => (await changes()).announced(account));
  }

  /**
   * Cancels all announced changes, in all fleets that answer. `onUnreached` names the others.
   * @param key the key that the vault has
   * @param options a callback for a change in a fleet where the account has only an unknown key
   * @returns how many announcements it cancelled
   * @throws `not-allowed` for another key; `stale-generation` if one took effect first. With the evidence
   *   `keyGivenOut`, nodes have answered a recovery by contacts: offer `rotate`.
   * @example
   * await vault.cancel(key);
   */
  cancel(key: Key, options: CancelOptions = {}): Promise<number> {
    return this.#connection.call(['cancel', key], options, async (at) =>
      (await changes()).cancelWithKey(at, secretOf(key), options),
    );
  }

  /**
   * Deletes the key with all its recovery methods and secrets, in all fleets. If it throws, call it again.
   * @param key the key that the vault has
   * @throws `not-allowed` for another key; `cooling-off` if an older fleet has only an earlier key;
   *   `stale-generation` if a passcode was stored during the call
   * @example
   * await vault.delete(key);
   */
  delete(key: Key, options: CallOptions = {}): Promise<void> {
    return this.#connection.call(['delete', key], options, async (at) =>
      (await changes()).deleteWithKey(at, secretOf(key)),
    );
  }
}
