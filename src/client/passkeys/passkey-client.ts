/**
 * Passkeys as ways into an account (docs/spec/protocol.md, "Passkeys"). They have their own class, so that pages
 * without passkeys do not load this code.
 */
import { equalBytes, fail, idToBytes, type Secret, utf8 } from '#protocol/base';
import {
  type Deposited,
  fetchNonces,
  ownerOf,
  type RecoveredByPasskey,
  recoverWithAssertion,
} from '#protocol/client';
import {
  ALL_WAYS,
  clientKeyId,
  decodeCredential,
  NAME_BYTES_MAX,
  PASSCODE,
  PASSKEYS,
  PASSKEYS_MAX,
  type PasskeyCredential,
  type Registration,
  SINGLE_WAYS,
  UNLIMITED_GUESSES,
  type WayIn,
} from '#protocol/registration';
import { challengeOf } from '#protocol/votes';
import type { ClientKey } from '../login/client-key.ts';
import { type ClientOptions, DEFAULT_POLICY, type DepositOptions } from '../low-level/options.ts';
import { VaultClient } from '../low-level/vault-client.ts';
import {
  type Authenticators,
  browserAuthenticators,
  forgetPasskey,
  getAssertion,
  requireWholeValue,
} from './webauthn.ts';

/** A passkey that opens the account. */
export interface Passkey extends Pick<PasskeyCredential, 'name' | 'relyingParty' | 'origins'> {
  /** The recovery method that it is. Events name it too. */
  readonly way: WayIn;
  /** The credential's id. */
  readonly id: Uint8Array;
  readonly registration: Registration;
}

/** A recovery method that opens the account. */
export interface ActiveWay {
  /** `PASSCODE`, `RECOVERY_CODE`, or that of a passkey. */
  readonly way: WayIn;
  /** Its registration in force. */
  readonly registration: Registration;
  /** Only if it is a passkey. */
  readonly passkey?: Passkey;
}

function passkeyOf(way: WayIn, registration: Registration): Passkey {
  return { way, registration, ...decodeCredential(registration.core.credential) };
}

/** A passkey to add. */
export interface NewPasskey extends Pick<DepositOptions, 'authority' | 'owner'> {
  /**
   * The person's name for it, such as "blue YubiKey": at most 64 bytes, and no other passkey's. Nodes can
   * read it.
   */
  readonly name: string;
  /** The domain of your page, and a name that browsers show. */
  readonly relyingParty: { readonly id: string; readonly name: string };
  /** The account's name and the person's name, which browsers show. */
  readonly user: { readonly name: string; readonly displayName: string };
  /**
   * Origins of the pages that may use it, such as `https://vault.example.org`. Default: the origin of this
   * page or app, and `passkeyOrigins`.
   */
  readonly origins?: readonly string[];
  /**
   * Adds the passkey even if no passcode or recovery code opens the account. If the person deletes the
   * passkey, the backups are lost. The account must have a locked passcode or another passkey: nodes take no
   * passkey as the first recovery method.
   */
  readonly evenAsOnlyWayIn?: boolean;
  /** By default `navigator.credentials`. */
  readonly authenticators?: Authenticators;
}

/** How to ask for a passkey. */
export interface PasskeyOptions {
  /** By default `navigator.credentials`. */
  readonly authenticators?: Authenticators;
  /** The domain whose passkeys to ask for. Default: the domain of the first passkey. */
  readonly relyingParty?: string;
}

/**
 * A `VaultClient` that also works with passkeys.
 * @example
 * const client = new PasskeyClient({ entry: parseEntry(line), tenant, pass, clientKey, memos });
 * const recovered = await client.recoverByPasskey();
 */
export class PasskeyClient extends VaultClient {
  readonly #clientKey: ClientKey;
  readonly #origins: readonly string[];

  /**
   * Makes a client. It does not contact the nodes yet.
   * @param options the fleet entry or learned fleet, the tenant, access token, client key and memo store
   * @throws as the constructor of `VaultClient`
   */
  constructor(options: ClientOptions) {
    super(options);
    this.#clientKey = options.clientKey;
    this.#origins = options.passkeyOrigins ?? [];
  }

