/** What the tokens of a fleet do for one recovery, without store, network and protocol. */
import { randomBytes } from 'node:crypto';
import type { Token } from '../../src/hsm/pkcs11/token.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { decodePoint } from '../../src/protocol/oprf/point.ts';
import type { Counters } from '../../src/protocol/quorum/counters.ts';
import { sealShare } from '../../src/protocol/registration/seal.ts';
import type { SealedShare } from '../../src/protocol/registration/sealed-share.ts';

export interface DealtShare {
  readonly sealed: SealedShare;
  readonly context: Uint8Array;
}

/** The length of a vote or an answer. */
const STATEMENT_BYTES = 250;

/** Deals a share that only this token can open. */
export function dealShare({ sealingKey }: Token): DealtShare {
  const context = systemRandom(32);
  const dealing = {
    share: new Secret(systemRandom(32)),
    sealingKey: decodePoint(sealingKey),
    random: systemRandom,
  };
  return { context, sealed: sealShare({ ...dealing, suite: 'aes-cbc', context: () => context }) };
}

/** @param counters the slot's counters before the recovery @returns its counters afterwards */
export async function recoverOnce(
  token: Token,
  { sealed, context }: DealtShare,
  element: Uint8Array,
  slot: Id,
  counters: Counters,
) {
  const statement = randomBytes(STATEMENT_BYTES);
  const guessed = { ...counters, tried: counters.tried + 1 };
  await token.counters.commit(slot, guessed);
  await token.sign(statement);
  await token.evaluate(sealed, context, element);
  await token.sign(statement);
  const confirmed = { ...guessed, cleared: guessed.tried };
  await token.counters.commit(slot, confirmed);
  await token.sign(statement);
  return confirmed;
}
