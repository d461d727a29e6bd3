/** Successors of a test node, certified as a ceremony does. */
import { certifySpare } from '../../../../src/hsm/provisioning/certify-spare.ts';
import { type Incarnation, verifySuccession } from '../../../../src/protocol/codec/succession.ts';
import type { Fleet } from '../../../../src/protocol/fleet/fleet.ts';
import { verifyP256 } from '../../../../src/protocol/registration/unlock.ts';
import { withChain } from '../../../../src/protocol/statements/chain.ts';
import {
  encodeMessage,
  type Message,
  type MessageType,
} from '../../../../src/protocol/statements/message.ts';
import { newPair, signWith, type TestNode } from './fleet.ts';

export const SPARE_TOKEN = { model: 'of another maker', class: 'host', simulated: false } as const;

/** @returns the succession with `count` steps, and all tokens from the node's first one on */
export async function successorsOf(fleet: Fleet, node: TestNode, count: number) {
  let succession = verifySuccession(fleet, node.id, [], verifyP256);
  const pairs = [node.identity];
  for (let i = 0; i < count; i += 1) {
    const identity = newPair();
    const spare = { identityKey: identity.publicKey, sealingKey: newPair().publicKey, token: SPARE_TOKEN };
    succession = await certifySpare(
      succession,
      { sign: signWith(pairs[i]!.privateKey), sealing: 'x963' },
      spare,
    );
    pairs.push(identity);
  }
  const tokens = pairs.map((identity, i) => {
    const incarnation = succession.incarnations[i] as Incarnation;
    const sign = signWith(identity.privateKey);
    const says = async <T extends MessageType>(type: T, fields: Omit<Message<T>, 'fleet' | 'signer'>) => {
      const bytes = encodeMessage(type, { fleet: fleet.id, signer: node.id, ...fields } as Message<T>);
      return withChain({ bytes, signature: await sign(bytes) }, incarnation.chain);
    };
    return { ...incarnation, identity, sign, says, sequence: (BigInt(i) << 56n) + (1n << 32n) };
  });
  return { succession, tokens };
}
