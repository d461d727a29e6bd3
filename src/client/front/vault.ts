/** The vault of one person, for apps: keys and passcodes are strings, and the defaults are the safe ones. */
import {
  equalBytes,
  fail,
  idToBytes,
  isId,
  requireRecord,
  Secret,
  systemRandom,
  toHex,
  unlessLost,
  utf8,
  withoutInvisible,
} from '#protocol/base';
import {
  choosePasscode,
  type Deposited,
  failWithCause,
  generateRecoveryCode,
  guessesLeft,
  passcodeInputs,
  type Recovered,
  type RecoveredByPasskey,
  readRecoveryCode,
} from '#protocol/client';
import {
  type EntryFleet,
  type FleetEntry,
  fleetsBeside,
  PASSCODE,
  RECOVERY_CODE,
  UNLIMITED_GUESSES,
} from '#protocol/formats';
import type { LearnedFleet } from '../fleet-keys/learn.ts';
import { ownerOf } from '../open-secret.ts';
import { DEFAULT_POLICY, type RecoverOptions } from '../options.ts';
import type { NewPasskey, PasskeyClient, PasskeyOptions } from '../passkeys.ts';

/** A backup key: 64 hex digits, or 32 bytes. */
export type Key = string | Uint8Array;

/** Whether a passcode opens the vault. */
export type VaultStatus =
  | { readonly kind: 'nothing' }
  /** `waitMs`: time until the next guess is counted. */
  | { readonly kind: 'stored'; readonly guessesLeft: number; readonly waitMs: number }
  | { readonly kind: 'locked' };

/**
 * The result of a recovery. If it is `opened`, `key` has 64 hex digits. `stale` says that the fleet's keys
 * may be outdated: the key then opens your backups, but must not encrypt new ones.
 */
export type WithKey<T> = T extends { readonly kind: 'opened' }
  ? T & { readonly key: string; readonly stale: boolean }
  : T;

/** Options of `Vault.store`. */
export interface StoreOptions {
  /** What an attacker knows of the person, such as the name. It makes no good passcode. */
  readonly about?: readonly string[];
  /**
   * Replaces another key in the vault, whose backups the passcode then no longer opens. With that key this
   * happens at once. With `true` it is announced, and the owner has a week to object.
   */
  readonly replace?: Key | boolean;
}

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
 * The vault of the person who is logged in.
 * @example
 * const vault = await connect({ profile, login: () => login() });
 */
export class Vault {
  /** The client beneath, for everything else. It renews the login too. */
  readonly client: PasskeyClient;
  /** The fleet entry that the client trusts. */
  readonly entry: FleetEntry;
  /** The fleet that the client talks to. */
  readonly fleet: EntryFleet;
  /** The other fleets of the entry that may still keep keys: the active and the retiring ones. */
  readonly otherFleets: readonly EntryFleet[];
  /** Only if the keys came over the air: what was checked. */
  readonly learned?: LearnedFleet;

  /** @internal Applications call `connect`. */
  constructor(client: PasskeyClient, entry: FleetEntry, fleet: EntryFleet, learned?: LearnedFleet) {
    this.client = client;
    this.entry = entry;
    this.fleet = fleet;
    this.otherFleets = fleetsBeside(entry, fleet.fleet.id);
    if (learned !== undefined) this.learned = learned;
  }

  /**
   * Asks whether a key is stored under a passcode. It uses no guess.
   * @returns `nothing`, `locked`, or `stored` with the guesses that are left
   * @throws `no-quorum`; `record-lost` if the nodes have lost the key's record, and this device lacks it too
   * @example
   * const isNew = (await vault.status()).kind === 'nothing';
   */
  async status(): Promise<VaultStatus> {
    const { registration, reports, locked } = requireRecord(await this.client.status(PASSCODE));
    if (registration === undefined || registration.core.tombstone) return { kind: 'nothing' };
    if (locked) return { kind: 'locked' };
    const left = guessesLeft(this.fleet.fleet, registration, reports, 0);
    const waitMs = left < registration.core.policy.guesses ? await this.client.wait(PASSCODE) : 0;
    return { kind: 'stored', guessesLeft: left, waitMs };
  }

  /**
   * Stores a key under a passcode. With the key that the vault has, it changes the passcode. If it returns,
   * this passcode recovers this key. If it throws, you may call it again with the same key.
   * @param passcode as the person typed it: at least 6 digits, or 8 characters
   * @param key the backup key
   * @param options what is known of the person, and whether another key may be replaced
   * @throws `weak-passcode`, `malformed`; `not-allowed` if the vault has another key; `cooling-off` if a
   *   replacement waits; `no-quorum`, or the reason that the nodes give
   * @example
   * await vault.store(typed, key, { about: [name] });
   */
  async store(passcode: string, key: Key, options: StoreOptions = {}): Promise<void> {
    const { about, replace = false } = options;
    const secret = secretOf(key);
    const owner = typeof replace === 'boolean' ? ownerOf(secret) : ownerOf(secretOf(replace));
    const input = await choosePasscode(withoutInvisible(textOf(passcode)), about);
    await depositNoted(async (note) => {
      const asked = this.client.registration(PASSCODE);
      const { core } = (await (replace ? asked.catch(unlessLost) : asked)) ?? {};
      const hasKey = core !== undefined && equalBytes(core.ownerKey, ownerOf(secret).publicKey);
      if (core !== undefined && !hasKey && replace !== true && !equalBytes(core.ownerKey, owner.publicKey))
        fail('not-allowed', 'the vault has another key, which opens the backups so far: recover that one');
      const by = { owner: hasKey ? ownerOf(secret) : owner, policy: core?.policy ?? DEFAULT_POLICY };
      return this.client.deposit(PASSCODE, secret, input, { ...by, note });
    });
  }

