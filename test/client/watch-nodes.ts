import { onTestFinished, vi } from 'vitest';
import { MemoryNode } from '../../src/client/platforms/testing/node.ts';
import type { SlotState } from '../../src/protocol/quorum/effects.ts';

/**
 * Starts to watch the in-memory nodes.
 * @returns a function that lists the nodes that have answered so far
 */
export function watchNodes(): () => readonly MemoryNode[] {
  const handle = vi.spyOn(MemoryNode.prototype, 'handle');
  onTestFinished(() => handle.mockRestore());
  return () => [...new Set(handle.mock.contexts as MemoryNode[])];
}

/** Leaves a node's token no room for a new slot. */
export const fillToken = (node: MemoryNode): (() => void) => changeRoom(node, { hasRoom: false });

/** Leaves a node's token only its reserve. */
export const fillToReserve = (node: MemoryNode): (() => void) => changeRoom(node, { isInReserve: true });

/**
 * Overrides how much room a node's token reports.
 * @returns a function that undoes the change
 */
function changeRoom(node: MemoryNode, room: Partial<SlotState>): () => void {
  const inner = node as unknown as { conditions(slot: string): object };
  const conditions = inner.conditions.bind(node);
  inner.conditions = (slot) => ({ ...conditions(slot), ...room });
  return () => {
    inner.conditions = conditions;
  };
}
