/** Provides the calls of a `Vault` that try a recovery method. vault.ts adds the calls that need the key. */
import { fail, Secret, toHex } from '#protocol/base';
import { type Recovered, type RecoveredByPasskey, readRecoveryCode } from '#protocol/client';
import { RECOVERY_CODE } from '#protocol/registration';
import { type Account, type Key, secretOf, textOf } from './account.ts';
import type { RecoveredByContacts } from './changes/contacts.ts';
import { type Connection, changes } from './connection.ts';
import type { LearnedFleet } from './fleet-keys/learn.ts';
import { askPasskey, guessCode, guessPasscode, markIfReplaced, prepare, readStatus } from './guesses.ts';
import type { RecoverOptions } from './low-level/options.ts';
import type { PasskeyOptions } from './passkeys/passkey-client.ts';
import { checkPasscode } from './reminder.ts';
import type { CallOptions, VaultStatus, WithKey } from './results.ts';

export abstract class RecoveryCalls {
  readonly #connection: Connection;
  readonly #learned: LearnedFleet | undefined;

  /** @internal */
  constructor(connection: Connection, learned: LearnedFleet | undefined) {
    this.#connection = connection;
    this.#learned = learned;
  }

  /**
   * Asks whether a key is stored under a passcode, and how an interrupted change ended. It uses no guess.
   * @returns `nothing`, `locked`, or `stored` with the guesses that are left
   * @throws `record-lost` if the nodes have lost the key's record, and this device lacks it too
   * @example
   * const isNew = (await vault.status()).kind === 'nothing';
   */
  status(options: CallOptions = {}): Promise<VaultStatus> {
    return this.#connection.inTurn(options, readStatus);
  }

  /**
   * Prepares `recover` while the person types, so that it needs one request less.
   * @param options a signal, and a callback for the case that the passcode is from before a restore
   * @example
   * void vault.prepare();
   */
  prepare(options: CallOptions & Pick<RecoverOptions, 'onRestored'> = {}): Promise<void> {
    return this.#connection
      .call(['prepare'], options, (account) => prepare(account, options))
      .catch(() => undefined);
  }

  /**
   * Makes one guess at the passcode. Ten wrong ones in a row lock it for good.
   * @param passcode as the person typed it. Bytes in a `Secret` are tried exactly as they are.
   * @param options whether to return the key before the success is confirmed to the nodes
   * @returns `opened` with the key, `wrong` with the guesses that are left, or why no guess was made
   * @throws without a guess: `malformed` for input that cannot be a passcode; `superseded`, once, if a `store` that
   *   threw has changed the passcode
   * @example
   * const got = await vault.recover(typed);
   * if (got.kind === 'opened') await database.put('key', got.key);
   */
  async recover(
    passcode: string | Secret<Uint8Array>,
    options?: RecoverOptions & CallOptions,
  ): Promise<WithKey<Recovered>> {
    const guess = (account: Account) => guessPasscode(account, passcode, options ?? {});
    const typed = passcode instanceof Secret ? passcode.reveal() : textOf(passcode);
    return this.#withKey(await this.#connection.call(['recover', typed], options ?? {}, guess));
  }

  /**
   * Checks a passcode for a reminder. It uses no guess. If the fleet does not answer within five seconds, it checks
   * against the passcode that this device saw last.
   * @param passcode as the person typed it
   * @param key the key that the vault has
   * @returns whether it is the passcode
   * @throws `not-allowed` unless this key is stored under a passcode
   * @example
   * const remembers = await vault.checkPasscode(typed, key);
   */
  async checkPasscode(passcode: string, key: Key, options: CallOptions = {}): Promise<boolean> {
    return checkPasscode(this.#connection, textOf(passcode), secretOf(key), options);
  }

  /**
   * Recovers the key with the recovery code. It works also when the passcode is locked.
   * @param code as the person typed it
   * @returns as `recover`
   * @throws `malformed` if the code is mistyped; `superseded` as `recover`
   * @example
   * const got = await vault.recoverWithCode(typed);
   */
  async recoverWithCode(code: string, options: CallOptions = {}): Promise<WithKey<Recovered>> {
    const input = readRecoveryCode(textOf(code));
    const guess = async (account: Account) => markIfReplaced(account, await guessCode(account, input));
    return this.#withKey(await this.#connection.call([RECOVERY_CODE.kind, code], options, guess));
  }

  /**
   * Recovers the key with a passkey. It uses no guess.
   * @param options which authenticators to ask, and for which domain
   * @returns `opened` with the key; `nothing` if the account has no passkey; `another-value` if the authenticator
   *   answers otherwise than when it was added; `unfinished` if too few nodes answered
   * @throws `passkey-refused` if the person dismisses the prompt; `passkey-unsuitable`
   * @example
   * const got = await vault.recoverWithPasskey();
   */
  async recoverWithPasskey(options?: PasskeyOptions & CallOptions): Promise<WithKey<RecoveredByPasskey>> {
    const ask = async (account: Account) => markIfReplaced(account, await askPasskey(account, options));
    return this.#withKey(await this.#connection.call(['passkey', options?.relyingParty], options ?? {}, ask));
  }

  /**
   * Requests the key with the contacts' codes. Call it again after the waiting time to get the key, and then store
   * a new passcode.
   * @param codes codes, or links and messages that contain them
   * @returns `waiting`, `opened` with the key, or the reason for the failure
   * @throws `malformed` if a code is mistyped
   * @example
   * const got = await vault.recoverWithContacts([typed]);
   */
  async recoverWithContacts(
    codes: readonly string[],
    options: CallOptions = {},
  ): Promise<WithKey<RecoveredByContacts>> {
    if (!Array.isArray(codes)) fail('malformed', 'expected a list of codes');
    const clean = codes.map(textOf);
    const ask = async (account: Account) =>
      markIfReplaced(account, await (await changes()).recoverWithContacts(account, clean));
    return this.#withKey(await this.#connection.call(['contacts', clean], options, ask));
  }

  /**
   * Waits until the confirmation of a recovery with `confirmLater` is sent.
   * @returns false if too few nodes accepted it: the next `connect` sends it again
   * @example
   * await vault.flush();
   */
  flush(): Promise<boolean> {
    return this.#connection.flush();
  }

  #withKey<T extends Recovered | RecoveredByPasskey | RecoveredByContacts>(got: T): WithKey<T> {
    const stale = Boolean(this.#learned?.stale.length);
    return (got.kind === 'opened' ? { ...got, key: toHex(got.opened.secret), stale } : got) as WithKey<T>;
  }
}
