/** Makes reset orders that the in-memory nodes accept. */
import { onTestFinished, vi } from 'vitest';
import { ownerOf } from '#protocol/client';
import { generateKey, type Owner, type ResetOrder } from '../../src/client/index.ts';
import { MemoryNode } from '../../src/client/platforms/testing/node.ts';
import type { Id } from '../../src/protocol/exports/base.ts';
import { keyId, signMessage } from '../../src/protocol/exports/statements.ts';

/**
 * Lets the nodes trust two of the tenant's staff until the test ends.
 * @returns a function that has both sign an order, which must be announced within a minute
 */
export function trustStaff(): (slot: Id, owner: Owner, nowMs: number) => ResetOrder {
  const signers = [1, 2].map(() => ownerOf(generateKey()));
  const memberOf = Object.getOwnPropertyDescriptor(MemoryNode.prototype, 'member')!.get!;
  const member = vi.spyOn(MemoryNode.prototype, 'member', 'get').mockImplementation(function (
    this: MemoryNode,
  ) {
    return { ...memberOf.call(this), tenantKeys: signers.map(({ publicKey }) => publicKey) };
  });
  onTestFinished(() => member.mockRestore());
  return (slot, owner, nowMs) => {
    const about = { slot, owner: owner.publicKey, until: BigInt(Math.floor(nowMs / 1000) + 60) };
    return {
      statementsFor: (fleet) =>
        signers.map(({ publicKey, sign }) =>
          signMessage('tenant/free', { ...about, fleet, signer: keyId(publicKey) }, sign),
        ),
    };
  };
}
