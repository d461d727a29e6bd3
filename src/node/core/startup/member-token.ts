/** What a member gets of its node's token. */
import type { Token, TokenCounters } from '#hsm/token';
import type { fastVerify } from '#platform/openssl';
import type { MemberDependencies } from '../member/dependencies.ts';

/**
 * Returns the token functions for a member. The type makes all of them required, because a member would
 * silently run without a missing one.
 */
export function memberToken(
  token: Token,
  counters: TokenCounters,
  verify: ReturnType<typeof fastVerify>,
): Required<MemberDependencies['token']> {
  const { open, tag, evaluate, copy, sealingKey } = token;
  return {
    counters,
    open,
    tag,
    evaluate,
    copy,
    sealingKey,
    // Cache each signature as valid. This node's own votes come back in every quorum certificate, and need no
    // verification.
    sign: async (bytes) => {
      const signature = await token.sign(bytes);
      verify.know(token.identityKey, bytes, signature);
      return signature;
    },
    get waitMs() {
      return token.waitMs;
    },
  };
}
