import { expect } from 'vitest';
import type { Vault } from '../../src/client/index.ts';
import type { MemoryFleet } from '../../src/client/testing/index.ts';

/** A device that cannot send this request during a change. By default it so holds the votes. */
export async function cutShort(
  fleet: MemoryFleet,
  change: (vault: Vault) => Promise<unknown>,
  request = 'activate',
): Promise<Vault> {
  const { fetch } = fleet.optionsFor('dana');
  let isCut = true;
  const vault = await fleet.connect('dana', {
    fetch: (url, init) =>
      isCut && url.endsWith(request) ? Promise.reject(new TypeError('offline')) : fetch(url, init),
  });
  await expect(change(vault)).rejects.toMatchObject({ code: 'no-quorum' });
  isCut = false;
  return vault;
}
