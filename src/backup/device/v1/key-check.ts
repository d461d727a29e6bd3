/**
 * Checks before a backup that a fleet of release 0.1 keeps the key of this device (fleet.ts). Such a
 * fleet is about to be shut down, so a backup is refused if it does not answer.
 */

import { clientOf, countGuesses, PASSCODE, RECOVERY_CODE } from '#client/internal';
import { fail, HoldfastError } from '#protocol/base';
import { isTolerable } from '../account/results.ts';
import type { Session } from '../account/session.ts';
import type { BackupKeys, KeyCheck } from '../backups/keys.ts';
import { HOW_TO_MOVE, inKeyFleet, isV1Registration } from './fleet.ts';
import { isInV1Fleet } from './profile.ts';

const GONE = `the old fleet no longer keeps the backup key of this device. If another device has moved it, follow: ${HOW_TO_MOVE}`;
const UNSURE =
  'the passcode was replaced at some time, and a fleet of the older release cannot show whether the key stayed the same. Prove it once with your passcode: holdfast check TARGET';
const LOCKED = 'your passcode is locked, because all guesses are used up';

/**
 * Checks that a fleet of release 0.1 still keeps this device's key.
 * @returns undefined if the key is not in such a fleet
 */
export async function checkV1Key(
  session: Session,
  key: BackupKeys | undefined,
): Promise<KeyCheck | undefined> {
  if (key === undefined || !isInV1Fleet(session.profile)) return undefined;
  try {
    return await assess(inKeyFleet(session), key);
  } catch (error) {
    if (!isTolerable(error)) throw error;
    const advice = `Have it started with its old release, or, to leave it, ${HOW_TO_MOVE} (with --from OLD_PROFILE if this device no longer knows the old fleet)`;
    return refusing(
      error.code,
      `your backup key is in a fleet of an older release, which cannot be asked. ${advice}. The cause: ${error.message}`,
    );
  }
}

async function assess(
  { account, home, profile, log }: Session,
  key: BackupKeys,
): Promise<KeyCheck | undefined> {
  const vault = await account.vault();
  if (vault.fleet.fleet.id !== key.header.fleet)
    fail('wrong-fleet', 'the profile of this device names another fleet');
  const statuses = await Promise.all(
    [PASSCODE, RECOVERY_CODE].map((method) => clientOf(vault).status(method)),
  );
  const held = statuses.flatMap((status) =>
    status.registration?.core.tombstone === false ? [{ ...status, one: status.registration }] : [],
  );
  if (held.some(({ one }) => !isV1Registration(one))) return undefined;
  if (held.length === 0) return refusing('not-found', GONE);
  // An account that never had a second passcode never had a second key.
  const isFirstKey = statuses[0]?.registration?.generation === 1;
  const open = held.filter(
    (status) => !status.locked && countGuesses(vault.fleet, status, []).guessesLeft > 0,
  );
  if (open.length === 0)
    return refusing(
      'locked',
      `${LOCKED}, so nothing would open this backup. Begin with a new key in the new fleet: holdfast setup --profile FILE, and holdfast passcode set --new-key`,
    );
  if (!isFirstKey && !open.some(({ one }) => one.digest === profile.confirmed))
    return refusing('not-allowed', UNSURE);
  const { backup } = profile;
  if (backup !== undefined && backup.fleetFormat === undefined)
    await home.save({ ...profile, backup: { ...backup, fleetFormat: 1 } });
  log(
    `warning: your backup key is in a fleet of an older release. To leave it, ${profile.previous ? 'run: holdfast move' : HOW_TO_MOVE}`,
  );
  const risks =
    open.length < held.length
      ? [`${LOCKED}. Move with your recovery code: holdfast move --only-recovery-code`]
      : [];
  return { key: { ...key, header: { ...key.header, fleetFormat: 1 } }, risks };
}

const refusing = (code: HoldfastError['code'], message: string): KeyCheck => ({
  refusal: new HoldfastError(code, message),
  risks: [],
});