  /**
   * Prepares `recover` while the person types, so that it needs one request less.
   * @throws nothing
   * @example
   * void vault.prepare();
   */
  prepare(): Promise<void> {
    return this.client.prepare(PASSCODE);
  }

  /**
   * Makes one guess at the passcode. Ten wrong ones in a row lock it for good.
   * @param passcode as the person typed it
   * @param options whether to return the key before the nodes know of the success
   * @returns `opened` with the key, `wrong` with the guesses that are left, or why no guess was made
   * @throws `malformed` for what cannot be a passcode, which uses no guess; `no-quorum`
   * @example
   * const got = await vault.recover(typed);
   * if (got.kind === 'opened') await database.put('key', got.key);
   */
  async recover(passcode: string, options?: RecoverOptions): Promise<WithKey<Recovered>> {
    const [input] = await passcodeInputs(utf8(textOf(passcode)), () => this.client.registration(PASSCODE));
    return this.#withKey(await this.client.recover(PASSCODE, input, options));
  }

  /**
   * Stores the key under a new recovery code, which takes the place of an earlier one.
   * @param key the key that the vault has
   * @returns the code, for the person to write down
   * @throws `not-allowed` unless this key is stored under a passcode; otherwise as `store`
   * @example
   * const code = await vault.addRecoveryCode(key);
   */
  async addRecoveryCode(key: Key): Promise<string> {
    const secret = secretOf(key);
    const { core } = (await this.client.registration(PASSCODE)) ?? {};
    if (core === undefined || !equalBytes(core.ownerKey, ownerOf(secret).publicKey))
      return fail('not-allowed', 'the vault does not have this key: store it under a passcode first');
    const code = generateRecoveryCode(systemRandom).reveal();
    const how = { policy: { ...core.policy, guesses: UNLIMITED_GUESSES }, kdf: { kind: 'none' } } as const;
    const input = readRecoveryCode(code);
    await depositNoted((note) => this.client.deposit(RECOVERY_CODE, secret, input, { ...how, note }));
    return code;
  }

  /**
   * Recovers the key with the recovery code. It works also when the passcode is locked.
   * @param code as the person typed it
   * @returns as `recover`
   * @throws `malformed` if the code is mistyped; `no-quorum`
   * @example
   * const got = await vault.recoverWithCode(typed);
   */
  async recoverWithCode(code: string): Promise<WithKey<Recovered>> {
    const input = readRecoveryCode(withoutInvisible(textOf(code)));
    return this.#withKey(await this.client.recover(RECOVERY_CODE, input));
  }

  /**
   * Makes a passkey, and stores the key under it.
   * @param key the key that the vault has
   * @param options the name of the passkey, your domain and the person
   * @throws as `PasskeyClient.addPasskey` and `store`
   * @example
   * const relyingParty = { id: 'example.org', name: 'Example' };
   * await vault.addPasskey(key, { name: 'phone', relyingParty, user: { name, displayName: name } });
   */
  async addPasskey(key: Key, options: NewPasskey): Promise<void> {
    requireDeposited(await this.client.addPasskey(secretOf(key), options));
  }

  /**
   * Recovers the key with a passkey. It uses no guess.
   * @param options which authenticators to ask, and for which domain
   * @returns `opened` with the key; otherwise as `PasskeyClient.recoverByPasskey`
   * @throws as `PasskeyClient.recoverByPasskey`
   * @example
   * const got = await vault.recoverWithPasskey();
   */
  async recoverWithPasskey(options?: PasskeyOptions): Promise<WithKey<RecoveredByPasskey>> {
    return this.#withKey(await this.client.recoverByPasskey(options));
  }

  /**
   * Waits until the confirmation of a recovery with `confirmLater` is sent.
   * @returns false if too few nodes took it: the next `connect` sends it again
   * @throws nothing
   * @example
   * await vault.flush();
   */
  flush(): Promise<boolean> {
    return this.client.flush();
  }

  #withKey<T extends Recovered | RecoveredByPasskey>(got: T): WithKey<T> {
    const stale = Boolean(this.learned?.stale.length);
    return (got.kind === 'opened' ? { ...got, key: toHex(got.opened.secret), stale } : got) as WithKey<T>;
  }
}

/** A number would have lost its leading zeros. */
const textOf = (typed: string): string =>
  typeof typed === 'string' ? typed : fail('malformed', 'a passcode or a recovery code must be a string');

function secretOf(key: Key): Secret<Uint8Array> {
  const digits = typeof key === 'string' ? key.toLowerCase() : ArrayBuffer.isView(key) ? toHex(key) : '';
  if (isId(digits)) return new Secret(idToBytes(digits));
  return fail('malformed', 'a key has 64 hex digits or 32 bytes: make one with generateKey()');
}

/** The client first finishes a deposit that was interrupted. The note tells that one from this one. */
async function depositNoted(deposit: (note: string) => Promise<Deposited>): Promise<void> {
  const note = generateKey();
  const isOurs = async () => requireDeposited(await deposit(note)).note === note;
  if (!(await isOurs()) && !(await isOurs()))
    fail('stale-generation', 'another call stores a key at the same time');
}

function requireDeposited(done: Deposited): Extract<Deposited, { kind: 'deposited' }> {
  if (done.kind === 'deposited') return done;
  if (done.kind === 'superseded') return fail('stale-generation', 'another device stored a key meanwhile');
  if (done.kind !== 'waiting') return failWithCause(done, 'the key is not stored yet: try again');
  const { secondsLeft } = done;
  return fail('cooling-off', `the change is announced: call again in ${secondsLeft} s`, { secondsLeft });
}
