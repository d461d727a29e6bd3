/** All that members signed about one account, and the invariants that these statements must keep. */
import { ok } from 'node:assert';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import {
  decodeMessage,
  type Message,
  type MessageType,
  typeOf,
} from '../../../src/protocol/statements/message.ts';
import type { Signed } from '../../../src/protocol/statements/signed.ts';

/** So few that a short sequence reaches a lock. */
export const GUESSES = 2;

export class Statements {
  readonly #all: Signed[] = [];
  readonly #successes = new Map<Id, number>();

  add(signed: Signed): void {
    this.#all.push({ bytes: signed.bytes, signature: signed.signature });
  }

  /** The unlock key has signed a confirmation of this number. */
  noteSuccess(digest: Id, attempt: number): void {
    this.#successes.set(digest, Math.max(attempt, this.#successes.get(digest) ?? 0));
  }

  /** Returns each member's latest statement that says this. */
  of<T extends MessageType>(type: T, says: Partial<Message<T>>): readonly Signed[] {
    return [...new Map(this.#read(type, says).map(({ signer, signed }) => [signer, signed])).values()];
  }

  /** @param slot that of the passcode @throws if an invariant is broken */
  check(slot: Id): void {
    for (const { signer, generation, digest } of this.#read('node/register-vote', { slot })) {
      const votes = this.#read('node/register-vote', { signer, slot, generation });
      ok(
        votes.every((vote) => vote.digest === digest),
        'a member voted for two registrations under one generation',
      );
    }
    for (const type of ['node/attempt-vote', 'node/answer'] as const) {
      for (const { signer, digest, attempt, element } of this.#read(type, { slot })) {
        const rivals = this.#read(type, { digest, attempt, ...(type === 'node/attempt-vote' && { signer }) });
        ok(
          rivals.every((rival) => rival.element === element),
          `invariant 1: ${type} for two guesses under one number`,
        );
        ok(
          attempt <= (this.#successes.get(digest) ?? 0) + GUESSES,
          `invariant 1: ${type} for one guess too many`,
        );
      }
    }
  }

  #read<T extends MessageType>(
    type: T,
    says: Partial<Message<T>>,
  ): readonly (Message<T> & { signed: Signed })[] {
    return this.#all
      .filter(({ bytes }) => typeOf(bytes) === type)
      .map((signed) => ({ ...decodeMessage(type, signed.bytes), signed }))
      .filter((read) =>
        Object.entries(says).every(([field, value]) => read[field as keyof Message<T>] === value),
      );
  }
}
