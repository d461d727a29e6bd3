/**
 * Passkeys as recovery methods (docs/spec/protocol.md, "Passkeys"). They have their own class, so that pages
 * without passkeys do not load this code.
 */

import { equalBytes, fail, idToBytes, utf8 } from '#protocol/base';
import {
  type Deposited,
  fetchNonces,
  ownerOf,
  type RecoveredByPasskey,
  recoverWithAssertion,
  refuseInput,
  type SlotVersion,
} from '#protocol/client';
import {
  ALL_METHODS,
  asSecret,
  clientKeyId,
  decodeCredential,
  type KeyOrSecret,
  NAME_BYTES_MAX,
  PASSCODE,
  PASSKEYS,
  PASSKEYS_MAX,
  type PasskeyCredential,
  type RecoveryMethodId,
  type Registration,
  TYPED_METHODS,
  UNLIMITED_GUESSES,
} from '#protocol/registration';
import { challengeOf } from '#protocol/votes';
import type { ClientKey } from '../login/client-key.ts';
import { loadOnDemand } from '../low-level/load-on-demand.ts';
import type { DepositOptions, VaultClientOptions } from '../low-level/options.ts';
import { type WithOwnerOrKey, withOwner } from '../low-level/owner-or-key.ts';
import { VaultClient } from '../low-level/vault-client.ts';
import { readAll } from '../transport/read-all.ts';
import type { CreatedPasskey } from './create-passkey.ts';
import { type Authenticators, browserAuthenticators, getAssertion, requireWholeValue } from './webauthn.ts';

/** A passkey that opens the account. */
export interface Passkey extends Pick<PasskeyCredential, 'name' | 'relyingParty' | 'origins'> {
  /** The recovery method. */
  readonly method: RecoveryMethodId;
  /** The credential's id. */
  readonly id: Uint8Array;
  readonly registration: Registration;
}

/** A recovery method that opens the account. */
export interface ActiveMethod {
  /** The recovery method. */
  readonly method: RecoveryMethodId;
  /** The recovery method's active registration. */
  readonly registration: Registration;
  /** Set only if the method is a passkey. */
  readonly passkey?: Passkey;
}

