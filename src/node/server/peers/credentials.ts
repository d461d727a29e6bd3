/**
 * TLS credentials for peers, which renew themselves while a node runs. Those for clients are in
 * platform/tls/credentials.ts.
 */

import { type Renewing, renewing, type TlsKey } from '#platform/tls';
import type { Clock } from '#protocol/base';
import { LEAF_LIFE_MS } from '../../core/time.ts';

/**
 * Renew seven times in a certificate's lifetime. So a token may be unavailable for days before the
 * certificate expires.
 */
const RENEW_MS = LEAF_LIFE_MS / 7;

const POLL_INTERVAL_MS = 60_000;

/**
 * Issues the TLS certificate for peers, and renews it regularly. It also renews after the clock was
 * corrected, because no peer would accept the old dates.
 * @param onFailure called when a renewal fails; the old certificate stays in use
 */
export async function leafCredentials(
  issueLeaf: () => Promise<string>,
  clock: Clock,
  key: TlsKey,
  onFailure: (error: unknown) => void,
): Promise<Renewing> {
  let issuedMs = clock();
  const issue = async () => ({ ...key, cert: await issueLeaf() });
  const renewed = async () => {
    const now = clock();
    if (now >= issuedMs && now - issuedMs < RENEW_MS) return undefined;
    const leaf = await issue();
    issuedMs = now;
    return leaf;
  };
  return renewing(await issue(), POLL_INTERVAL_MS, renewed, onFailure);
}
