import { onTestFinished, vi } from 'vitest';
import { MemoryNode } from '../../src/client/testing/node.ts';

/** @returns a function that gives the nodes that have answered so far */
export function watchNodes(): () => readonly MemoryNode[] {
  const handle = vi.spyOn(MemoryNode.prototype, 'handle');
  onTestFinished(() => handle.mockRestore());
  return () => [...new Set(handle.mock.contexts as MemoryNode[])];
}

/** Leaves a node's token no room for a new slot. */
export function fillToken(node: MemoryNode): void {
  const inner = node as unknown as { conditions(slot: string): object };
  const conditions = inner.conditions.bind(node);
  inner.conditions = (slot) => ({ ...conditions(slot), hasRoom: false });
}
