/** Makes the TLS certificates of a development fleet. The private key of their authority is never stored. */
import { spkiOf } from '#platform/system';
import { certify, makeAuthority } from '../authority.ts';

export interface TlsServer {
  readonly name: string;
  /** The server's public key: 33 bytes, compressed. The private key stays in the token. */
  readonly tlsKey: Uint8Array;
}

export interface TlsCertificates {
  /** The authority's certificate in PEM, which clients trust. */
  readonly authority: string;
  /** Certificates in PEM by server name. Each is for `localhost`, 127.0.0.1 and ::1. */
  readonly servers: ReadonlyMap<string, string>;
}

const LOOPBACK = ['localhost', '127.0.0.1', '::1'];
/**
 * The lifetime of a server certificate. Apple refuses a server's certificate of more than 825 days, also
 * under an authority that the app trusts.
 */
const SERVER_LIFETIME_MS = 824 * 86_400_000;

/**
 * Makes a certificate authority, and a certificate for each server.
 * @param validFrom, validUntil milliseconds since 1970
 * @param host a further address of the servers
 */
export async function makeTlsCertificates(
  servers: readonly TlsServer[],
  validFrom: number,
  validUntil: number,
  host = 'localhost',
): Promise<TlsCertificates> {
  const validity = { notBefore: new Date(validFrom), notAfter: new Date(validUntil) };
  const authority = await makeAuthority('Holdfast development authority', validity);
  const hosts = [...new Set([...LOOPBACK, host])];
  const ofServers = { ...validity, notAfter: new Date(Math.min(validUntil, validFrom + SERVER_LIFETIME_MS)) };
  const certified = servers.map(
    async ({ name, tlsKey }) =>
      [name, await certify(authority, { name, publicKey: spkiOf(tlsKey), hosts }, ofServers)] as const,
  );
  return { authority: authority.certificate, servers: new Map(await Promise.all(certified)) };
}
