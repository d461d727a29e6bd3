/**
 * Enrols a host: checks the endorsement certificate of its TPM, and that this TPM holds the attestation key.
 * The second convinces only whoever made the challenge, so observers watch it in a ceremony.
 */
import { randomBytes, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { attestationKeyName, runTool } from '#node/appliance';
import { compress } from '#platform/openssl';
import { verifyQuote } from '#protocol/attestation';
import { concatBytes, fail, fromBase64url, toBase64url, toId } from '#protocol/base';
import { hash, verifyP256 } from '#protocol/formats';
import * as v from '#protocol/schema';
import { callAgent, fetchQuote } from './client.ts';

export const enrolment = v.object({
  /** DER, in base64url. */
  certificate: v.string(),
  attestationKey: v.string(),
  firmware: v.string(),
  /** The measurement of what ran. */
  image: v.string(),
});
export type Enrolment = v.Output<typeof enrolment>;

/**
 * @param given PEM: the endorsement certificate, for a TPM that does not hold it
 * @throws `not-signed` or `system` if the TPM fails the challenge; `unreachable`
 */
export async function enrol(url: string, given?: string): Promise<Enrolment> {
  const told = await callAgent(
    { url },
    '/v1/endorsement',
    v.object({ certificate: v.string(), attestationKey: v.string() }),
  );
  const [certificate, point] = [
    parseCertificate(given ?? fromBase64url(told.certificate)),
    fromBase64url(told.attestationKey),
  ];
  const key = compress(concatBytes(Uint8Array.of(4), point));
  const secret = randomBytes(32);
  const text = toBase64url(await makeCredential(certificate, attestationKeyName(point), secret));
  const answer = await callAgent({ url }, '/v1/challenge', v.object({ text: v.string() }), { text });
  if (answer.text !== toBase64url(secret))
    fail('not-signed', `the TPM at ${url} does not have both its endorsement key and this attestation key`);
  const { quote, nonce } = await fetchQuote(url);
  const { firmware, image } = verifyQuote(quote, key, nonce, verifyP256);
  return { certificate: toBase64url(certificate.raw), attestationKey: toBase64url(key), firmware, image };
}

/** @param makers PEM: roots, and the authorities between them and TPMs */
export function isEndorsed(certificate: string, makers: string): boolean {
  const named = (makers.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(
    (pem) => new X509Certificate(pem),
  );
  // No dates: a TPM outlives its certificate, and a transcript must verify for good.
  let current: X509Certificate | undefined = parseCertificate(fromBase64url(certificate));
  for (const _ of named) {
    const below: X509Certificate = current;
    current = named.find((one) => one.ca && below.checkIssued(one) && below.verify(one.publicKey));
    if (current === undefined) return false;
    if (current.verify(current.publicKey)) return true;
  }
  return false;
}

/** What the fleet entry says of an enrolled host. */
export function entryHost(url: string, { certificate, attestationKey, firmware }: Enrolment) {
  const { raw } = parseCertificate(fromBase64url(certificate));
  // The certificate names the TPM's model.
  return {
    url,
    attestationKey,
    endorsement: hash(raw),
    firmware: toId(firmware),
    simulated: raw.includes('swtpm'),
  };
}

function parseCertificate(certificate: string | Uint8Array): X509Certificate {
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

async function makeCredential(certificate: X509Certificate, name: Buffer, input: Buffer): Promise<Buffer> {
  const cwd = mkdtempSync(join(tmpdir(), 'holdfast-enrol-'));
  try {
    writeFileSync(join(cwd, 'ek.pem'), certificate.publicKey.export({ type: 'spki', format: 'pem' }));
    const args = `makecredential -T none -u ek.pem -G rsa -s - -n ${name.toString('hex')} -o credential`;
    await runTool('tpm2', args.split(' '), { cwd, input });
    return readFileSync(join(cwd, 'credential'));
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
