/** How tests read refusals. Errors that are no refusal fail the test. */
import { expect } from 'vitest';
import { type Code, HoldfastError } from '../src/protocol/base/errors.ts';
import { isRefusal } from '../src/protocol/quorum/requests.ts';

/** @returns the code that a member replied, or `accepted` */
export function codeOf(reply: unknown): Code | 'accepted' {
  return typeof reply === 'object' && reply !== null && isRefusal(reply) ? reply.refused : 'accepted';
}

/** @returns the code with which a function refuses, thrown or as a member's reply, or `accepted` */
export function refusalOf(run: () => unknown): Code | 'accepted' {
  let reply: unknown;
  const error = errorOf(() => {
    reply = run();
  });
  return error?.code ?? codeOf(reply);
}

/** @returns the code and the message of the refusal that a function throws, or `accepted` */
export function refusalText(run: () => unknown): string {
  const error = errorOf(run);
  return error === undefined ? 'accepted' : `${error.code}: ${error.message}`;
}

/** @returns the refusal that a function must throw */
export function failure(run: () => unknown): HoldfastError {
  return errorOf(run) ?? expect.unreachable('expected a refusal');
}

/** Matches a thrown refusal by its code, and by a part of its message. */
export function refused(code: Code, part: RegExp | string = '') {
  const message = typeof part === 'string' ? expect.stringContaining(part) : expect.stringMatching(part);
  return expect.objectContaining({ name: 'HoldfastError', code, message });
}

/** @returns the refusal that a function throws, or undefined */
export function errorOf(run: () => unknown): HoldfastError | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    if (error instanceof HoldfastError) return error;
    throw error;
  }
}
