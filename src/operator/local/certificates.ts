/** Makes the TLS certificates of a development fleet. The private key of their authority is never stored. */
import { spkiOf } from '#platform/system';
import { certify, makeAuthority } from '../authority.ts';

export interface TlsServer {
  readonly name: string;
  /** 33 bytes, compressed. The private key stays in the token. */
  readonly tlsKey: Uint8Array;
}

export interface TlsCertificates {
  /** The authority's certificate in PEM, which clients trust. */
  readonly authority: string;
  /** Certificates in PEM by server name. Each is for `localhost`, 127.0.0.1 and ::1. */
  readonly servers: ReadonlyMap<string, string>;
}

const hosts = ['localhost', '127.0.0.1', '::1'];

/** @param validFrom, validUntil milliseconds since 1970 */
export async function makeTlsCertificates(
  servers: readonly TlsServer[],
  validFrom: number,
  validUntil: number,
): Promise<TlsCertificates> {
  const validity = { notBefore: new Date(validFrom), notAfter: new Date(validUntil) };
  const authority = await makeAuthority('Holdfast development authority', validity);
  const certified = servers.map(
    async ({ name, tlsKey }) =>
      [name, await certify(authority, { name, publicKey: spkiOf(tlsKey), hosts }, validity)] as const,
  );
  return { authority: authority.certificate, servers: new Map(await Promise.all(certified)) };
}
