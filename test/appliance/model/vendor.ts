/** A TPM vendor's certificates, after the TCG's EK Credential Profile. */
import 'reflect-metadata';
import * as x509 from '@peculiar/x509';

const ECDSA = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
export const FOR_ENDORSEMENT = [new x509.ExtendedKeyUsageExtension(['2.23.133.8.1'])];

export async function vendor(name: string) {
  const keys = await crypto.subtle.generateKey(ECDSA, false, ['sign', 'verify']);
  const root = await x509.X509CertificateGenerator.createSelfSigned({
    name: `CN=${name}`,
    keys,
    signingAlgorithm: ECDSA,
    extensions: [new x509.BasicConstraintsExtension(true)],
  });
  /** @returns DER in base64url */
  const issue = async (extensions: x509.Extension[] = FOR_ENDORSEMENT) => {
    const { publicKey } = await crypto.subtle.generateKey(ECDSA, false, ['sign', 'verify']);
    const fields = { subject: 'CN=TPM', issuer: root.subject, publicKey, extensions };
    const leaf = await x509.X509CertificateGenerator.create({
      ...fields,
      signingKey: keys.privateKey,
      signingAlgorithm: ECDSA,
    });
    return leaf.toString('base64url');
  };
  return { pem: root.toString('pem'), issue };
}
