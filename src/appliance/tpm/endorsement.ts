/**
 * Checks that a TPM is genuine, and holds an attestation key. Ceremonies use it, as does an agent to check its
 * spare.
 */
import { type KeyObject, X509Certificate } from 'node:crypto';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compress } from '#platform/openssl';
import { loadX509 } from '#platform/system';
import { concatBytes, fail, fromBase64url } from '#protocol/base';
import * as v from '#protocol/schema';
import { hash, tryVerify } from '#protocol/statements';
import { runTool } from '../run-tool.ts';
import type { TpmCertificates } from './certificates.ts';
import { attestationKeyName } from './objects.ts';

/** A host's `TpmCertificates`, and its attestation key as x || y in base64url. */
export const endorsementSchema = v.object({
  certificate: v.string(),
  intermediates: v.optional(v.text(1 << 15)),
  attestationKey: v.string(),
});
export type Endorsement = v.Output<typeof endorsementSchema>;

export const attestationKeyOf = ({ attestationKey }: Endorsement): Uint8Array =>
  compress(concatBytes(Uint8Array.of(4), fromBase64url(attestationKey)));

const certificatesIn = (pem: string): X509Certificate[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(
    (block) => new X509Certificate(block),
  );

/**
 * The header of a DER SEQUENCE with a two-byte length, with which every certificate of 256 bytes to 64 KiB begins.
 */
const DER_HEADER = { start: Buffer.of(0x30, 0x82), end: 4 };

/**
 * Splits concatenated DER certificates. Trailing padding is dropped; other trailing bytes become the last piece.
 */
export function certificatesInDer(bytes: Uint8Array): Buffer[] {
  const pieces: Buffer[] = [];
  let rest = Buffer.from(bytes);
  while (
    rest.length >= DER_HEADER.end &&
    rest.subarray(0, DER_HEADER.start.length).equals(DER_HEADER.start)
  ) {
    const length = DER_HEADER.end + rest.readUInt16BE(DER_HEADER.start.length);
    pieces.push(rest.subarray(0, length));
    rest = rest.subarray(length);
  }
  return pieces.length === 0 || rest.every((byte) => byte === rest[0]) ? pieces : [...pieces, rest];
}

/** @returns the SHA-256 of each root certificate in the PEM */
export const rootsOf = (vendors: string): string[] =>
  certificatesIn(vendors).flatMap((certificate) =>
    certificate.verify(certificate.publicKey) ? hash(certificate.raw) : [],
  );

/** OIDs from the TCG's EK Credential Profile: the extended key usage, and an attribute of the alternative name. */
const TCG_KP_EK_CERTIFICATE = '2.23.133.8.1';
const TCG_AT_TPM_MANUFACTURER = '2.23.133.2.1';
/** Google's newer certificates have neither OID above, and name the virtual machine in this extension instead. */
const GCE_INSTANCE_INFO = '1.3.6.1.4.1.11129.2.1.21';

/**
 * Tells whether a certificate is for a TPM's endorsement key. A vendor's root may also certify other keys, such as
 * a web server's. An operator who has such a private key could otherwise pose as a TPM.
 */
function isForEndorsementKey({ ca, keyUsage: extendedKeyUsage, raw }: X509Certificate): boolean {
  if (ca) return false;
  if (extendedKeyUsage !== undefined) return extendedKeyUsage.includes(TCG_KP_EK_CERTIFICATE);
  // The TCG's profile makes the extended key usage optional, so fall back on the key usage and the names.
  const x509 = loadX509();
  const parsed = new x509.X509Certificate(raw);
  const usages = parsed.getExtension(x509.KeyUsagesExtension)?.usages;
  const onlyDecrypts =
    usages === x509.KeyUsageFlags.keyEncipherment || usages === x509.KeyUsageFlags.keyAgreement;
  const names = parsed.getExtension(x509.SubjectAlternativeNameExtension)?.names.items ?? [];
  const namesTpm = names.some(
    ({ type, value }) => type === 'dn' && value.includes(`${TCG_AT_TPM_MANUFACTURER}=`),
  );
  return onlyDecrypts && (namesTpm || parsed.getExtension(GCE_INSTANCE_INFO) !== null);
}

interface PathOptions extends Pick<TpmCertificates, 'intermediates'> {
  /** The digests of the trusted roots. By default all roots in `vendors`, and never one that the TPM supplies. */
  readonly roots?: readonly string[];
}

/**
 * Checks an endorsement certificate's chain and purpose. @param vendors root and intermediate certificates, in PEM
 */
export function isEndorsed(certificate: string, vendors: string, options?: PathOptions): boolean {
  return (
    hasVendorRoot(certificate, vendors, options) &&
    isForEndorsementKey(parseCertificate(fromBase64url(certificate)))
  );
}

/**
 * Checks only the path to a vendor's root, and not the certificate's purpose. That is enough for a host that people
 * enrol, because release 0.4 let them certify its key themselves, in any form.
 */
export function hasVendorRoot(
  certificate: string,
  vendors: string,
  { intermediates = '', roots = rootsOf(vendors) }: PathOptions = {},
): boolean {
  const kept = certificatesInDer(fromBase64url(intermediates)).flatMap(
    (der) => tryVerify(() => parseCertificate(der)) ?? [],
  );
  const authorities = [...certificatesIn(vendors), ...kept].filter(({ ca }) => ca);
  // Validity dates are not checked: a TPM outlives its certificate, and a transcript must verify for good.
  const issuersOf = (below: X509Certificate): X509Certificate[] =>
    authorities.filter((authority) => below.checkIssued(authority) && below.verify(authority.publicKey));
  // Follow all paths, because vendors cross-sign. The loop also visits the issuers that it adds to the set.
  const above = new Set(issuersOf(parseCertificate(fromBase64url(certificate))));
  for (const authority of above) for (const issuer of issuersOf(authority)) above.add(issuer);
  return [...above].some(({ raw }) => roots.includes(hash(raw)));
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

function algorithmOf({ asymmetricKeyDetails: details }: KeyObject): 'rsa' | 'ecc' {
  if (details?.modulusLength === 2048) return 'rsa';
  if (details?.namedCurve === 'prime256v1') return 'ecc';
  return fail(
    'configuration',
    'the endorsement certificate must be for the RSA 2048 or the ECC P-256 key of the TPM',
  );
}

/**
 * Encrypts a secret for a TPM, which can decrypt it only if it has both the endorsement and the attestation key.
 */
export async function makeCredential(
  { certificate, attestationKey }: Endorsement,
  input: Uint8Array,
): Promise<Buffer> {
  const { publicKey } = parseCertificate(fromBase64url(certificate));
  const name = attestationKeyName(fromBase64url(attestationKey)).toHex();
  const algorithm = algorithmOf(publicKey);
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'holdfast-enrol-'));
  const cwd = temporary.path;
  writeFileSync(join(cwd, 'ek.pem'), publicKey.export({ type: 'spki', format: 'pem' }));
  const args = `makecredential -T none -u ek.pem -G ${algorithm} -s - -n ${name} -o credential`;
  await runTool('tpm2', args.split(' '), { cwd, input });
  return readFileSync(join(cwd, 'credential'));
}
