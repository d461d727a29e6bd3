/** A caller waits for a turn that has read a peer's feed after the call began. */
import { expect, test } from 'vitest';
import type { Loop } from '../../src/node/core/tasks/loop.ts';
import type { Turn } from '../../src/node/core/tasks/tasks.ts';
import { PeerCatchUp } from '../../src/node/server/replication/catch-up-now.ts';

test('a caller that asks to catch up during a running round waits until the next round has ended', async () => {
  const { signal } = new AbortController();
  let runTurn!: Turn;
  const start = (turn: Turn) => {
    runTurn = turn;
    return { wake: () => undefined } as unknown as Loop;
  };
  const readToHead = async () => {
    await Promise.resolve();
    peer.noteBehind(0);
    return 1000;
  };
  const peer: PeerCatchUp = new PeerCatchUp(readToHead, start, () => false);
  const running = runTurn(signal);
  const waiting = peer.now(signal);
  await running;
  expect(await Promise.race([waiting, 'waits'])).toBe('waits');
  await runTurn(signal);
  await waiting;
});
