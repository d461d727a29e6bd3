/**
 * Loads ML-DSA-44 when the first bundle needs it. Few cosigners sign with it, and it adds a tenth to what
 * a page loads. While it is not loaded, no such cosignature verifies, so the client refuses a bundle that has
 * one.
 */
import { fail, HoldfastError } from '#protocol/base';
import { parseNote, type VerifyBytes } from '#protocol/notes';
import { mayHaveMlDsa, parseProof } from '#protocol/tlog';
import { parseBundle } from '#protocol/trust';

export const refuseUnloaded = (): never =>
  fail('unreachable', 'the code that verifies ML-DSA-44 did not load');

/**
 * Loads ML-DSA if the bundle needs it.
 * @returns a function that verifies the ML-DSA-44 cosignatures in this untrusted bundle
 */
export async function mlDsaFor(bundle: string): Promise<VerifyBytes> {
  if (!needsMlDsa(bundle)) return () => false;
  try {
    return (await import('#protocol/ml-dsa')).verifyMlDsa44;
  } catch {
    // Fail only this bundle. Otherwise one node could add an ML-DSA line, and keep the client from using the
    // other bundles.
    return refuseUnloaded;
  }
}

function needsMlDsa(bundle: string): boolean {
  try {
    return mayHaveMlDsa(parseNote(parseProof(parseBundle(bundle).proof).checkpoint));
  } catch (error) {
    // The verdict of the bundle says why it does not parse.
    if (error instanceof HoldfastError) return false;
    throw error;
  }
}
