/** Explains why too few nodes accepted a request: finds the cause that their refusals agree on. */

import { type Code, type Evidence, fail } from '../../base/errors.ts';
import { describeClock } from '../../base/ports.ts';
import { nodeOf } from '../../fleet/fleet.ts';
import { maxFaulty } from '../certificate.ts';
import { failAsReported } from './change-errors.ts';
import type { CallResult, Client } from './effects.ts';

/** How long a request of a client is valid. */
export const REQUEST_LIFETIME_SECONDS = 120;

/** The reasons why too few nodes accepted a request. Nodes do not sign this, so it is only for people to read. */
export interface Refusals {
  /** What each node that refused said. */
  readonly refusals: CallResult['refused'];
  /**
   * The reason that so many nodes give that at least one is honest, with a message for the user. Absent if none.
   */
  readonly agreed?: { readonly code: Code; readonly message: string; readonly evidence: Evidence };
}

/**
 * Errors that a client reports only if it has proof. (Attack: a coordinator makes up refusals that say
 * `locked`, and the owner gives the key up.)
 */
const NEED_PROOF: ReadonlySet<Code> = new Set([
  'locked',
  'not-found',
  'wrong-passcode',
  'cooling-off',
  'pin-refused',
  'alarm',
  'aborted',
  'device-storage',
  'device-storage-damaged',
]);

/**
 * Refusals that the client handles by itself, by retrying with another number or a proof. If it gives up, the
 * user tries again.
 */
const RETRIED_BY_CLIENT: ReadonlySet<Code> = new Set([
  'already-voted',
  'attempt-out-of-range',
  'unknown-generation',
  'not-certified',
]);

/** The client's own messages for codes whose next step refers to the message. */
const REASONS: Partial<Readonly<Record<Code, string>>> = {
  'not-allowed':
    ": the account does not allow this now. Set a passcode first, choose a waiting time within your organisation's limits, or finish an earlier change",
  'token-unavailable': ', because their security modules do not answer',
  'store-unavailable': ', because their stores do not answer: try again later',
};
const NO_NEW_GUESTS = ': the login is anonymous. Sign up first, or ask the operator to set allowAnonymous';

/**
 * Returns the most frequent cause that more than `faultyMax` nodes give. Ignores the codes in `NEED_PROOF`.
 * @param causes one for each node
 */
export function mostCommonCause<T extends { readonly code: Code }>(
  causes: readonly T[],
  faultyMax: number,
): T | undefined {
  const occurrences = ({ code }: T) => causes.filter((cause) => cause.code === code).length;
  return causes
    .filter((cause) => !NEED_PROOF.has(cause.code) && occurrences(cause) > faultyMax)
    .sort((a, b) => occurrences(b) - occurrences(a))[0];
}

/**
 * Finds the reason that the nodes agree on, in refusals that a coordinator relayed. It takes codes and
 * numbers from them, and no text. (Attack: a coordinator tells the owner what to type.)
 * @param received the newest first: only the first refusal of each node counts
 */
export function explainRefusals({ fleet }: Pick<Client, 'fleet'>, received: CallResult['refused']): Refusals {
  const refusals = received.filter(
    ({ node }, i) =>
      nodeOf(fleet, node) !== undefined && received.findIndex((other) => other.node === node) === i,
  );
  const causes = refusals.map(({ refusal: { refused, evidence = {} } }) => ({ code: refused, evidence }));
  const cause = mostCommonCause(causes, maxFaulty(fleet));
  if (cause === undefined || RETRIED_BY_CLIENT.has(cause.code)) return { refusals };
  const { code } = cause;
  const evidence = Object.fromEntries(
    Object.entries(cause.evidence).filter(([name, value]) => typeof value === 'number' && NAME.test(name)),
  );
  const count = causes.filter((cause) => cause.code === code).length;
  const reason = code === 'not-allowed' && evidence['anonymous'] ? NO_NEW_GUESTS : REASONS[code];
  const what = cause.evidence['starting'] ? 'are still starting' : `refuse${reason ?? ''}`;
  return {
    refusals,
    agreed: {
      code,
      evidence,
      message: describeExpiry(code, evidence) ?? `${count} of ${fleet.nodes.length} nodes ${what}`,
    },
  };
}

/** Matches the name of an evidence field or an error code. It is too short to carry a message from a node. */
const NAME = /^[a-zA-Z][a-zA-Z-]{0,23}$/;

/**
 * Turns a result of the kind `refused` or `unfinished` into an error.
 * @param result what the client returned
 * @param state what was not done, and how the person continues it
 * @returns never
 * @throws the reason that the nodes agree on, else `no-quorum`
 */
export function failWithCause(result: Refusals, state: string): never {
  const { refusals, agreed } = result;
  if (agreed !== undefined)
    return failAsReported(agreed.code, `${agreed.message}; ${state}`, agreed.evidence);
  return fail('no-quorum', state, refusals.length === 0 ? {} : { refused: codesOf(refusals).join(', ') });
}

/** Returns the distinct error codes of the refusals. For an unknown code of a later release, it adds that code. */
function codesOf(refusals: CallResult['refused']): readonly string[] {
  const names = refusals.map(({ refusal: { refused, evidence } }) => {
    if (evidence?.['starting']) return 'starting';
    const [later = 'unnamed'] = NAME.exec(`${evidence?.['code'] ?? ''}`) ?? [];
    return refused === 'unrecognised' ? `${refused} (${later})` : refused;
  });
  return [...new Set(names)];
}

/**
 * Describes how wrong the device's clock is, if a request was refused as expired.
 * @returns undefined for any other refusal
 */
function describeExpiry(code: Code, { secondsLeft }: Evidence): string | undefined {
  return code === 'request-expired' && typeof secondsLeft === 'number'
    ? describeClock(secondsLeft - REQUEST_LIFETIME_SECONDS)
    : undefined;
}
