/**
 * Makes a self-signed TLS certificate. It needs no CA, because those who connect get it from the witness's offer.
 */
import 'reflect-metadata';
import { createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { NO_END_MS, readText, writeAtomically } from '#platform/system';
import { fail } from '#protocol/base';
import type { Config } from './config.ts';

const P256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Writes the certificate, unless it exists. @returns the certificate in PEM @throws `configuration` */
export async function ensureSelfSigned({ public: listener }: Config, { hostname }: URL): Promise<string> {
  const { tlsCertificateFile: file, tlsKeyFile } = listener;
  if (file === undefined || tlsKeyFile === undefined)
    return fail('configuration', '--self-signed needs public.tlsCertificateFile and public.tlsKeyFile');
  const key = createPrivateKey(readText(tlsKeyFile));
  const publicKey = createPublicKey(key);
  const host = hostname.replace(/^\[|\]$/g, '');
  if (!existsSync(file)) {
    const made = await x509.X509CertificateGenerator.createSelfSigned({
      name: [{ CN: [host] }],
      // The certificate never expires. It only carries the key, which a new offer replaces.
      notBefore: new Date(0),
      notAfter: new Date(NO_END_MS),
      signingAlgorithm: P256,
      keys: {
        privateKey: key.toCryptoKey(P256, false, ['sign']) as CryptoKey,
        publicKey: publicKey.toCryptoKey(P256, true, ['verify']) as CryptoKey,
      },
      extensions: [
        new x509.SubjectAlternativeNameExtension([{ type: isIP(host) ? 'ip' : 'dns', value: host }]),
      ],
    });
    writeAtomically(file, `${made.toString('pem')}\n`, { isPublic: true });
  }
  const found = new X509Certificate(readText(file));
  return found.verify(publicKey) && (isIP(host) ? found.checkIP(host) : found.checkHost(host))
    ? found.toString()
    : fail('configuration', `${file} is not self-signed for ${host}: remove it, or leave out --self-signed`);
}
