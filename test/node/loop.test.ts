import { expect, test } from 'vitest';
import { startLoop } from '../../src/node/core/tasks/loop.ts';

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

test('a loop runs its iterations one after the other, until one says that it was the last', async () => {
  let turns = 0;
  const loop = startLoop(
    async () => (++turns < 3 ? 1 : undefined),
    () => expect.fail(),
    1,
  );
  await expect.poll(() => turns).toBe(3);
  await pause(5);
  expect(turns).toBe(3);
  await loop.stop();
});

test('waking a loop ends its pause, or queues another iteration if one is running', async () => {
  let turns = 0;
  const loop = startLoop(
    async () => {
      turns += 1;
      await pause(10);
      return 60_000;
    },
    () => expect.fail(),
    1,
  );
  loop.wake();
  await pause(60);
  expect(turns).toBe(2);
  loop.wake();
  await pause(30);
  expect(turns).toBe(3);
  await loop.stop();
});

test('a loop reports and retries a failed iteration, and waits for the running one when stopped', async () => {
  const told: unknown[] = [];
  let [waits, ended] = [false, false];
  const loop = startLoop(
    async (stop) => {
      if (told.length < 2) throw new Error('broken');
      waits = true;
      await new Promise((resolve) => stop.addEventListener('abort', resolve));
      await pause(10);
      ended = true;
      return 0;
    },
    (error) => told.push(error),
    1,
  );
  await expect.poll(() => waits).toBe(true);
  expect(told).toHaveLength(2);
  await loop.stop();
  expect(ended).toBe(true);
});
