/** Checks that host names resolve, and that this machine's clock is right. */
import { lookup } from 'node:dns/promises';
import { SKEW_MAX_MS } from '#node/preflight';
import { hostOf, isExample } from '../clients/https.ts';
import type { Report } from '../report.ts';

/** Warns of host names that do not resolve. That is no error: they may be added later, or exist in another network. */
export async function checkNames(report: Report, subject: string, urls: readonly string[]): Promise<void> {
  const hosts = [...new Set(urls.map(hostOf))];
  const resolves = async (host: string) => !isExample(host) && (await lookup(host).catch(() => false));
  const found = await Promise.all(hosts.map(resolves));
  const unknown = hosts.filter((_, i) => !found[i]);
  if (unknown.length === 0) report.add('ok', subject, 'all names resolve');
  else report.add('warning', subject, `this machine finds no address of ${unknown.join(', ')}`);
}

/**
 * The clock skew above which the finding is an error. A request is valid for only a few minutes, and a ceremony
 * writes the time into the fleet entry.
 */
const WRONG_MS = 120_000;

/**
 * Compares this machine's clock with a server's.
 * @param date the header Date of an answer that has just arrived. It is rounded down to the second.
 * @param askedMs when the request was sent
 */
export function checkClock(report: Report, whose: string, date: unknown, askedMs: number): void {
  const theirsMs = Date.parse(String(date));
  if (Number.isNaN(theirsMs)) return;
  const aheadMs = Math.max(0, askedMs - theirsMs - 1_000) - Math.max(0, theirsMs - Date.now());
  const skewMs = Math.abs(aheadMs);
  const how = `${Math.round(skewMs / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
  if (skewMs > SKEW_MAX_MS)
    report.add(
      skewMs > WRONG_MS ? 'error' : 'warning',
      'clock',
      `this machine is ${how} ${whose}: set the clock that is wrong`,
    );
}
