/** Checks certificates against the host names that clients use, and lists when they expire. */
import { isIP } from 'node:net';
import { type Certificates, readCertificates } from '#platform/system';
import { DAY_MS, EXPIRIES } from '#protocol/base';
import { hostOf } from '../clients/https.ts';
import { type Validity, validityOf } from '../clients/tls-certificate.ts';
import type { Report } from '../report.ts';

export function certificateDuty(report: Report, node: string, { atMs, lifeMs }: Validity): void {
  const duty = { what: `certificate of ${node}`, otherwise: 'devices refuse this node' };
  report.expiresAt(atMs, 'tls', duty, lifeMs);
}

export function databaseDuty(report: Report, endsMs: number): void {
  report.expiresAt(endsMs, 'database', {
    what: 'certificate of the database',
    otherwise: 'the node cannot connect to it',
  });
}

/**
 * Checks a node's certificate chain.
 * @param url where clients reach the node; undefined if a proxy may show them another certificate
 */
export function checkChain(report: Report, node: string, chain: Certificates, url: string | undefined): void {
  const [leaf] = chain;
  const subject = `certificate of ${node}`;
  const host = url && hostOf(url);
  if (host && (isIP(host) ? leaf.checkIP(host) : leaf.checkHost(host)) === undefined)
    report.add(
      'error',
      subject,
      `it is for ${leaf.subjectAltName ?? leaf.subject}, but clients go to ${url}`,
    );
  else if (leaf.validFromDate.getTime() > Date.now())
    report.add(
      'error',
      subject,
      `it is valid only from ${leaf.validFromDate.toISOString()}, or the clock is wrong`,
    );
  else if (host) report.add('ok', subject, `it is for ${host}`);
  const firstToEnd = chain.reduce((first, next) => (next.validToDate < first.validToDate ? next : first));
  certificateDuty(report, node, validityOf(firstToEnd));
}

/**
 * Lists when a CA file expires. It may have several authorities during a change, so the last expiry counts.
 * @returns whether the file is readable
 */
export async function checkAuthorities(report: Report, subject: string, file: string): Promise<boolean> {
  const all = await report.check(subject, () => readCertificates(file, 'caFile'));
  if (all === undefined) return false;
  report.dueAt(
    Math.max(...all.map(({ validToDate }) => validToDate.getTime())),
    EXPIRIES.authority.warnDays * DAY_MS,
    {
      what: `authority of the ${subject}`,
      otherwise: 'its certificates are refused',
      command: `add the next authority to ${file}, and to every copy of it`,
    },
  );
  return true;
}
