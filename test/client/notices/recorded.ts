/** Records the notices that the nodes of a `MemoryFleet` would post. They come from the nodes' own rules and code. */
import { vi } from 'vitest';
import type { Notice } from '../../../src/client/platforms/backend/notices/index.ts';
import { MemoryNode } from '../../../src/client/platforms/testing/node.ts';
import { noticeOf } from '../../../src/node/core/accounts/notices.ts';
import type { Effect } from '../../../src/protocol/quorum/effects.ts';
import { parseRegistration } from '../../../src/protocol/registration/registration.ts';

const prototype = MemoryNode.prototype as unknown as { perform(this: MemoryNode, effect: Effect): unknown };

/** @returns the notices of all nodes during `work`, in their order, each received at once */
export async function noticesDuring(work: () => Promise<unknown>): Promise<Notice[]> {
  const notices: Notice[] = [];
  const { perform } = prototype;
  const spy = vi.spyOn(prototype, 'perform').mockImplementation(function (this: MemoryNode, effect) {
    if (effect.kind === 'save' && effect.event !== undefined) {
      const { slot, record, event } = effect;
      const { fleet, now } = this.member;
      const bytes = record.activeRegistration?.registration;
      const time = now.wallMs + notices.length;
      const text = noticeOf(slot, record, event, time, bytes && parseRegistration(bytes, fleet).core);
      const { movedTo, ...notice } = JSON.parse(text);
      const signer = { node: this.id, fleet: fleet.id, quorum: fleet.quorum };
      notices.push({
        ...notice,
        ...(movedTo && movedTo !== fleet.id && { movedTo }),
        ...signer,
        receivedMs: time,
      });
    }
    return perform.call(this, effect);
  });
  try {
    await work();
  } finally {
    spy.mockRestore();
  }
  return notices;
}
