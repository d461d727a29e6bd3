/** Derives the keys of a recovery method from the OPRF output, and the owner key from the backup key. */
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { harden } from '../../src/protocol/registration/hardening.ts';
import { DEFAULT_KDF, KDF_MAX, KDF_MIN, type KdfParameters } from '../../src/protocol/registration/kdf.ts';
import { ownerScalar } from '../../src/protocol/registration/owner-key.ts';
import { openSecret, sealSecret } from '../../src/protocol/registration/secretbox.ts';
import { publicKeyOf } from '../../src/protocol/registration/unlock.ts';
import { type Case, run, type Vectors } from './cases.ts';
import { BACKUP_KEY, bytesOf } from './samples.ts';

export async function keys(): Promise<Vectors> {
  const output = new Secret(bytesOf('oprf output'));
  const salt = bytesOf('salt', 16);
  const parameters: readonly (readonly [string, KdfParameters])[] = [
    ['the least that is taken', KDF_MIN],
    ['the default', DEFAULT_KDF],
    ['none, for a recovery code', { kind: 'none' }],
    ['less memory than is taken', { ...KDF_MIN, memoryKiB: KDF_MIN.memoryKiB - 1 }],
    ['more passes than are taken', { ...KDF_MAX, passes: KDF_MAX.passes + 1 }],
  ];
  const cases: Case[] = [];
  for (const [name, kdf] of parameters) {
    cases.push(
      await run(name, { output, salt, kdf, secret: BACKUP_KEY }, async () => {
        const made = await harden(output, salt, kdf, nativeArgon2id);
        const { encryptionKey, commitment, unlock } = made;
        return { encryptionKey, commitment, unlock, encryptedSecret: sealSecret(made, BACKUP_KEY) };
      }),
    );
  }
  const made = await harden(output, salt, KDF_MIN, nativeArgon2id);
  const other = await harden(new Secret(bytesOf('another output')), salt, KDF_MIN, nativeArgon2id);
  const box = sealSecret(made, BACKUP_KEY);
  const opening = (name: string, { encryptionKey, commitment }: typeof made, encryptedSecret: Uint8Array) =>
    run(name, { encryptionKey, commitment, encryptedSecret }, () => ({
      secret: openSecret({ encryptionKey, commitment }, encryptedSecret) ?? null,
    }));
  cases.push(
    await opening('the right keys open it', made, box),
    await opening('the commitment of other keys says that the passcode is wrong', other, box),
    await opening(
      'a commitment that fits over a ciphertext that does not open',
      made,
      box.map((byte, i) => (i === 40 ? byte ^ 1 : byte)),
    ),
    await run('the owner key', { backupKey: BACKUP_KEY }, () => {
      const scalar = ownerScalar(BACKUP_KEY);
      return { scalar, publicKey: publicKeyOf(scalar) };
    }),
  );
  return {
    about:
      'Argon2id, HKDF, the encrypted secret and the owner key ("Keys of a recovery method", "Owner key").',
    cases,
  };
}
