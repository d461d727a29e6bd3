/** Checks that a TPM is genuine, and holds an attestation key. Ceremonies do that, and an agent for its spare. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compress } from '#platform/openssl';
import { concatBytes, fail, fromBase64url } from '#protocol/base';
import { hash } from '#protocol/formats';
import * as v from '#protocol/schema';
import { runTool } from './tool.ts';
import { attestationKeyName } from './tpm.ts';

/** In base64url: DER, and x || y. */
export const endorsementSchema = v.object({ certificate: v.string(), attestationKey: v.string() });
export type Endorsement = v.Output<typeof endorsementSchema>;

export const attestationKeyOf = ({ attestationKey }: Endorsement): Uint8Array =>
  compress(concatBytes(Uint8Array.of(4), fromBase64url(attestationKey)));

const certificatesIn = (pem: string): X509Certificate[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(
    (one) => new X509Certificate(one),
  );

/** @returns the SHA-256 of each root certificate in the PEM */
export const rootsOf = (makers: string): string[] =>
  certificatesIn(makers).flatMap((one) => (one.verify(one.publicKey) ? hash(one.raw) : []));

/** @param makers PEM: roots, and the authorities between them and TPMs */
export function isEndorsed(certificate: string, makers: string, roots = rootsOf(makers)): boolean {
  const named = certificatesIn(makers);
  // No dates: a TPM outlives its certificate, and a transcript must verify for good.
  let current: X509Certificate | undefined = parseCertificate(fromBase64url(certificate));
  for (const _ of named) {
    const below: X509Certificate = current;
    current = named.find((one) => one.ca && below.checkIssued(one) && below.verify(one.publicKey));
    if (current === undefined) return false;
    if (roots.includes(hash(current.raw))) return true;
  }
  return false;
}

export function parseCertificate(certificate: string | Uint8Array): X509Certificate {
  try {
    return new X509Certificate(certificate);
  } catch (error) {
    return fail(
      'malformed',
      'the TPM has no readable endorsement certificate: name one in "endorsement"',
      {},
      error,
    );
  }
}

/** Encrypts a secret, which only a TPM with both keys can decrypt. */
export async function makeCredential(
  { certificate, attestationKey }: Endorsement,
  input: Uint8Array,
): Promise<Buffer> {
  const cwd = mkdtempSync(join(tmpdir(), 'holdfast-enrol-'));
  const { publicKey } = parseCertificate(fromBase64url(certificate));
  const name = attestationKeyName(fromBase64url(attestationKey)).toString('hex');
  try {
    writeFileSync(join(cwd, 'ek.pem'), publicKey.export({ type: 'spki', format: 'pem' }));
    const args = `makecredential -T none -u ek.pem -G rsa -s - -n ${name} -o credential`;
    await runTool('tpm2', args.split(' '), { cwd, input });
    return readFileSync(join(cwd, 'credential'));
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
