/**
 * Makes or opens a participant's signing key: a PEM file, or a key in a token that a small JSON file describes. Asks
 * for the passphrase or the PIN without echo.
 */

import { generateKeyPairSync } from 'node:crypto';
import { existsSync, realpathSync, writeFileSync } from 'node:fs';
import { openSigner } from '#hsm/token';
import { readText } from '#platform/system';
import { fail, parseJsonText, Secret, toBase64url } from '#protocol/base';
import * as v from '#protocol/schema';
import { type Signer, signerFromPem, toLowS } from '../../signer.ts';
import { LineReader } from './line-reader.ts';

const tokenFile = v.strictObject({
  module: v.string(),
  /** Label of the token. */
  label: v.string(),
  /** Label of the key in the token. */
  key: v.string(),
  kind: v.picklist(['p256-sign', 'ed25519']),
});

/** Writes a new signing key to a file that must not exist, and returns the public key. */
export function makeSigningKey(file: string): string {
  const pem = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
  writeFileSync(file, pem, { mode: 0o600, flag: 'wx', flush: true });
  return signerFromPem(pem).key;
}

export async function openKeyAtTerminal(file: string): Promise<Signer> {
  using reader = new LineReader();
  return await openSigningKey(file, reader);
}

/** Makes the key unless the file exists. @returns the public key */
export async function ensureSigningKey(file: string): Promise<string> {
  return existsSync(file) ? (await openKeyAtTerminal(file)).key : makeSigningKey(file);
}

/**
 * Checks that a key file belongs to its signer, unless that needs a passphrase or a PIN. @throws `configuration`
 */
export function requireKeyOf({ name, key }: { name: string; key: string }, file: string): void {
  const text = readText(file, { key: 'the signing key' });
  if (text.includes('BEGIN PRIVATE KEY') && signerFromPem(text).key !== key)
    fail('configuration', `${file}: the parameters name another key for ${name}`);
}

/**
 * Opens a signing key from a PEM file, or from the token that a JSON file names.
 * @throws `configuration` if the file cannot be read or is neither kind, or its module is not installed here
 */
export async function openSigningKey(file: string, reader: LineReader): Promise<Signer> {
  const text = readText(file, { key: 'the signing key' });
  if (text.trimStart().startsWith('{')) return signerInToken(text, file, reader);
  const passphrase = text.includes('ENCRYPTED')
    ? await reader.ask(`Passphrase of ${file}: `, true)
    : undefined;
  return signerFromPem(text, passphrase);
}

async function signerInToken(text: string, file: string, reader: LineReader): Promise<Signer> {
  const parsed = v.examine(tokenFile, parseJsonText(text, file));
  if (!parsed.success)
    return fail('configuration', `${file}: ${v.describeIssue(parsed.issues[0], 'the file')}`, { file });
  const { label, key, kind } = parsed.output;
  const module = requireInstalledModule(parsed.output.module);
  const pin = new Secret(await reader.ask(`PIN of the token ${label}: `, true));
  const signer = await openSigner({ module, label, pin }, { label: key, kind });
  const publicKey = toBase64url(signer.publicKey);
  await signer.close();
  return {
    key: publicKey,
    sign: async (bytes) => {
      const withPin = await openSigner({ module, label, pin }, { label: key, kind });
      await using cleanup = new AsyncDisposableStack();
      cleanup.defer(() => withPin.close());
      const signature = await withPin.sign(bytes);
      return kind === 'p256-sign' ? toLowS(signature) : signature;
    },
  };
}

/**
 * Lets people name only PKCS#11 modules that are installed on the machine. (Attack: the file that a custodian
 * brings to a ceremony, or to a node, names a program of theirs. That program would run with access to every
 * PIN.)
 * @param module the path from a custodian's or signer's file
 * @returns the real path
 * @throws `configuration`
 */
export function requireInstalledModule(module: string): string {
  let path: string;
  try {
    path = realpathSync(module);
  } catch (error) {
    return fail('configuration', 'the PKCS#11 module cannot be read', { module }, error);
  }
  if (/^\/(usr|opt)\//.test(path)) return path;
  return fail(
    'configuration',
    'only PKCS#11 modules that are installed on this machine are loaded, from /usr or /opt',
    { module },
  );
}
