/** What a member gets of its node's token. */
import type { Token, TokenCounters } from '#hsm/token';
import type { fastVerify } from '#platform/openssl';
import type { MemberDependencies } from '../member/dependencies.ts';

/** The type leaves no part optional, because a member would quietly do without it. */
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
    // This node's own votes come back in every quorum certificate, and need no verification.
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
