/** Sets the first passcode of the account, and changes it. */

import {
  ALL_WAYS,
  choosePasscode,
  DEFAULT_POLICY,
  type DepositOptions,
  ownerOf,
  PASSCODE,
  type Policy,
  type RemoveOptions,
  type ResetOrder,
  type VaultClient,
} from '#client';
import type { NewSecretPrompt } from '#platform/prompts';
import { fail, type Secret, unlessLost } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import { type BackupKey, generateBackupKey, recipientOf } from '../../format/key.ts';
import { type DeviceSession, withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import { CONFIRMED, type ConfirmLoss, type Log } from '../ui.ts';
import { depositAt, opensKeyOf, warnOfEarlierKey } from './account.ts';
import { depositKey } from './deposit.ts';
import { ownerIn, withBackupKey, withPendingDeposit } from './local-keys.ts';
import { recoverKey, type Unlock } from './recovery.ts';

export interface ReplaceOptions {
  /**
   * Replaces the account's key. At once if this device has the account's owner key, otherwise after the
   * waiting time.
   */
  readonly replace?: boolean;
  /**
   * The tenant's reset order. It takes effect after its waiting time, even against an
   * objection.
   */
  readonly freed?: ResetOrder;
  /** A backup key that the person has. If it is the account's, the passcode is active at once. */
  readonly given?: BackupKey;
  /** Called if the account's passcode opens another key, which the fleet then forgets. */
  readonly confirm?: ConfirmLoss;
}

/**
 * Makes a backup key, or takes the given one, and deposits it under a new passcode.
 * @param policy where it differs from the client's default
 * @param options for an account that has a key already
 * @throws `not-allowed` if the account has a key already; `weak-passcode`; `cooling-off`, `no-quorum`
 */
export async function setPasscode(
  home: DeviceHome,
  askNew: NewSecretPrompt,
  log: Log,
  policy: Partial<Policy> = {},
  { replace = false, freed, given, confirm = CONFIRMED }: ReplaceOptions = {},
): Promise<Deposit> {
  const { backup: known } = await home.load();
  if (!replace && known !== undefined)
    return fail('not-allowed', 'this account has a passcode: holdfast passcode change');
  const set = async (session: DeviceSession) => {
    const { client, profile } = session;
    // An earlier deposit was just finished: an interrupted one, or one that was announced. (Otherwise the
    // command that a person repeats after the waiting time would make yet another key, and wait again.)
    const { backup: now } = profile;
    if (given === undefined && now !== undefined && now.recipient !== known?.recipient) return now;
    // Do not replace another device's key without being asked, because it opens the existing backups.
    const asked = client.registration(PASSCODE);
    const replaces = await (replace ? asked.catch(unlessLost) : asked);
    if (!replace && replaces !== undefined) {
      return fail(
        'not-allowed',
        'this account has a backup key already: bring it to this device with holdfast restore, or holdfast passcode change',
      );
    }
    client.requireRegistering();
    if (replaces !== undefined && !(given && opensKeyOf(replaces, ownerOf(given).publicKey)))
      await confirm(
        `${given ? NOT_THE_KEY : 'This replaces your backup key with a new one.'} ${KEY_LOSS_WARNING}`,
      );
    const input = await askNewPasscode(askNew, profile.user);
    log(`depositing ${given === undefined ? 'a new' : 'your'} backup key with the fleet`);
    const key = given ?? generateBackupKey();
    // A new backup key has a new owner key. The previous owner key approves it, if this device has it.
    const owner = given === undefined || freed ? ownerIn(profile) : ownerOf(given);
    const reset = freed?.statementsFor(client.fleet);
    const options = {
      policy: { ...DEFAULT_POLICY, ...policy },
      ...(owner && { owner }),
      ...(reset && { freed: reset }),
    };
    if (reset !== undefined) await removeOthers(client, { freed: reset, ...(owner && { owner }) });
    const backup = await depositPasscode(home, session, key, input, options);
    // The new key is active, so a failure here must not end the command as if the deposit had failed.
    const warnUnknown = () =>
      log('the nodes did not say whether other ways in still open the earlier key: see holdfast status');
    if (replace) await client.activeWays().then((ways) => warnOfEarlierKey(ways, log), warnUnknown);
    if (profile.key && given === undefined)
      log('this device still keeps your earlier key: restore uses it for the backups made so far');
    return backup;
  };
  // Registers in the active fleet, even if this device used a retiring one, because a new key has nothing to
  // move.
  return withSession(home, log, set, 'active');
}

const NOT_THE_KEY =
  'This is not the backup key of your account (is a digit wrong?), and it replaces that key.';
const KEY_LOSS_WARNING =
  'No passcode will open the backups made so far. Without a recovery code, a passkey or a copy of the present key, they are lost for good.';
const OTHER_KEY =
  'you opened an earlier backup key. A new passcode puts it back, and the fleet forgets the newer key. If you made backups with that one, restore them first.';

/**
 * Deposits the same backup key under another passcode. It is active at once, because whoever has the backup
 * key is the owner.
 * @param unlock the old passcode, or the recovery code
 * @throws errors of recovering; `weak-passcode`
 */
export function changePasscode(
  home: DeviceHome,
  unlock: Unlock,
  askNew: NewSecretPrompt,
  log: Log,
  confirm: ConfirmLoss = async (loss) => log(`warning: ${loss}`),
): Promise<Deposit> {
  return withSession(home, log, async (session) => {
    const { client, profile } = session;
    client.requireRegistering();
    const { key, authority } = await recoverKey(client, unlock, log);
    const replaces = await client.registration(PASSCODE);
    if (replaces !== undefined && !opensKeyOf(replaces, ownerOf(key).publicKey)) await confirm(OTHER_KEY);
    const input = await askNewPasscode(askNew, profile.user);
    log('depositing the backup key under the new passcode');
    return depositPasscode(home, session, key, input, {
      policy: replaces?.core.policy ?? DEFAULT_POLICY,
      authority,
    });
  });
}

/** Saves the key as pending first, because the command may be killed after the fleet has taken it. */
async function depositPasscode(
  home: DeviceHome,
  session: DeviceSession,
  key: BackupKey,
  input: Secret<Uint8Array>,
  options: DepositOptions,
): Promise<Deposit> {
  const { client, profile } = session;
  const backup = depositAt(session, await recipientOf(key));
  await home.save(await withPendingDeposit(profile, key, backup));
  await depositKey(client, PASSCODE, key, input, options);
  await home.save(await withBackupKey(profile, key, backup));
  return backup;
}

/**
 * Removes the other ways in, which somebody else made. Otherwise their owner key would still control the
 * account.
 */
async function removeOthers(client: VaultClient, by: RemoveOptions): Promise<void> {
  for (const way of ALL_WAYS) {
    if (way !== PASSCODE && (await client.holds(way)) !== 'nothing') await client.remove(way, by);
  }
}

/** @throws `weak-passcode` */
export async function askNewPasscode(askNew: NewSecretPrompt, user: string): Promise<Secret<Uint8Array>> {
  const check = (typed: string) => choosePasscode(typed, [user]);
  return check(await askNew(check));
}
