/** Lets a device tell its own recovery by contacts from somebody else's, of which it must warn. */
import type { Vault } from '#client';
import * as v from '#protocol/schema';
import { isTolerable } from '../fleet/candidate-fleets.ts';

export const requestSchema = v.object({ digest: v.string(), untilMs: v.number() });
type OwnRequest = v.Output<typeof requestSchema>;

/**
 * Calls `Vault.recoverWithContacts`, and remembers that this device made the request. @param remember called
 * if this call has announced the recovery
 */
export async function askContacts(
  vault: Vault,
  codes: readonly string[],
  clock: () => number,
  remember: (request: OwnRequest) => void,
): ReturnType<Vault['recoverWithContacts']> {
  const before = await announcedDigests(vault);
  const got = await vault.recoverWithContacts(codes);
  if (got.kind !== 'waiting' || before === undefined) return got;
  const [digest, another] =
    (await announcedDigests(vault))?.filter((digest) => !before.includes(digest)) ?? [];
  // If somebody else asked at the same time, both count as a stranger's.
  if (digest !== undefined && another === undefined) remember({ digest, untilMs: clock() + got.waitMs });
  return got;
}

async function announcedDigests(vault: Vault): Promise<readonly string[] | undefined> {
  try {
    return (await vault.announced())
      .filter(({ method }) => method.kind === 'contacts')
      .map(({ digest }) => digest);
  } catch (error) {
    if (isTolerable(error)) return undefined;
    throw error;
  }
}
