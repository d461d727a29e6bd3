/**
 * Deletes the backup key from the fleet. Afterwards only those who have the key can open existing backups.
 */
import {
  ALL_WAYS,
  type Owner,
  type RemoveOptions,
  type ResetOrder,
  type VaultClient,
  type WayIn,
} from '#client';
import { type DeviceSession, withSession } from '../fleet/connect.ts';
import { describeSeconds, wayName } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import { deduplicate, type Log } from '../ui.ts';
import { expectDeposited } from './deposit-outcome.ts';
import { ownerIn } from './local-keys.ts';
import { askEachOnce, type Prompts, promptFor, recoverKey } from './recovery.ts';

export interface Deletion {
  readonly way: WayIn['kind'];
  readonly done: boolean;
  /** For an announced deletion. */
  readonly secondsLeft?: number;
}

/**
 * Deletes all ways in. This happens at once if the person opens one of them, or if this device has the owner
 * key. Otherwise each deletion is announced, and the same command performs it after the waiting time. It
 * deletes in every fleet that may hold a key, because a key left in an older fleet would keep the account
 * from starting again.
 * @param ask how to ask for each way in that the person has
 * @param freed the tenant's reset order, if a stranger registered the account. It takes
 *   effect after its waiting time, even against an objection.
 * @throws errors of recovering, before anything is deleted in that fleet
 */
export async function deleteKey(
  home: DeviceHome,
  ask: Prompts,
  rawLog: Log,
  freed?: ResetOrder,
): Promise<readonly Deletion[]> {
  const log = deduplicate(rawLog);
  const prompts = { ...askEachOnce(ask), ...(freed && { freed }) };
  const own = ownerIn(await home.load());
  return withSession(home, log, async (first) => {
    const deletions = [...(await deleteIn(home, first, own, prompts, log))];
    for (const { fleet } of first.otherFleets) {
      deletions.push(
        ...(await withSession(home, log, (other) => deleteIn(home, other, own, prompts, log), fleet.id)),
      );
    }
    // While a deletion waits in any fleet, the next run of the command needs the owner key.
    if (deletions.every(({ done }) => done)) {
      const { owner: _, ...rest } = await home.load();
      await home.save(rest);
    }
    return deletions;
  });
}

async function deleteIn(
  home: DeviceHome,
  { client, profile }: DeviceSession,
  own: Owner | undefined,
  ask: Prompts & { readonly freed?: ResetOrder },
  log: Log,
): Promise<readonly Deletion[]> {
  const reset = ask.freed?.statementsFor(client.fleet);
  const held: WayIn[] = [];
  let owner = own;
  for (const way of ALL_WAYS) {
    const holds = await client.holds(way);
    if (holds === 'nothing' || (holds === 'votes' && !reset)) continue;
    held.push(way);
    const typed = promptFor(way, ask);
    if (typed !== undefined && holds === 'registration')
      owner = (await recoverKey(client, { way, ask: typed }, log)).authority.opened.owner;
  }
  const deletions: Deletion[] = [];
  // Deleting the passcode uses up the order, so it comes last.
  for (const way of reset ? held.reverse() : held) {
    log(`deleting the backup key under your ${wayName(way)}`);
    deletions.push(
      await remove(client, way, { ...(owner && { owner }), ...(reset && { freed: reset }) }, log),
    );
  }
  if (deletions.every(({ way, done }) => way !== 'passcode' || done)) {
    const { backup: _, ...rest } = profile;
    await home.save(rest);
    if (rest.key)
      log('this device still keeps the key, which opens your backups. To remove it: holdfast key --forget');
  }
  return deletions;
}

async function remove(client: VaultClient, way: WayIn, by: RemoveOptions, log: Log): Promise<Deletion> {
  const outcome = await client.remove(way, by);
  if (outcome.kind === 'waiting') {
    const { secondsLeft } = outcome;
    log(
      `announced: to delete the backup key under your ${wayName(way)}, run this command again in ${describeSeconds(secondsLeft)}`,
    );
    return { way: way.kind, done: false, secondsLeft };
  }
  expectDeposited(outcome);
  return { way: way.kind, done: true };
}
