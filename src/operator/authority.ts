/**
 * A certificate authority for the nodes' TLS keys. Any other CA would work too, because trust in a node does
 * not depend on TLS: its identity key signs what it says (docs/spec/token.md).
 */
import { createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import type { JsonGeneralName, X509Certificate } from '@peculiar/x509';
import { loadX509 } from '#platform/system';

export interface Authority {
  /** The CA certificate, in PEM. */
  readonly certificate: string;
  /** The CA's private key, on P-256. */
  readonly key: KeyObject;
}

interface Validity {
  readonly notBefore: Date;
  readonly notAfter: Date;
}

const P256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const pem = (certificate: X509Certificate): string => `${certificate.toString('pem')}\n`;
const signing = (key: KeyObject) => key.toCryptoKey(P256, false, ['sign']) as CryptoKey;

export const makeAuthorityKey = (): KeyObject => generateKeyPairSync('ec', P256).privateKey;

export async function makeAuthority(
  name: string,
  validity: Validity,
  key = makeAuthorityKey(),
): Promise<Authority> {
  const x509 = loadX509();
  const publicKey = createPublicKey(key).toCryptoKey(P256, true, ['verify']) as CryptoKey;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...validity,
    signingAlgorithm: P256,
    name: [{ CN: [name] }],
    keys: { publicKey, privateKey: signing(key) },
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
  });
  return { certificate: pem(certificate), key };
}

/**
 * Issues a TLS certificate.
 * @param publicKey SubjectPublicKeyInfo
 * @param hosts names and IP addresses
 * @returns PEM
 */
export async function certify(
  { certificate, key }: Authority,
  { name, publicKey, hosts }: { name: string; publicKey: BufferSource; hosts: readonly string[] },
  validity: Validity,
): Promise<string> {
  const x509 = loadX509();
  const issuer = new x509.X509Certificate(certificate);
  const keyId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const made = await x509.X509CertificateGenerator.create({
    ...validity,
    signingAlgorithm: P256,
    subject: [{ CN: [name] }],
    issuer: issuer.subjectName,
    publicKey,
    signingKey: signing(key),
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
      new x509.SubjectAlternativeNameExtension(
        hosts.map((value): JsonGeneralName => ({ type: isIP(value) ? 'ip' : 'dns', value })),
      ),
      ...(keyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(keyId)]),
    ],
  });
  return pem(made);
}

/**
 * Extracts the public key from a certificate request.
 * @param request PKCS #10 in PEM
 * @returns its SubjectPublicKeyInfo
 */
export function keyOfRequest(request: string): BufferSource {
  const x509 = loadX509();
  return new x509.Pkcs10CertificateRequest(request).publicKey.rawData;
}
