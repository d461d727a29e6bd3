/**
 * Says when the cosignatures, the entry and the roots of the nodes' bundle expire, so that somebody renews
 * them.
 */

import { verifyP256 } from '#protocol/formats';
import type { Expiry } from '#protocol/publishing';
import { verifyBundle } from '#protocol/trust';

const DAY_MS = 24 * 60 * 60 * 1000;

export interface BundleExpiries {
  readonly endings: readonly Expiry[];
  readonly keysFault?: string;
}

/**
 * @param bundle the bundle, as a node serves it
 * @param root the text of the root.json that clients pin
 */
export function bundleExpiries(bundle: string, root: string, nowMs: number): BundleExpiries {
  // Accepts simulated tokens, because the operator knows whether this is a development fleet.
  const policy = { thirdParties: 1, allowSimulated: true };
  const { checks, unverified } = verifyBundle(bundle, {
    roots: root,
    policy,
    nowMs,
    purpose: { kind: 'register' },
    verify: verifyP256,
  });
  const failed = checks.find(({ result }) => result === 'failed');
  const { oldest, max } = checks.find(({ name }) => name === 'freshness')?.evidence ?? {};
  const { entry, roots } = unverified;
  return {
    endings: [
      ...(typeof oldest === 'string'
        ? [{ what: 'cosignatures' as const, atMs: Date.parse(oldest) + Number(max) * DAY_MS }]
        : []),
      ...(entry === undefined ? [] : [{ what: 'entry' as const, atMs: entry.validUntil }]),
      ...(roots === undefined ? [] : [{ what: 'root' as const, atMs: roots.expires }]),
    ],
    ...(failed && { keysFault: `${failed.name}: ${failed.words}` }),
  };
}
