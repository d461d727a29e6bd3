/** Requests for TLS certificates (PKCS #10, RFC 2986) that a key in a token signs. */
import type { JsonGeneralName } from '@peculiar/x509';
import { loadX509, spkiOf } from '#platform/system';
import { toBase64url } from '#protocol/base';
import { decodeUncompressed, encodePoint } from '#protocol/curve';

const ECDSA_SHA256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/**
 * @param tlsKey 33 bytes
 * @param url the node's address
 * @param sign signs with the TLS key: 64 bytes, r || s
 * @returns PEM
 */
export async function requestCertificate(
  tlsKey: Uint8Array,
  url: string,
  sign: (bytes: Uint8Array) => Promise<Uint8Array>,
): Promise<string> {
  const { hostname } = new URL(url);
  const spki = spkiOf(tlsKey);
  const publicKey = await crypto.subtle.importKey('spki', spki, ECDSA_SHA256, true, ['verify']);
  const name: JsonGeneralName = /^[\d.]+$|:/.test(hostname)
    ? { type: 'ip', value: hostname.replace(/^\[|\]$/g, '') }
    : { type: 'dns', value: hostname };
  const x509 = loadX509();
  const request = await x509.Pkcs10CertificateRequestGenerator.create(
    {
      name: [{ CN: [hostname] }],
      // The generator only reads the key's algorithm. The token makes the signature.
      keys: { publicKey, privateKey: publicKey },
      signingAlgorithm: ECDSA_SHA256,
      extensions: [new x509.SubjectAlternativeNameExtension([name])],
    },
    signingWith(sign, spki),
  );
  return `${request.toString('pem')}\n`;
}

/** Replaces the generator's Web Crypto, so that the token signs. */
function signingWith(
  sign: (bytes: Uint8Array) => Promise<Uint8Array>,
  spki: Uint8Array<ArrayBuffer>,
): Crypto {
  const subtle = {
    exportKey: async () => spki.buffer,
    sign: (_algorithm: unknown, _key: unknown, tbs: ArrayBuffer) => sign(new Uint8Array(tbs)),
  };
  return { subtle } as unknown as Crypto;
}

/**
 * Returns the key that a request is for (base64url of 33 bytes), and whether that key signed it.
 * @throws if the PEM is not a certificate request
 */
export async function parseCertificateRequest(
  pem: string,
): Promise<{ publicKey: string; verifies: boolean }> {
  const x509 = loadX509();
  const request = new x509.Pkcs10CertificateRequest(pem);
  const spki = new Uint8Array(request.publicKey.rawData);
  return {
    publicKey: toBase64url(encodePoint(decodeUncompressed(spki.subarray(-65)))),
    verifies: await request.verify(),
  };
}
