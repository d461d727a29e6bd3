/** Decides when a program must restart because of its tokens or its TLS thread. */
import { HoldfastError } from '#protocol/base';
import type { Token } from '../token.ts';
import { isPinRefused } from './retry.ts';

export interface RestartReason {
  readonly why: HoldfastError;
  /** Whether the program may restart itself at once, because nothing needs a person's attention. */
  readonly inPlace: boolean;
}

/**
 * Resolves when this process cannot serve any more. That happens if another process took one of its tokens,
 * if a token came back with other keys or older counters, or if the TLS thread crashed. An unavailable HSM
 * does not count, because the token's threads wait for it.
 *
 * @param program as in "restart this node"
 */
export function whenRestartNeeded(
  tokens: readonly Pick<Token, 'died'>[],
  program: string,
  tls: { readonly died: Promise<void> },
): Promise<RestartReason> {
  const reason = (what: string, inPlace: boolean): RestartReason => ({
    why: new HoldfastError('token-unavailable', `${what}: restart this ${program}`),
    inPlace,
  });
  // Keep the error of a refused PIN. Its exit code stops a service manager from restarting the program and
  // trying the PIN again.
  const afterDeath = (why: HoldfastError): RestartReason =>
    isPinRefused(why)
      ? { why, inPlace: false }
      : reason('this process must not use the token any more', false);
  return Promise.race([
    ...tokens.map(({ died }) => died.then(afterDeath)),
    tls.died.then(() => reason('the TLS thread crashed', true)),
  ]);
}
