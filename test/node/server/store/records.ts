/** Records of the right shape with random bytes for signatures. The store does not look inside. */

import { createHmac, randomBytes } from 'node:crypto';
import type { Seen } from '../../../../src/node/core/store/store.ts';
import { type Id, toHex } from '../../../../src/protocol/base/bytes.ts';
import type { Proof, SlotRecord, WaitProgress } from '../../../../src/protocol/quorum/record.ts';
import { PASSCODE, type SlotAddress, slotId } from '../../../../src/protocol/registration/slot.ts';
import { encodeMessage } from '../../../../src/protocol/statements/message.ts';
import type { Signed } from '../../../../src/protocol/statements/signed.ts';

const noise = (length: number) => new Uint8Array(randomBytes(length));

/** Tags as a token does, with a secret that never leaves it. */
export const tagOf = (secret: string) => async (bytes: Uint8Array) =>
  new Uint8Array(createHmac('sha256', secret).update(bytes).digest());

export const anyId = (): Id => toHex(noise(32)) as Id;
export const anySigned = (): Signed => ({ bytes: noise(250), signature: noise(64) });
export const anyPlace = (): SlotAddress => ({ tenant: 'tenant', account: anyId(), method: PASSCODE });

export const anyWaited = (): WaitProgress => ({
  passedMs: 5,
  noted: { wallMs: 1_700_000_000_000, run: 'run', steadyMs: 7 },
});

export function anyProof(): Proof {
  return {
    activeRegistration: {
      registration: noise(1200),
      votes: [anySigned(), anySigned()],
      activation: anySigned(),
    },
    attempt: { votes: [anySigned(), anySigned()] },
  };
}

export function anyRecord(place = anyPlace()): { slot: Id; record: SlotRecord } {
  return { slot: slotId(place), record: { place, ...anyProof(), attemptVote: anySigned() } };
}

/** A vote of a node. The store reads its sequence back from the statement. */
export function seenVote(node: Id, sequence: bigint): Seen {
  const about = { fleet: node, signer: node, slot: node, generation: 1, digest: node, sequence };
  return {
    node,
    sequence,
    by: { bytes: encodeMessage('node/register-vote', about), signature: new Uint8Array(64) },
  };
}
