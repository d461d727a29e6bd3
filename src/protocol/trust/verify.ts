/**
 * Verifies a bundle with all algorithms loaded, for nodes, operators and audits. verdict.ts makes the
 * checks. The client calls that file itself, because it takes Ed25519 from WebCrypto and loads ML-DSA-44 only
 * on demand.
 */
import { ALGORITHMS } from '../tlog/cosignature.ts';
import { type Verdict, type VerifyBundleOptions, verifyBundleWith } from './verdict.ts';

/**
 * Verifies a fleet bundle: who signed the fleet's keys, which log contains them, and how recent this is.
 * @param text the bundle, from anyone
 * @param options the pinned root, the policy, the time, the purpose, and what was seen before
 * @returns one result for each of `checkNames`; pass it to `requireTrusted` before you use a key
 * @throws nothing: an invalid bundle or root gives a failed check
 * @example
 * const purpose = { kind: 'register' } as const;
 * const verdict = verifyBundle(text, { roots, policy, nowMs: Date.now(), purpose, verify: verifyP256 });
 * const { fleet } = requireTrusted(verdict);
 */
export function verifyBundle(text: string, options: VerifyBundleOptions): Verdict {
  return verifyBundleWith(text, options, ALGORITHMS);
}
