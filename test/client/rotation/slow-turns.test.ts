/**
 * Tests a rotation during a flood with the same login, when only some of a device's requests are served in
 * time.
 */
import { expect, test } from 'vitest';
import { NEW_PIN } from '../device.ts';
import { connectThrough, plainAccount, type Request } from './account.ts';

const hang = ({ init: { signal } }: Request): Promise<never> =>
  new Promise((_, reject) => signal?.addEventListener('abort', () => reject(signal.reason)));

/**
 * Returns a hook that serves this many reads of slots other than the passcode's, and further ones only after
 * those have timed out.
 */
function serving(count: number): (request: Request) => unknown {
  let served = 0;
  return (request) => {
    if (request.op !== 'status' || request.kind === 'passcode') return undefined;
    if (served >= count) return hang(request).finally(() => (served = 0));
    served += 1;
    return undefined;
  };
}

test('rotate finishes even if no single pass over all slots completes in time', async () => {
  const { fleet, key } = await plainAccount();
  const owner = await connectThrough(fleet, serving(11), { patienceMs: 2500 });
  expect(await owner.rotate(key, NEW_PIN)).toMatchObject({ unfinished: [] });
});

test('rotate gives up with no-quorum once a round of reads brings no answer', async () => {
  const { fleet, key } = await plainAccount();
  const silent = (request: Request) => request.kind === 'secrets' && hang(request);
  const owner = await connectThrough(fleet, silent, { patienceMs: 2500 });
  await expect(owner.rotate(key, NEW_PIN)).rejects.toMatchObject({ code: 'no-quorum' });
});
