/** Passkeys: their encoding in a registration, and what their authenticator signs. */
import { toHex } from '../../src/protocol/base/bytes.ts';
import { challengeOf } from '../../src/protocol/quorum/assertion.ts';
import {
  decodeCredential,
  encodeCredential,
  type PasskeyCredential,
} from '../../src/protocol/registration/passkey-credential.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { run, type Vectors } from './cases.ts';
import { bytesOf, CLIENT_KEY, FLEET, IDENTITIES } from './samples.ts';

const CREDENTIAL: PasskeyCredential = {
  id: bytesOf('credential id'),
  algorithm: 'ES256',
  publicKey: bytesOf('public key', 91),
  relyingParty: 'vault.example',
  origins: ['https://vault.example', 'android:apk-key-hash:example'],
  name: 'blue key',
};

export async function passkeys(): Promise<Vectors> {
  const credentials: readonly (readonly [string, PasskeyCredential])[] = [
    ['a passkey in a registration', CREDENTIAL],
    ['a passkey without an origin', { ...CREDENTIAL, origins: [] }],
    ['a passkey without an id', { ...CREDENTIAL, id: new Uint8Array() }],
    ['a passkey with the longest id', { ...CREDENTIAL, id: new Uint8Array(1023).fill(7) }],
    ['a passkey with a longer id', { ...CREDENTIAL, id: new Uint8Array(1024).fill(7) }],
  ];
  const nonces = IDENTITIES.slice(0, 3).map(({ id }, i) => ({ node: id, nonce: bytesOf(`nonce ${i}`) }));
  const offered = [hash(bytesOf('one registration')), hash(bytesOf('another registration'))];
  const context = { fleet: FLEET.id, clientKey: CLIENT_KEY.id, offered, nonces };
  return {
    about: 'Passkeys ("Passkeys"; formats.md, "Passkeys").',
    cases: [
      ...(await Promise.all(
        credentials.map(([name, credential]) =>
          run(name, { credential }, () => {
            const encoded = encodeCredential(credential);
            decodeCredential(encoded);
            return { encoded };
          }),
        ),
      )),
      await run('the challenge of an assertion', context, () => ({ challenge: toHex(challengeOf(context)) })),
    ],
  };
}
