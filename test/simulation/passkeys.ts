/**
 * Authenticators in the simulation, and the invariants for what nodes answer them. An authenticator signs only for
 * its owner. What it signed can be overheard and repeated. It gives the value that a deal has in place of a
 * passcode.
 */
import { concatBytes, type Id, toHex, utf8 } from '../../src/protocol/base/bytes.ts';
import { type Assertion, type ChallengeContext, challengeOf } from '../../src/protocol/quorum/assertion.ts';
import type { Client, ClientMachine } from '../../src/protocol/quorum/client/effects.ts';
import {
  fetchNonces,
  type RecoveredByPasskey,
  recoverWithAssertion,
} from '../../src/protocol/quorum/client/passkey.ts';
import { fetchProvenStatus } from '../../src/protocol/quorum/client/status.ts';
import type { Effect, ResultOf } from '../../src/protocol/quorum/effects.ts';
import { encodeCredential } from '../../src/protocol/registration/passkey-credential.ts';
import type { Registration } from '../../src/protocol/registration/registration.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { InvariantBroken, type Trust } from './checks.ts';
import type { Keys, SigningKey } from './cryptography.ts';
import type { Life } from './life.ts';
import type { World } from './world.ts';

const NONCE_LIFETIME_MS = 600_000;

/** One question to a member with an assertion. */
interface Shown {
  readonly assertion: Assertion;
  readonly clientKey: Id;
  readonly element: Uint8Array;
}

export class Passkeys {
  readonly #world: World;
  readonly #keys: Keys;
  readonly #fleet: Id;
  readonly #trust: Trust;
  /** With which passkey its owner signed each challenge. */
  readonly #signed = new Map<string, string>();
  /** Which process gave each nonce, and when. */
  readonly #given = new Map<string, { readonly by: Life; readonly atMs: number }>();
  /** For which element each nonce was used. */
  readonly #used = new Map<string, Id>();

  constructor(world: World, keys: Keys, fleet: Id, trust: Trust) {
    this.#world = world;
    this.#keys = keys;
    this.#fleet = fleet;
    this.#trust = trust;
  }

  #keyOf(owner: string, value: string): SigningKey {
    return this.#keys.make(`passkey of ${owner} with ${value}`);
  }

  credentialOf(owner: string, value: string): Uint8Array {
    const { publicKey } = this.#keyOf(owner, value);
    const page = { relyingParty: 'vault.example', origins: ['https://vault.example'] };
    return encodeCredential({ id: utf8(value), algorithm: 'ES256', publicKey, ...page, name: value });
  }

  /** The owner touches the authenticator. */
  #sign(owner: string, value: string, context: ChallengeContext): Assertion {
    const challenge = challengeOf(context);
    this.#signed.set(toHex(challenge), toHex(this.credentialOf(owner, value)));
    const authenticatorData = utf8(value);
    const signature = this.#keyOf(owner, value).sign(concatBytes(authenticatorData, challenge));
    return {
      offered: context.offered,
      nonces: context.nonces,
      authenticatorData,
      clientData: challenge,
      signature,
    };
  }

  verify({ credential, assertion, challenge }: Effect & { kind: 'verify' }): ResultOf<'verify'> {
    const { authenticatorData, signature } = assertion;
    const isRight = this.#keys.verify(
      credential.publicKey,
      concatBytes(authenticatorData, challenge),
      signature,
    );
    return isRight ? { signCount: 0 } : { why: 'another key signed, or another challenge' };
  }

  /** Does what `recoverByPasskey` does (src/client/vault/passkeys/passkey-client.ts), with one passkey. */
  *open(client: Client, owner: string, clientKey: Id, value: string): ClientMachine<RecoveredByPasskey> {
    const { registration } = yield* fetchProvenStatus(client);
    if (registration === undefined || registration.core.tombstone) return { kind: 'nothing' };
    const nonces = yield* fetchNonces(client);
    const context = { fleet: this.#fleet, clientKey, offered: [registration.digest], nonces };
    return yield* recoverWithAssertion(client, registration, this.#sign(owner, value, context));
  }

  gave(by: Life, nonce: Uint8Array): void {
    this.#given.set(toHex(nonce), { by, atMs: this.#world.now });
  }

  /**
   * An honest member answers an assertion. The owner must have touched the authenticator for it, after this
   * process gave its nonce, and a touch opens for one element.
   */
  answered(
    node: Id,
    by: Life,
    active: number,
    { generation, core }: Registration,
    { assertion, clientKey, element }: Shown,
  ): void {
    if (this.#trust.compromised.has(node)) return;
    this.#world.eventLog.count('passkey answered');
    const broken = (what: string) => new InvariantBroken('passkey', what);
    if (active !== generation) throw broken(`generation ${generation} is answered, and ${active} is active`);
    const { offered, nonces } = assertion;
    const signedWith = this.#signed.get(
      toHex(challengeOf({ fleet: this.#fleet, clientKey, offered, nonces })),
    );
    if (signedWith !== toHex(core.credential))
      throw broken('an assertion is answered that the registered passkey did not sign');
    const nonce = toHex(nonces.find((one) => one.node === node)?.nonce ?? new Uint8Array());
    const given = this.#given.get(nonce);
    if (given?.by !== by)
      throw broken('an assertion is answered with a nonce that this process did not give');
    if (this.#world.now - given.atMs >= NONCE_LIFETIME_MS)
      throw broken('an assertion is answered long after its nonce was given');
    const used = this.#used.get(nonce) ?? hash(element);
    if (used !== hash(element)) throw broken('one touch is answered for two elements');
    this.#used.set(nonce, used);
  }
}
