/** A passkey as its owner registers it, and what it signs. Anybody with a login can choose both. */
import { createHash, createPrivateKey, createPublicKey, sign } from 'node:crypto';
import { verifyAssertion } from '../../../src/node/core/login/passkey-assertion.ts';
import { concatBytes, toBase64url, utf8 } from '../../../src/protocol/base/bytes.ts';
import {
  decodeCredential,
  encodeCredential,
  type PasskeyCredential,
} from '../../../src/protocol/registration/passkey-credential.ts';
import type { Parser } from '../parser.ts';

const sha256 = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest();
const ORIGIN = 'https://vault.example';
const CHALLENGE = new Uint8Array(32).fill(7);
/** A fixed Ed25519 key in PKCS#8, so that kept inputs stay valid. */
const key = createPrivateKey({
  key: Buffer.from(`302e020100300506032b657004220420${'07'.repeat(32)}`, 'hex'),
  format: 'der',
  type: 'pkcs8',
});
const passkey: PasskeyCredential = {
  id: Uint8Array.of(1),
  algorithm: 'EdDSA',
  publicKey: createPublicKey(key).export({ format: 'der', type: 'spki' }),
  relyingParty: 'vault.example',
  origins: [ORIGIN],
  name: 'blue',
};

const credential: Parser = {
  spelling: 'one',
  refuses: ['malformed', 'too-large'],
  seeds: () => [encodeCredential(passkey)],
  read: (bytes) => encodeCredential(decodeCredential(bytes)),
};

/**
 * u8 length | authenticator data | client data. The target signs them, so that no change stops at the
 * signature.
 */
const assertion: Parser = {
  spelling: 'one',
  refuses: [],
  seeds() {
    const clientData = utf8(
      JSON.stringify({
        type: 'webauthn.get',
        challenge: toBase64url(CHALLENGE),
        origin: ORIGIN,
        crossOrigin: false,
      }),
    );
    // Flags and counter; then the same with an extension in CBOR (WebAuthn, section 6.1).
    return ['0500000001', '8500000001a1636162634101'].map((rest) => {
      const data = concatBytes(sha256(utf8(passkey.relyingParty)), Buffer.from(rest, 'hex'));
      return concatBytes(Uint8Array.of(data.length), data, clientData);
    });
  },
  async read(bytes) {
    const end = 1 + (bytes[0] ?? 0);
    const [authenticatorData, clientData] = [bytes.slice(1, end), bytes.slice(end)];
    const signature = sign(null, concatBytes(authenticatorData, sha256(clientData)), key);
    const result = await verifyAssertion(
      passkey,
      { authenticatorData, clientData, signature, offered: [], nonces: [] },
      CHALLENGE,
    );
    return 'signCount' in result ? bytes : undefined;
  },
};

export const passkeys = { credential, assertion };
