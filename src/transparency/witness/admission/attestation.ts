/**
 * Verifies a vendor's attestation of a sealing key, for vendors who use X.509. The attestation is a chain of
 * certificates, in PEM or PKCS#7, from a root of the vendor to one for the sealing key, such as the "public key
 * confirmation" of Thales Luna. policy.ts calls it with the roots that the witness published. UNTRIED: it was
 * tested only with chains that we made, never with those of an HSM.
 * It does not prove that the private key cannot leave the HSM. Vendors state that in their own extensions, or issue
 * such certificates only for such keys. It also does not prove that an HSM was not reported stolen, because vendors
 * publish no revocations. Other formats are not verified (Entrust nShield's bundles are not X.509).
 */
import 'reflect-metadata';
import { X509Certificate } from 'node:crypto';
import { X509Certificates } from '@peculiar/x509';
import { equalBytes, fail } from '#protocol/base';
import { decodePoint, encodeUncompressed } from '#protocol/curve';

/** The roots of vendors, by the format that entries name. */
export type AttestationRoots = ReadonlyMap<string, readonly X509Certificate[]>;

const CERTIFICATES_MAX = 16;
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** @throws `malformed` if the file has no certificate, or too many */
export function readCertificates(file: Uint8Array): readonly X509Certificate[] {
  const all = certificatesIn(file);
  if (all.length === 0 || all.length > CERTIFICATES_MAX)
    fail('malformed', `expected 1 to ${CERTIFICATES_MAX} certificates, as PEM or PKCS#7`, {
      got: all.length,
    });
  return all;
}

function certificatesIn(file: Uint8Array): readonly X509Certificate[] {
  try {
    const pem = Buffer.from(file).toString('latin1').match(PEM);
    const ders =
      pem ?? [...new X509Certificates(Uint8Array.from(file))].map(({ rawData }) => Buffer.from(rawData));
    return ders.map((der) => new X509Certificate(der));
  } catch {
    return [];
  }
}

/**
 * @param sealingKey 33 bytes, P-256
 * @returns the reason why the file does not attest this key; undefined if it does
 */
export function whyNotAttested(
  file: Uint8Array,
  sealingKey: Uint8Array,
  roots: readonly X509Certificate[],
  nowMs: number,
): string | undefined {
  const all = readCertificates(file);
  const leaf = all.find((certificate) => certifiesKey(certificate, sealingKey));
  if (leaf === undefined) return 'no certificate in it is for this key';
  return leadsToRoot(leaf, all, roots, nowMs)
    ? undefined
    : 'its certificates do not lead from a root of the vendor to this key';
}

/**
 * Verifies the chain by RFC 5280, section 6.1, as far as vendors' chains need it: names, signatures, times,
 * and that every issuer is an authority. (Attack: a key that a genuine HSM attested signs a certificate for a
 * software key.)
 */
function leadsToRoot(
  leaf: X509Certificate,
  all: readonly X509Certificate[],
  roots: readonly X509Certificate[],
  nowMs: number,
): boolean {
  const seen = new Set<X509Certificate>();
  for (let at: X509Certificate | undefined = leaf; at !== undefined && !seen.has(at);) {
    const below: X509Certificate = at;
    seen.add(below);
    if (!isValidAt(below, nowMs)) return false;
    const issues = (issuer: X509Certificate): boolean =>
      issuer.ca && below.checkIssued(issuer) && below.verify(issuer.publicKey);
    if (roots.some((root) => isValidAt(root, nowMs) && issues(root))) return true;
    at = all.find((issuer) => issuer !== below && issues(issuer));
  }
  return false;
}

function isValidAt({ validFromDate, validToDate }: X509Certificate, nowMs: number): boolean {
  return validFromDate.getTime() <= nowMs && nowMs <= validToDate.getTime();
}

function certifiesKey({ publicKey }: X509Certificate, sealingKey: Uint8Array): boolean {
  if (publicKey.asymmetricKeyDetails?.namedCurve !== 'prime256v1') return false;
  const { x = '', y = '' } = publicKey.export({ format: 'jwk' });
  const point = Buffer.concat([Uint8Array.of(4), Buffer.from(x, 'base64url'), Buffer.from(y, 'base64url')]);
  return equalBytes(point, encodeUncompressed(decodePoint(sealingKey)));
}
