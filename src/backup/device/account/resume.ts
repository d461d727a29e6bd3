/**
 * Continues what this device began and did not finish, whenever another command runs: a success that too few
 * nodes know about, a registration, or an announced replacement. It makes no guess and asks for nothing.
 */

import { type Deposited, PASSCODE, RECOVERY_CODE, type Vault, type VaultClient, type WayIn } from '#client';
import { equalBytes } from '#protocol/base';
import { isTolerable } from '../fleet/candidate-fleets.ts';
import { describeSeconds, wayName } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import type { Profile } from '../state.ts';
import type { Log } from '../ui.ts';
import { depositAt } from './account.ts';
import { recipientOfNote } from './deposit-outcome.ts';

/** Few commands find a pending operation, and this module loads the code of age. */
const loadOwner = () => import('./local-keys.ts');

/** @returns the updated profile */
export async function resumePending(
  home: DeviceHome,
  profile: Profile,
  session: Pick<Vault, 'client' | 'entry'>,
  log: Log,
): Promise<Profile> {
  await finish(session.client, RECOVERY_CODE, log);
  const outcome = await finish(session.client, PASSCODE, log);
  const settled = await adoptPendingKey(home, profile, session.client, log);
  if (settled !== undefined || outcome?.kind !== 'deposited') return settled ?? profile;
  // If the key moved, a deletion in the old fleet does not change where the key is now.
  if (profile.backup !== undefined && profile.backup.fleet !== session.client.fleet) return profile;
  const recipient = recipientOfNote(outcome.note);
  if (recipient === profile.backup?.recipient) return profile;
  const { backup: _, ...rest } = profile;
  const { withCurrentKey } = await loadOwner();
  const now =
    recipient === undefined ? rest : withCurrentKey(profile, { backup: depositAt(session, recipient) });
  await home.save(now);
  log(
    `finished an earlier change: ${recipient === undefined ? 'the backup key is deleted' : PASSCODE_ACTIVE}`,
  );
  return now;
}

const PASSCODE_ACTIVE = 'the passcode that you chose then is in force';

/**
 * Takes over the backup key that this device began to deposit, if it is active. The command may have been
 * killed before it could do so. (Otherwise the device would back up for the earlier key, which nobody keeps
 * any more.)
 * @returns undefined if there is nothing to take over
 */
async function adoptPendingKey(
  home: DeviceHome,
  profile: Profile,
  client: VaultClient,
  log: Log,
): Promise<Profile | undefined> {
  const { begun = [], ...rest } = profile;
  const here = begun.filter(({ backup }) => backup.fleet === client.fleet);
  if (here.length === 0) return undefined;
  const { withCurrentKey, ownerOfScalar } = await loadOwner();
  const active = await tolerating(log, () => client.registration(PASSCODE));
  const found =
    active && here.find(({ owner }) => equalBytes(active.core.ownerKey, ownerOfScalar(owner).publicKey));
  if (found === undefined) return undefined;
  const now = withCurrentKey(rest, found);
  await home.save(now);
  if (found.owner !== profile.owner) log(`finished an earlier change: ${PASSCODE_ACTIVE}`);
  return now;
}

async function finish(client: VaultClient, way: WayIn, log: Log): Promise<Deposited | undefined> {
  const outcome = await tolerating(log, async () => {
    await client.push(way);
    return await client.finish(way);
  });
  const waits = outcome !== undefined && describe(outcome, wayName(way));
  if (waits) log(waits);
  return outcome;
}

async function tolerating<T>(log: Log, work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    if (!isTolerable(error)) throw error;
    log(`an earlier change is saved, and not finished yet: ${error.message}`);
    return undefined;
  }
}

function describe(outcome: Deposited, name: string): string | undefined {
  switch (outcome.kind) {
    case 'deposited':
      return undefined;
    case 'waiting':
      return `the announced change of your ${name} waits ${describeSeconds(outcome.secondsLeft)} more`;
    case 'superseded':
      return `another device changed your ${name} first: the change that this device began has no effect`;
    case 'refused':
    case 'unfinished':
      return outcome.refusals.some(({ refusal }) => refusal.refused === 'cancelled')
        ? `the owner of the account objected to the change of the ${name} that was begun here: it is dropped`
        : `the change of your ${name} that was begun here is not done: ${outcome.agreed?.message ?? 'too few nodes accepted it'}`;
  }
}
