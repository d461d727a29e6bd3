/**
 *   node scripts/release/sign-trial.ts ARCHIVE
 *
 * Signs a release with a key that only this process ever has, for trial images. Writes ARCHIVE.note, and prints
 * the public key.
 */
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync, sign } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { MANIFEST_BYTES_MAX, MANIFEST_FILE } from '../../src/node/release/manifest.ts';
import { signManifest } from './sign.ts';

const archive = process.argv[2] ?? '';
const manifest = execFileSync('tar', ['-xOf', archive, MANIFEST_FILE], { maxBuffer: MANIFEST_BYTES_MAX });
const { publicKey, privateKey } = generateKeyPairSync('ed25519');
const { note, vkey } = await signManifest(manifest, 'trial', {
  publicKey: Uint8Array.fromBase64(publicKey.export({ format: 'jwk' }).x ?? '', { alphabet: 'base64url' }),
  sign: async (bytes) => sign(null, bytes, privateKey),
});
writeFileSync(`${archive}.note`, note);
process.stdout.write(`${vkey}\n`);
