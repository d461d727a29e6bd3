import { expect } from 'vitest';
import type { ConnectOptions, Vault } from '../../src/client/index.ts';
import type { MemoryFleet } from '../../src/client/platforms/testing/index.ts';

/**
 * Runs a change on a device that cannot send one kind of request. By default that is the activation, so the
 * device is left holding the votes.
 */
export async function interruptedChange(
  fleet: MemoryFleet,
  change: (vault: Vault) => Promise<unknown>,
  request = 'activate',
  options: Partial<ConnectOptions> = {},
): Promise<Vault> {
  const { fetch } = fleet.optionsFor('dana');
  let isInterrupted = true;
  const vault = await fleet.connect('dana', {
    ...options,
    fetch: (url, init) =>
      isInterrupted && url.endsWith(request) ? Promise.reject(new TypeError('offline')) : fetch(url, init),
  });
  await expect(change(vault)).rejects.toMatchObject({ code: 'no-quorum' });
  isInterrupted = false;
  return vault;
}

/**
 * Connects a device that pauses once before it sends a request, while another device acts.
 * @param request such as `register`
 * @param skipped how many such requests pass first
 */
export function pausedAt(
  fleet: MemoryFleet,
  request: string,
  meanwhile: () => Promise<unknown>,
  skipped = 0,
): Promise<Vault> {
  const { fetch } = fleet.optionsFor('dana');
  let left = skipped;
  let pause: Promise<unknown> | undefined;
  return fleet.connect('dana', {
    async fetch(url, init) {
      // The client may send a slow request to a second node too.
      if (url.endsWith(request) && left-- <= 0) {
        pause ??= meanwhile();
        await pause;
      }
      return fetch(url, init);
    },
  });
}
