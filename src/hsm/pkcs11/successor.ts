/** An additional check at the start of a successor token, after its probe. */
import { uncompress } from '#platform/openssl';
import { fail, HoldfastError } from '#protocol/base';
import { testCallThroughCopy } from './shares/test-share.ts';
import type { Token } from './token.ts';

/**
 * Checks that the token can open a share through a copy, as a successor must for all older shares. If an HSM
 * update has broken that, the start must fail, before the next site is updated.
 * @throws `token-unsuitable`
 */
export async function requireOpensCopies(token: Token): Promise<void> {
  const { sealed, context, publicShare, copy } = testCallThroughCopy(uncompress(token.sealingKey));
  const message = "the token does not open shares through copies, as it must for its predecessor's";
  try {
    if (await token.open(sealed, context, publicShare, copy)) return;
  } catch (error) {
    if (!(error instanceof HoldfastError && 'call' in error.evidence)) throw error;
    fail('token-unsuitable', `${message}: ${error.evidence['answer']}`, error.evidence, error);
  }
  fail('token-unsuitable', message);
}
