/**
 * Fetches the TLS certificate that a server presents. It accepts any certificate, because it sends the server
 * no data.
 */
import type { X509Certificate } from 'node:crypto';
import { connect } from 'node:tls';

const TIMEOUT_MS = 10_000;

export function fetchCertificate(url: string): Promise<X509Certificate> {
  const { hostname, port } = new URL(url);
  return new Promise((resolve, reject) => {
    const socket = connect({
      host: hostname,
      port: Number(port || 443),
      rejectUnauthorized: false,
      timeout: TIMEOUT_MS,
      ...(isName(hostname) && { servername: hostname }),
    });
    socket.once('secureConnect', () => {
      const shown = socket.getPeerX509Certificate();
      socket.end();
      if (shown === undefined) reject(new Error('no certificate'));
      else resolve(shown);
    });
    socket.once('timeout', () => socket.destroy(new Error('timeout')));
    socket.once('error', reject);
  });
}

const isName = (host: string): boolean => /[a-z]/i.test(host) && !host.includes(':');

/** A certificate's expiry time, and the total length of its validity. */
export interface Validity {
  readonly atMs: number;
  readonly lifeMs?: number | undefined;
}

export function validityOf({ validFrom, validTo }: Pick<X509Certificate, 'validFrom' | 'validTo'>): Validity {
  return { atMs: Date.parse(validTo), lifeMs: Date.parse(validTo) - Date.parse(validFrom) };
}
