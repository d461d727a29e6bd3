/**
 * Resumes what this browser left unfinished: a success that too few nodes know, a deposit, an announcement.
 */

import { ALL_WAYS, type VaultClient } from '#client';
import { isTolerable } from '../device/fleet/find.ts';

/**
 * What cannot be finished now stays saved, and hinders nothing else.
 * @returns the seconds until what was announced here is active; undefined if nothing waits
 */
export async function resumePending(client: VaultClient): Promise<number | undefined> {
  let longest: number | undefined;
  // The passcode last. A new one has another owner, and then the others would have to wait again.
  for (const way of ALL_WAYS.toReversed()) {
    try {
      await client.push(way);
      const done = await client.finish(way);
      if (done?.kind === 'waiting') longest = Math.max(longest ?? 0, done.secondsLeft);
    } catch (error) {
      if (!isTolerable(error)) throw error;
    }
  }
  return longest;
}
