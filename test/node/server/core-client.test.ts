/** What the server says of a core that hangs. */
import { afterEach, expect, test, vi } from 'vitest';
import { CoreClient } from '../../../src/node/server/core-socket/core-client.ts';

afterEach(() => void vi.useRealTimers());

test('only the first caller waits for a frozen core, which counts as up again once it answers', async () => {
  vi.useFakeTimers();
  const up = { token: { state: 'up' }, member: {} };
  const thaw = Promise.withResolvers<typeof up>();
  const call = vi.fn(() => thaw.promise);
  const core = new CoreClient({ call } as never, { isCurrent: true, isFull: false }, undefined, up as never);
  const state = () => core.health().then(() => core.latest.token.state);
  const first = state();
  await vi.runAllTimersAsync();
  // No time passes from here on.
  expect([await first, await state(), await state()]).toEqual(['away', 'away', 'away']);
  expect(call).toHaveBeenCalledTimes(1);
  thaw.resolve(up);
  await vi.advanceTimersByTimeAsync(0);
  expect(await state()).toBe('up');
});
