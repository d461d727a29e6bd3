/**
 * Verifies a bundle's Ed25519 signatures before its checks run. WebCrypto saves a page from loading the Ed25519
 * code, but it is asynchronous, and the checks are synchronous. So a dry run of the checks collects the signatures
 * that they need. WebCrypto verifies these, and the real checks look up the results.
 */
import { alarm, equalBytes, loadScript } from '#protocol/base';
import { isWellFormed, type VerifyBytes } from '#protocol/notes';
import type { Algorithms } from '#protocol/tlog';
import { type VerifyBundleOptions, verifyBundleWith } from '#protocol/trust';
import { mlDsaFor } from './load-ml-dsa.ts';

type SignatureCheck = Parameters<VerifyBytes>;

/**
 * How many signatures are verified after a bad one, so that the other checks can still report what they find.
 * That is enough for all keys of a root. The rest count as bad. (Attack: a node sends forged roots with a
 * thousand signatures.)
 */
const AFTER_BAD_MAX = 70;

const indexIn = (checks: readonly SignatureCheck[], [key, message, signature]: SignatureCheck): number =>
  checks.findIndex(([k, m, s]) => equalBytes(s, signature) && equalBytes(k, key) && equalBytes(m, message));

/**
 * Verifies a bundle's signatures with WebCrypto in advance.
 * @param bundle untrusted input
 * @returns the algorithms to verify this bundle with these roots, for any purpose, with `seen` or without it.
 *   They accept no signature that was not verified.
 */
export async function algorithmsFor(
  bundle: string,
  options: Omit<VerifyBundleOptions, 'purpose'>,
): Promise<Algorithms> {
  const checks = dryRun(bundle, options);
  const results: boolean[] = [];
  for (const check of checks) {
    const firstBad = results.indexOf(false);
    const isWorthIt = firstBad < 0 || results.length - firstBad <= AFTER_BAD_MAX;
    results.push(isWorthIt && (await verifyByWebCrypto(...check)));
  }
  return {
    ed25519: (...check) =>
      results[indexIn(checks, check)] ?? alarm('a signature was not verified ahead of the checks'),
    mlDsa44: await mlDsaFor(bundle),
  };
}

/**
 * Collects the signatures that the checks need, treating each as valid. An invalid one only ends the checks early,
 * so the real checks never need a signature that is not collected here.
 */
function dryRun(bundle: string, options: Omit<VerifyBundleOptions, 'purpose'>): readonly SignatureCheck[] {
  const checks: SignatureCheck[] = [];
  const accept = () => true;
  const collects: VerifyBytes = (...check) => {
    if (indexIn(checks, check) < 0) checks.push(check);
    return true;
  };
  for (const seen of new Set([options.seen, undefined])) {
    // At the time 0 no root has expired. An expired root would end the checks for registering, but not for
    // recovering.
    const lenient = { ...options, seen, nowMs: 0, purpose: { kind: 'register' }, verify: accept } as const;
    verifyBundleWith(bundle, lenient, { ed25519: collects, mlDsa44: accept });
  }
  return checks;
}

/**
 * Gives the same answer as `verifyEd25519`. It loads the JavaScript implementation if WebCrypto is missing or lacks
 * Ed25519.
 */
export async function verifyByWebCrypto(...[key, message, signature]: SignatureCheck): Promise<boolean> {
  if (!isWellFormed(key, signature)) return false;
  try {
    const { subtle } = crypto;
    const imported = await subtle.importKey('raw', Uint8Array.from(key), 'Ed25519', false, ['verify']);
    return await subtle.verify('Ed25519', imported, Uint8Array.from(signature), Uint8Array.from(message));
  } catch {
    return (await loadScript(() => import('#protocol/ed25519'))).holdsEquation(key, message, signature);
  }
}
