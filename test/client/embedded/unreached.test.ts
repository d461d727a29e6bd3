/** Tests that a native app is told when a fleet does not answer. */
import { expect, test, vi } from 'vitest';
import { offline } from '../rotation/account.ts';
import { Phone } from './phone.ts';

test('a host gets the `onUnreached` callback, and an error in that callback fails no call', async () => {
  const phone = new Phone();
  const person = await phone.signUp();
  const { fleet: old } = await phone.fleet.connect(person.user);
  phone.fleet.replace();
  phone.isOffline = (url) => old.nodes.some((node) => url.startsWith(node.url));
  const onUnreached = vi.fn(offline);
  await person.connect({ fleet: 'active', onUnreached });
  expect(await person.vault.call('vault.announced')).toEqual([]);
  expect(onUnreached.mock.calls[0]).toContainEqual({
    fleet: old.fleet.id,
    code: 'no-quorum',
    message: expect.any(String),
  });
});
