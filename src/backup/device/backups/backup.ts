/**
 * Backs up a folder. The first backup makes the backup key and deposits it with the fleet under the passcode
 * (account/passcode.ts). Later backups do not need the person. If the fleet can be reached, it must still
 * keep the key (key-check.ts).
 */

import type { Policy } from '#client';
import type { NewSecretPrompt } from '#platform/prompts';
import { fail, isLapse } from '#protocol/base';
import { checkBackupPaths } from '../../create/archive.ts';
import { type Deposit, headerFor } from '../../format/header.ts';
import { localKey, recordKeyIn } from '../account/local-keys.ts';
import { setPasscode } from '../account/passcode.ts';
import { isTolerable } from '../fleet/candidate-fleets.ts';
import { withFleetKeys } from '../fleet/connect.ts';
import { whyStale } from '../fleet/keys.ts';
import type { DeviceHome } from '../home.ts';
import { describeUnmoved, moveWithKey } from '../move/move.ts';
import type { Log, Progress } from '../ui.ts';
import { requireRecoverableKey } from './key-check.ts';
import { RETIRING } from './key-health.ts';
import { type BackupOptions, DEFAULT_OPTIONS } from './preflight.ts';
import { type BackupResult, type Recipient, runBackup } from './run-backup.ts';

/**
 * Backs up a folder under the account's key. The first backup creates and deposits the key.
 * @param target a folder, created if missing, or `s3://BUCKET/PREFIX`
 * @param policy for the first deposit, where it differs from the client's default
 * @throws `other-than-before` if the backup looks like an accident, and errors of `writeVersion`
 */
export async function backUp(
  home: DeviceHome,
  folder: string,
  target: string,
  askNew: NewSecretPrompt,
  progress: Progress,
  policy: Partial<Policy> = {},
  options: BackupOptions = DEFAULT_OPTIONS,
): Promise<BackupResult> {
  await home.load();
  await checkBackupPaths(folder, target);
  const recipient = await recipientInFleet(home, progress.log, options.x25519, () =>
    setPasscode(home, askNew, progress.log, policy),
  );
  const stored = await runBackup(home, folder, target, recipient, progress, options);
  const hasMoved = await moveKeyIfLocal(home, progress.log);
  return hasMoved ? { ...stored, risks: stored.risks.filter((risk) => risk !== RETIRING) } : stored;
}

/**
 * Returns for whom this device encrypts, after the fleet was asked about that key.
 * @param deposit makes the key, if this device has none
 * @throws errors of `requireRecoverableKey`; `configuration` if this device has no key, and may make none
 */
export async function recipientInFleet(
  home: DeviceHome,
  log: Log,
  x25519: boolean | undefined,
  deposit = async (): Promise<Deposit> =>
    fail('configuration', 'this device has no backup key yet: make a backup, or run holdfast passcode set'),
): Promise<Recipient> {
  const { backup: before, overStale } = await home.load();
  if (overStale) await requireFreshFleetKeys(home, log);
  const risks = before === undefined ? [] : await requireRecoverableKey(home, log);
  const deposited = (await home.load()).backup ?? (await deposit());
  const profile = await home.load();
  return { header: headerFor(profile.backup ?? deposited, x25519), recordKey: recordKeyIn(profile), risks };
}

/**
 * If this device keeps the backup key, moves it to the newer fleet during a backup. A failure of the move
 * does not affect the backup.
 * @returns whether it moved
 */
async function moveKeyIfLocal(home: DeviceHome, log: Log): Promise<boolean> {
  const key = localKey(await home.load());
  if (key === undefined) return false;
  try {
    const moves = await moveWithKey(home, key, log);
    const hasMoved = moves.some(({ done }) => done);
    if (hasMoved) log('your backup key was moved to the newer fleet, under the same passcode');
    for (const move of moves) if (!move.done) log(describeUnmoved(move));
    return hasMoved;
  } catch (error) {
    if (!isTolerable(error)) throw error;
    log(`your backup key was not moved to the newer fleet yet: ${error.message}`);
    return false;
  }
}

/**
 * Checks that the fleet keys are current before new backups. A key that was recovered with keys that may be
 * outdated opens old backups, but must not encrypt new ones, because whoever withheld the newer bundles might
 * know it. Once a current bundle is seen, the restriction ends.
 * @throws `untrusted-bundle`
 */
function requireFreshFleetKeys(home: DeviceHome, log: Log): Promise<void> {
  return withFleetKeys(home, log, async (profile, keys) => {
    const why = whyStale(keys);
    if (why !== undefined)
      fail(
        'untrusted-bundle',
        `the fleet keys that this device used to recover its backup key may be out of date: ${why.message}`,
        {
          check: why.name,
          ...(isLapse(why) && { outOfDate: true }),
        },
      );
    const { overStale: _, ...rest } = profile;
    await home.save(rest);
  });
}
