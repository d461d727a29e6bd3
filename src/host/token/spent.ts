/** Decides when a program must restart because of its tokens or its TLS thread. */
import { HoldfastError } from '../../protocol/base/errors.ts';
import type { Parts } from '../../protocol/base/parts.ts';
import type { Token } from './token.ts';

export interface Spent {
  readonly why: HoldfastError;
  /** Whether the program may restart itself at once, because nothing needs a person's attention. */
  readonly anew: boolean;
}

const WATCH_MS = 1_000;

/**
 * Resolves when this process cannot serve any more. That happens if another process took one of its tokens, if a token
 * came back with other keys or older counters, or if the TLS thread crashed. An unavailable HSM does not count, because
 * the token's threads wait for it.
 *
 * @param program as in "start this node anew"
 */
export function whenSpent(
  tokens: readonly Pick<Token, 'state'>[],
  program: string,
  parts: Parts,
  tls: { readonly ended: boolean },
): Promise<Spent> {
  return new Promise((resolve) => {
    const spend = (what: string, anew: boolean) =>
      resolve({ why: new HoldfastError('token-unavailable', `${what}: start this ${program} anew`), anew });
    const look = () => {
      if (tokens.some(({ state }) => state === 'dead')) spend('the token must not be used by this process any more', false);
      else if (tls.ended) spend('the thread that ends TLS crashed', true);
    };
    parts.add(setInterval(look, WATCH_MS), (timer) => clearInterval(timer));
  });
}
