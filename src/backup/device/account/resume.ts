/**
 * Continues what this device began and did not finish, whenever another command runs: a success that too few
 * nodes know about, a registration, or an announced replacement. It makes no guess and asks for nothing.
 */

import { PASSCODE, type Resumed, type Vault } from '#client';
import { equalBytes } from '#protocol/base';
import { isTolerable } from '../fleet/candidate-fleets.ts';
import { describeSeconds, methodName } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import { forgetObsoleteKeys } from '../rotation/pending-keys.ts';
import type { Profile } from '../state.ts';
import type { Log } from '../ui.ts';
import { depositAt } from './account.ts';
import { describeHold } from './change-errors.ts';

/** Few commands find a pending operation, and this module loads the code of age. */
const loadOwner = () => import('./local-keys.ts');

/**
 * Resumes this device's pending operations.
 * @returns the updated profile
 */
export async function resumePending(
  home: DeviceHome,
  profile: Profile,
  vault: Vault,
  log: Log,
): Promise<Profile> {
  const resumed = await vault.account.resume();
  for (const change of resumed) {
    const state = describe(change);
    if (state !== undefined) log(state);
  }
  await forgetObsoleteKeys(home.pendingKeys, vault);
  const outcome = resumed.find(({ method }) => method === PASSCODE)?.outcome;
  const settled = await adoptPendingKey(home, profile, vault, log);
  if (settled !== undefined || outcome?.kind !== 'deposited') return settled ?? profile;
  // If the key moved, a deletion in the old fleet does not change where the key is now.
  if (profile.backup !== undefined && profile.backup.fleet !== vault.fleet.fleet.id) return profile;
  // A deletion has no note. That of an earlier release begins with the recipient, which `begun` has now.
  const recipient = outcome.note?.split(' ')[0];
  if (recipient?.startsWith('age1') === false) return profile;
  if (recipient === profile.backup?.recipient) return profile;
  const { backup: _, ...rest } = profile;
  const { withCurrentKey } = await loadOwner();
  const now =
    recipient === undefined ? rest : withCurrentKey(profile, { backup: depositAt(vault, recipient) });
  await home.save(now);
  log(
    `finished an earlier change: ${recipient === undefined ? 'the backup key is deleted' : PASSCODE_ACTIVE}`,
  );
  return now;
}

const PASSCODE_ACTIVE = 'the passcode that you chose then is active';

/**
 * Takes over the backup key that this device began to deposit, if it is active. The command may have been
 * killed before it could do so. (Otherwise the device would back up for the earlier key, which nobody keeps
 * any more.)
 * @returns undefined if there is nothing to take over
 */
async function adoptPendingKey(
  home: DeviceHome,
  profile: Profile,
  { account, fleet }: Vault,
  log: Log,
): Promise<Profile | undefined> {
  const { begun = [], ...rest } = profile;
  const here = begun.filter(({ backup }) => backup.fleet === fleet.fleet.id);
  if (here.length === 0) return undefined;
  const { withCurrentKey, ownerOfScalar } = await loadOwner();
  const active = await tolerating(log, () => account.registration(PASSCODE));
  const found =
    active && here.find(({ owner }) => equalBytes(active.core.ownerKey, ownerOfScalar(owner).publicKey));
  if (found === undefined) return undefined;
  const now = withCurrentKey(rest, found);
  await home.save(now);
  if (found.owner !== profile.owner) log(`finished an earlier change: ${PASSCODE_ACTIVE}`);
  return now;
}

const notFinished = ({ message }: Error): string =>
  `an earlier change is saved, and not finished yet: ${message}`;

async function tolerating<T>(log: Log, work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch (error) {
    if (!isTolerable(error)) throw error;
    log(notFinished(error));
    return undefined;
  }
}

function describe({ method, outcome }: Resumed): string | undefined {
  const name = methodName(method);
  switch (outcome.kind) {
    case 'failed':
      return notFinished(outcome.error);
    case 'deposited':
      return undefined;
    case 'waiting':
      if (outcome.onHold) return describeHold(outcome.secondsLeft);
      return `the announced change of your ${name} waits ${describeSeconds(outcome.secondsLeft)} more`;
    case 'superseded':
      return `another device changed your ${name} first: the change that this device began has no effect`;
    case 'refused':
    case 'unfinished':
      return outcome.refusals.some(({ refusal }) => refusal.refused === 'cancelled')
        ? `the owner of the account cancelled the change of the ${name} that was begun here: it is dropped`
        : `the change of your ${name} that was begun here is not done: ${outcome.agreed?.message ?? 'too few nodes accepted it'}`;
  }
}