function passkeyOf(method: RecoveryMethodId, registration: Registration): Passkey {
  return { method, registration, ...decodeCredential(registration.core.credential) };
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
  readonly evenAsOnlyMethod?: boolean;
  /** @internal Set if the caller has already finished the saved passkey changes that may be continued. */
  readonly skipsUnfinished?: boolean;
  /** @internal From `createPasskey`, so that the person is not asked again. */
  readonly created?: CreatedPasskey;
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
 */
export class PasskeyClient extends VaultClient {
  readonly #clientKey: ClientKey;
  readonly #origins: readonly string[];

  /**
   * Makes a client. It does not contact the nodes yet.
   * @param options the fleet entry or learned fleet, the tenant, access token, client key and store of pending operations
   * @throws as the constructor of `VaultClient`
   */
  constructor(options: VaultClientOptions) {
    super(options);
    this.#clientKey = options.clientKey;
    this.#origins = options.passkeyOrigins ?? [];
  }

  /**
   * Lists the passkeys that open this account.
   * @returns the active passkeys; empty if there is none
   * @throws `no-quorum`
   */
  async passkeys(): Promise<readonly Passkey[]> {
    return (await this.#activeAmong(PASSKEYS)).flatMap(({ passkey }) => passkey ?? []);
  }

  /**
   * Lists all recovery methods that have an active registration. A locked passcode is among them.
   * @returns the passcode first, then the recovery code, then the passkeys
   * @throws `no-quorum`
   */
  activeMethods(): Promise<readonly ActiveMethod[]> {
    return this.#activeAmong(ALL_METHODS);
  }

  /**
   * Makes a passkey on an authenticator and deposits the backup key under it. The authenticator asks the
   * person twice, or three times if it gives no value when it makes the passkey. This method refuses a
   * passkey that would open nothing later: one whose values differ, or whose signature nodes would refuse.
   * @param key the backup key
   * @param options the name of the passkey, your domain, the person, and who approves the deposit
   * @returns as `deposit`
   * @throws `passkey-unsuitable` if the passkey or the browser cannot protect a key; `passkey-refused` if the
   *   person cancelled; `malformed` for an empty or too long name; `not-allowed` for a ninth passkey, for a
   *   name that another one has, for another key than the account's, and for one that would be the only
   *   recovery method; otherwise as `deposit`
   */
  async addPasskey(key: KeyOrSecret, options: WithOwnerOrKey<NewPasskey>): Promise<Deposited> {
    const { name, relyingParty, user, origins, evenAsOnlyMethod, authenticators, created, ...permission } =
      withOwner(options);
    this.requireRegistering();
    // Convert the key first, so that an invalid one fails before the user is asked for a passkey.
    const secret = asSecret(key);
    const approver = permission.owner ?? permission.authority?.opened.owner ?? ownerOf(secret);
    const others = await this.#otherMethods();
    if (!options.skipsUnfinished) for (const method of PASSKEYS) await this.finish(method);
    const existing = await this.passkeys();
    const methods = [...others, ...existing];
    // Check this early: the nodes would refuse it too, but only after the person was prompted.
    if (methods.length === 0)
      fail(
        'not-allowed',
        'a passkey cannot be the first recovery method: store the key under a passcode first',
      );
    if (!evenAsOnlyMethod && others.every(({ locked }) => locked))
      fail(
        'not-allowed',
        'this passkey would be the only recovery method: add a recovery code first. If you delete a passkey, you lose what it opens',
      );
    const own =
      methods.find(({ registration }) => equalBytes(registration.core.ownerKey, approver.publicKey)) ??
      fail('not-allowed', 'only the backup key of this account adds a passkey: recover it first');
    requireFreeName(name, existing);
    const { method, replaces } = await this.#unusedSlot();
    const { credential, value } = created ?? (await this.createPasskey(options, existing));
    const { withinLimits } = await loadOnDemand();
    // A passkey gets the passcode's waiting period, as a recovery code does.
    return withinLimits({ ...own.registration.core.policy, guesses: UNLIMITED_GUESSES }, (policy) =>
      this.deposit(method, secret, value, {
        ...permission,
        policy,
        kdf: { kind: 'none' },
        credential,
        replaces,
      }),
    );
  }

  /** @internal Makes a passkey on an authenticator that has none of the existing ones. It stores nothing. */
  async createPasskey(
    options: Omit<NewPasskey, 'owner'>,
    existing: readonly Passkey[],
  ): Promise<CreatedPasskey> {
    const { name, relyingParty, user, origins, authenticators } = options;
    requireFreeName(name, []);
    const { createPasskey } = await loadOnDemand();
    return createPasskey(authenticators ?? browserAuthenticators(), {
      rp: relyingParty,
      user: { id: Uint8Array.from(idToBytes(this.slot(PASSCODE))), ...user },
      name,
      origins: (own) => origins ?? [...new Set([own, ...this.#origins])],
      existing: existing.map(({ id }) => id),
    });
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
   */
  async recoverByPasskey({ authenticators, relyingParty }: PasskeyOptions = {}): Promise<RecoveredByPasskey> {
    const existing = await this.passkeys();
    const domain = relyingParty ?? existing[0]?.relyingParty;
    const offered = existing.filter((passkey) => passkey.relyingParty === domain);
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
    const { method, registration } =
      offered.find((passkey) => equalBytes(passkey.id, id)) ??
      fail('passkey-refused', 'this passkey does not belong to this account');
    const assertion = { offered: digests, nonces, ...signed };
    const got = await this.run(method, (client) => recoverWithAssertion(client, registration, assertion), {
      input: value,
    });
    // Check the length only after a failure: earlier releases added passkeys with a value of any length, and
    // these must still open.
    if (got.kind === 'another-value') requireWholeValue(value);
    return got;
  }

  async #activeAmong(methods: readonly RecoveryMethodId[]): Promise<readonly ActiveMethod[]> {
    const registrations = await readAll(methods, (method) => this.registration(method));
    return methods.flatMap((method, i) => {
      const registration = registrations[i];
      return registration === undefined ? [] : activeMethodOf(method, registration);
    });
  }

  async #otherMethods(): Promise<
    readonly { readonly registration: Registration; readonly locked: boolean }[]
  > {
    const others = await Promise.all(TYPED_METHODS.map((method) => this.status(method)));
    return others.flatMap(({ registration, locked }) =>
      registration?.core.tombstone === false ? { registration, locked } : [],
    );
  }

  async #unusedSlot(): Promise<{ readonly method: RecoveryMethodId; readonly replaces: SlotVersion }> {
    for (const method of PASSKEYS) {
      const { registration } = await this.status(method);
      if (registration?.core.tombstone !== false && !(await this.hasUnfinished(method)))
        return { method, replaces: registration?.digest ?? 'unused' };
    }
    return refuseInput('not-allowed', `an account has at most ${PASSKEYS_MAX} passkeys: remove one first`, {
      reason: 'too-many',
    });
  }
}

export function activeMethodOf(method: RecoveryMethodId, registration: Registration): ActiveMethod {
  return {
    method,
    registration,
    ...(method.kind === 'passkey' && { passkey: passkeyOf(method, registration) }),
  };
}

/**
 * Validates a passkey's name. Call it first, because a passkey that is refused later stays on the authenticator.
 */
export function requireFreeName(name: string, existing: readonly { readonly name?: string }[]): void {
  const length = utf8(name).length;
  if (length === 0 || length > NAME_BYTES_MAX)
    fail('malformed', `a passkey needs a name of at most ${NAME_BYTES_MAX} bytes`, { got: length });
  if (existing.some((passkey) => passkey.name === name))
    refuseInput('not-allowed', `another passkey is called "${name}": choose another name`, {
      reason: 'name-taken',
    });
}
