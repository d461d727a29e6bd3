/** What a token must do besides its probe, once it has taken another's place. */
import { uncompress } from '#platform/openssl';
import { fail, HoldfastError } from '#protocol/base';
import { testCallThroughCopy } from './shares/test-share.ts';
import type { Token } from './token.ts';

/**
 * A successor opens all older shares through copies. If an update of its HSM has ended that, the start must show
 * it, before the next site is updated.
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