  /**
   * Lists the passkeys that open this account.
   * @returns the passkeys in force; empty if there is none
   * @throws `no-quorum`
   * @example
   * const names = (await client.passkeys()).map(({ name }) => name);
   */
  async passkeys(): Promise<readonly Passkey[]> {
    return (await this.#activeAmong(PASSKEYS)).flatMap(({ passkey }) => passkey ?? []);
  }

  /**
   * Lists all recovery methods that have a registration in force. A locked passcode is among them.
   * @returns the passcode first, then the recovery code, then the passkeys
   * @throws `no-quorum`
   * @example
   * const kinds = (await client.activeWays()).map(({ way }) => way.kind);
   */
  activeWays(): Promise<readonly ActiveWay[]> {
    return this.#activeAmong(ALL_WAYS);
  }

  /**
   * Makes a passkey on an authenticator and deposits the backup key under it. The authenticator asks the
   * person twice, or three times if it gives no value when it makes the passkey. This method refuses a
   * passkey that would open nothing later: one whose values differ, or whose signature nodes would refuse.
   * @param key the backup key, 32 bytes
   * @param options the name of the passkey, your domain, the person, and who approves the deposit
   * @returns as `deposit`
   * @throws `passkey-unsuitable` if the passkey or the browser cannot protect a key; `passkey-refused` if the
   *   person cancelled; `malformed` for an empty or too long name; `not-allowed` for a ninth passkey, for a
   *   name that another one has, for another key than the account's, and for one that would be the only
   *   recovery method; otherwise as `deposit`
   * @example
   * const relyingParty = { id: 'example.org', name: 'Example' };
   * const user = { name: 'alice', displayName: 'Alice' };
   * await client.addPasskey(new Secret(key), { name: 'blue YubiKey', relyingParty, user });
   */
  async addPasskey(key: Secret<Uint8Array>, options: NewPasskey): Promise<Deposited> {
    const { name, relyingParty, user, origins, evenAsOnlyWayIn, authenticators, ...permission } = options;
    this.requireRegistering();
    const approver = permission.owner ?? permission.authority?.opened.owner ?? ownerOf(key);
    const others = await this.#otherWays();
    for (const way of PASSKEYS) await this.finish(way);
    const known = await this.passkeys();
    const ways = [...others, ...known];
    // Nodes would say the same, but only after the person was asked.
    if (ways.length === 0)
      fail(
        'not-allowed',
        'a passkey cannot be the first recovery method: store the key under a passcode first',
      );
    if (!evenAsOnlyWayIn && others.every(({ locked }) => locked))
      fail(
        'not-allowed',
        'this passkey would be the only recovery method: add a recovery code first. If you delete a passkey, you lose what it opens',
      );
    if (!ways.some(({ registration }) => equalBytes(registration.core.ownerKey, approver.publicKey)))
      fail('not-allowed', 'only the backup key of this account adds a passkey: recover it first');
    requireFreeName(name, known);
    const way = await this.#freeWay(known);
    const { createPasskey } = await import('../low-level/on-demand.ts');
    const { credential, value } = await createPasskey(authenticators ?? browserAuthenticators(), {
      rp: relyingParty,
      user: { id: Uint8Array.from(idToBytes(this.slot(PASSCODE))), ...user },
      name,
      origins: (own) => origins ?? [...new Set([own, ...this.#origins])],
      known: known.map(({ id }) => id),
    });
    const policy = { ...DEFAULT_POLICY, guesses: UNLIMITED_GUESSES };
    return this.deposit(way, key, value, { ...permission, policy, kdf: { kind: 'none' }, credential });
  }

  /**
   * Recovers the backup key with one of the account's passkeys, which the person chooses. This uses up no
   * guess.
   * @param options which authenticators to ask, and for which domain
   * @returns `opened` with the secret; `nothing` if the account has no passkey for the domain;
   *   `another-value` if the passkey gave another value than when it was added; `unfinished` if too few nodes
   *   answered
   * @throws `passkey-refused` if the person cancelled, or no node accepts the passkey; `passkey-unsuitable`
   *   if the browser gives no value; `no-quorum`
   * @example
   * const got = await client.recoverByPasskey();
   * if (got.kind === 'opened') decrypt(backup, got.opened.secret);
   */
  async recoverByPasskey({ authenticators, relyingParty }: PasskeyOptions = {}): Promise<RecoveredByPasskey> {
    const known = await this.passkeys();
    const domain = relyingParty ?? known[0]?.relyingParty;
    const offered = known.filter((passkey) => passkey.relyingParty === domain);
    if (domain === undefined || offered.length === 0) return { kind: 'nothing' };
    const nonces = await this.run(PASSCODE, fetchNonces);
    const digests = offered.map(({ registration }) => registration.digest);
    const challenge = challengeOf({
      fleet: this.fleet,
      clientKey: clientKeyId(this.#clientKey.publicKey),
      offered: digests,
      nonces,
    });
    const ids = offered.map(({ id }) => id);
    const { id, value, ...signed } = await getAssertion(
      authenticators ?? browserAuthenticators(),
      domain,
      ids,
      challenge,
    );
    const { way, registration } =
      offered.find((passkey) => equalBytes(passkey.id, id)) ??
      fail('passkey-refused', 'this passkey does not belong to this account');
    const assertion = { offered: digests, nonces, ...signed };
    const got = await this.run(way, (client) => recoverWithAssertion(client, registration, assertion), {
      input: value,
    });
    // Not before: earlier releases added passkeys with a value of any length, and these must still open.
    if (got.kind === 'another-value') requireWholeValue(value);
    return got;
  }

  /**
   * Removes a passkey at once. Some browsers remove it from the authenticator too.
   * @param passkey one of those that `passkeys` lists
   * @param key the backup key. Without it, use `remove`, which takes the waiting time
   * @returns as `deposit`
   * @throws `no-quorum`; a plain `Error` unless the key has 32 bytes
   * @example
   * const lost = (await client.passkeys()).find(({ name }) => name === 'blue YubiKey');
   * if (lost !== undefined) await client.removePasskey(lost, new Secret(key));
   */
  async removePasskey({ way, relyingParty, id }: Passkey, key: Secret<Uint8Array>): Promise<Deposited> {
    const done = await this.remove(way, { owner: ownerOf(key) });
    if (done.kind === 'deposited') await forgetPasskey(relyingParty, id);
    return done;
  }

  async #activeAmong(ways: readonly WayIn[]): Promise<readonly ActiveWay[]> {
    const registrations = await Promise.all(ways.map((way) => this.registration(way)));
    return ways.flatMap((way, i) => {
      const registration = registrations[i];
      return registration === undefined ? [] : activeWayOf(way, registration);
    });
  }

  async #otherWays(): Promise<readonly { readonly registration: Registration; readonly locked: boolean }[]> {
    const others = await Promise.all(SINGLE_WAYS.map((way) => this.status(way)));
    return others.flatMap(({ registration, locked }) =>
      registration?.core.tombstone === false ? { registration, locked } : [],
    );
  }

  async #freeWay(known: readonly Passkey[]): Promise<WayIn> {
    for (const way of PASSKEYS) {
      if (!known.some((passkey) => passkey.way === way) && !(await this.hasUnfinished(way))) return way;
    }
    return fail('not-allowed', `an account has at most ${PASSKEYS_MAX} passkeys: remove one first`);
  }
}

export function activeWayOf(way: WayIn, registration: Registration): ActiveWay {
  return { way, registration, ...(way.kind === 'passkey' && { passkey: passkeyOf(way, registration) }) };
}

/** Checks before the authenticator is used: a passkey that is refused later would stay on it. */
function requireFreeName(name: string, known: readonly Passkey[]): void {
  const length = utf8(name).length;
  if (length === 0 || length > NAME_BYTES_MAX)
    fail('malformed', `a passkey needs a name of at most ${NAME_BYTES_MAX} bytes`, { got: length });
  if (known.some((passkey) => passkey.name === name))
    fail('not-allowed', `another passkey is called "${name}": choose another name`);
}
