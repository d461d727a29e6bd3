/**
 * Simulates an authenticator and its page. It returns what `navigator.credentials` would, correct or forged
 * as a test wants.
 */
import { createHash, createHmac, generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto';
import type { Authenticators } from '../../src/client/vault/passkeys/webauthn.ts';
import { toBase64url, toHex } from '../../src/protocol/base/bytes.ts';
import type { PasskeyCredential } from '../../src/protocol/registration/passkey-credential.ts';

const sha256 = (bytes: Uint8Array | string) => createHash('sha256').update(bytes).digest();

const KEYS = {
  ES256: { alg: -7, make: () => generateKeyPairSync('ec', { namedCurve: 'P-256' }), hash: 'sha256' },
  EdDSA: { alg: -8, make: () => generateKeyPairSync('ed25519'), hash: undefined },
  RS256: { alg: -257, make: () => generateKeyPairSync('rsa', { modulusLength: 2048 }), hash: 'sha256' },
} as const;

interface Held {
  readonly id: Buffer;
  readonly pair: { readonly publicKey: KeyObject; readonly privateKey: KeyObject };
  /** The secret of the extension `prf`. */
  readonly secret: Buffer;
}

/** The fields of an assertion to forge. By default all are correct. */
export interface Forged {
  readonly type?: string;
  readonly origin?: string;
  readonly relyingParty?: string;
  readonly challenge?: Uint8Array;
  readonly crossOrigin?: boolean;
  /** The authenticator's flags: user presence is 1, and user verification is 4. */
  readonly flags?: number;
  readonly key?: KeyObject;
}

export class SoftwareAuthenticator implements Authenticators {
  readonly #origin: string;
  readonly algorithm: PasskeyCredential['algorithm'];
  readonly #held = new Map<string, Held>();
  forged: Forged = {};
  /** The signature counter of the next assertion; 0 for an authenticator that does not count. */
  signCount = 0;
  /**
   * How the extension `prf` behaves. `lies`: another value each time. `silent`: it says nothing of it when a
   * passkey is made, and gives none. `windows-hello`: it reports the extension, with a value, only if the
   * creation asks for one. `text`: the value is base64url.
   */
  prf: 'works' | 'none' | 'silent' | 'lies' | 'windows-hello' | 'text' = 'works';
  /** How often the person was asked. */
  asked = 0;
  idBytes = 32;

  constructor(origin = 'https://vault.example', algorithm: PasskeyCredential['algorithm'] = 'ES256') {
    this.#origin = origin;
    this.algorithm = algorithm;
  }

  /** Returns another authenticator with the same passkeys, as after copying or syncing. */
  copy(): SoftwareAuthenticator {
    const copy = new SoftwareAuthenticator(this.#origin, this.algorithm);
    for (const [id, held] of this.#held) copy.#held.set(id, held);
    return copy;
  }

  async create({ publicKey }: Parameters<Authenticators['create']>[0]): Promise<Credential> {
    this.asked += 1;
    if (publicKey.excludeCredentials?.some(({ id }) => this.#find(id)))
      throw new DOMException('it is here', 'InvalidStateError');
    const held = {
      id: randomBytes(this.idBytes),
      pair: KEYS[this.algorithm].make(),
      secret: randomBytes(32),
    };
    this.#held.set(toHex(held.id), held);
    const { prf } = this.prf === 'windows-hello' ? this.#value(held, publicKey) : {};
    const enabled = this.prf === 'windows-hello' ? prf !== undefined : this.prf !== 'none';
    return credentialOf(held, this.prf === 'silent' ? {} : { prf: { enabled, ...prf } }, {
      clientDataJSON: this.#clientData('webauthn.create', publicKey.challenge),
      getAuthenticatorData: () => this.#data(publicKey.rp.id ?? ''),
      getPublicKey: () => held.pair.publicKey.export({ format: 'der', type: 'spki' }),
      getPublicKeyAlgorithm: () => KEYS[this.algorithm].alg,
    });
  }

  async get({ publicKey }: Parameters<Authenticators['get']>[0]): Promise<Credential> {
    this.asked += 1;
    const held = publicKey.allowCredentials?.map(({ id }) => this.#find(id)).find((one) => one !== undefined);
    if (held === undefined) throw new DOMException('no passkey', 'NotAllowedError');
    const clientDataJSON = this.#clientData(this.forged.type ?? 'webauthn.get', publicKey.challenge);
    const authenticatorData = this.#data(publicKey.rpId ?? '');
    const { hash } = KEYS[this.algorithm];
    const signature = sign(
      hash,
      Buffer.concat([authenticatorData, sha256(clientDataJSON)]),
      this.forged.key ?? held.pair.privateKey,
    );
    return credentialOf(held, this.#value(held, publicKey), { clientDataJSON, authenticatorData, signature });
  }

  #value(
    { secret }: Held,
    { extensions }: Pick<PublicKeyCredentialRequestOptions, 'extensions'>,
  ): { prf?: object } {
    const input = extensions?.prf?.eval?.first;
    if (input === undefined || this.prf === 'none' || this.prf === 'silent') return {};
    const value = createHmac('sha256', secret)
      .update(new Uint8Array(input as ArrayBuffer))
      .digest();
    if (this.prf === 'text') return { prf: { results: { first: toBase64url(value) } } };
    return { prf: { results: { first: this.prf === 'lies' ? randomBytes(32) : value } } };
  }

  #find(id: BufferSource): Held | undefined {
    return this.#held.get(toHex(new Uint8Array(id as ArrayBuffer)));
  }

  #clientData(type: string, challenge: BufferSource): Buffer {
    const { forged } = this;
    const shown = forged.challenge ?? new Uint8Array(challenge as ArrayBuffer);
    const { origin = this.#origin, crossOrigin = false } = forged;
    return Buffer.from(JSON.stringify({ type, challenge: toBase64url(shown), origin, crossOrigin }));
  }

  #data(relyingParty: string): Buffer {
    const counter = Buffer.alloc(4);
    counter.writeUInt32BE(this.signCount);
    return Buffer.concat([
      sha256(this.forged.relyingParty ?? relyingParty),
      Uint8Array.of(this.forged.flags ?? 5),
      counter,
    ]);
  }
}

function credentialOf({ id }: Held, extensions: object, response: object): Credential {
  const toJSON = () => {
    throw new Error('the value of a passkey is spelled as JSON');
  };
  return {
    id: toBase64url(id),
    rawId: id,
    type: 'public-key',
    response,
    getClientExtensionResults: () => extensions,
    toJSON,
  } as Credential;
}
