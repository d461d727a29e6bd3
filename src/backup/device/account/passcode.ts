/** Sets the first passcode of the account, and changes it. */

import {
  choosePasscode,
  DEFAULT_POLICY,
  ownerOf,
  PASSCODE,
  type Policy,
  type ReplacedKeyOptions,
  type ResetOrder,
  SECRETS,
  type StoreOptions,
} from '#client';
import type { NewSecretPrompt } from '#platform/prompts';
import { fail, unlessLost } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import { type BackupKey, generateBackupKey, recipientOf } from '../../format/key.ts';
import { type DeviceSession, withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import { moveTo } from '../move/move.ts';
import { CONFIRMED, type ConfirmLoss, type Log } from '../ui.ts';
import { depositAt, opensKeyOf, warnOfEarlierKey } from './account.ts';
import { explainChange } from './change-errors.ts';
import { localKey, ownerIn, withBackupKey, withPendingDeposit } from './local-keys.ts';
import { recoverKey, type Unlock } from './recovery.ts';

export interface ReplaceOptions extends ReplacedKeyOptions {
  /**
   * Replaces the account's key. At once if this device has the account's owner key, otherwise after the
   * waiting time.
   */
  readonly replace?: boolean;
  /** The tenant's reset order. It takes effect after its waiting time, even if the key's holder cancels. */
  readonly resetOrder?: ResetOrder;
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
  { replace = false, resetOrder, given, confirm = CONFIRMED, allowReplacedKey = false }: ReplaceOptions = {},
): Promise<Deposit> {
  const { backup: known } = await home.load();
  if (!replace && known !== undefined)
    return fail('not-allowed', 'this account has a passcode: holdfast passcode change');
  const set = async (session: DeviceSession) => {
    const { account, profile } = session;
    // An earlier deposit was just finished: an interrupted one, or one that was announced. (Otherwise the
    // command that a person repeats after the waiting time would make yet another key, and wait again.)
    const { backup: now } = profile;
    if (given === undefined && now !== undefined && now.recipient !== known?.recipient) return now;
    // Do not replace another device's key without being asked, because it opens the existing backups.
    if (!replace && (await account.registration(PASSCODE)) !== undefined) {
      return fail(
        'not-allowed',
        'this account has a backup key already: bring it to this device with holdfast restore, or holdfast passcode change',
      );
    }
    await account.requireWritable();
    const secrets = replace ? await confirmReplacement(session, given, confirm, log) : undefined;
    const passcode = await askNewPasscode(askNew, profile.user);
    // Only the active fleet takes the secrets under the new key.
    if (secrets?.mustMove) await moveTo(home, session, secrets.key, log);
    log(`depositing ${given === undefined ? 'a new' : 'your'} backup key with the fleet`);
    // A new backup key has a new owner key. The previous owner key approves it, if this device has it.
    const owner = given === undefined || resetOrder ? ownerIn(profile) : undefined;
    const backup = await depositPasscode(home, session, given ?? generateBackupKey(), passcode, {
      policy: { ...DEFAULT_POLICY, ...policy },
      replace: secrets?.key.reveal() ?? replace,
      keepContacts: false,
      allowReplacedKey,
      ...(owner && { owner }),
      ...(resetOrder && { resetOrder }),
      report: (items) =>
        items === undefined
          ? log(
              'the nodes did not say whether other recovery methods still open the earlier key: see holdfast status',
            )
          : warnOfEarlierKey(
              items.map(({ kind }) => kind),
              log,
            ),
    });
    if (profile.key && given === undefined)
      log('this device still keeps your earlier key: restore uses it for the backups made so far');
    return backup;
  };
  // Registers in the active fleet, even if this device used a retiring one, because a new key has nothing to
  // move.
  return withSession(home, log, set, 'active');
}

/**
 * Asks before the account's key is replaced, in whichever fleet it is.
 * @returns the key that opens the account's secrets, if there are any and they can come along
 */
async function confirmReplacement(
  { vault, profile, fleet }: DeviceSession,
  given: BackupKey | undefined,
  confirm: ConfirmLoss,
  log: Log,
): Promise<{ readonly key: BackupKey; readonly mustMove: boolean } | undefined> {
  const methods = await vault.account.methods();
  const [passcode, secrets] = [PASSCODE, SECRETS].map((wanted) =>
    methods.find(({ method }) => method === wanted),
  );
  // A passcode whose record is lost is not among the methods, and may come back.
  const replaces = passcode?.registration ?? (await vault.account.registration(PASSCODE).catch(unlessLost));
  if (replaces === undefined) return undefined;
  const isCurrent = (key: BackupKey): boolean => opensKeyOf(replaces, ownerOf(key).publicKey);
  if (given && isCurrent(given)) return undefined;
  // A given key that is not the account's may be mistyped, so it waits.
  const kept = given ? undefined : localKey(profile);
  const key = kept && isCurrent(kept) ? kept : undefined;
  if (secrets && key === undefined) log(SECRETS_STAY);
  await confirm(
    `${given ? NOT_THE_KEY : 'This replaces your backup key with a new one.'} ${KEY_LOSS_WARNING}`,
  );
  return secrets && key && { key, mustMove: secrets.fleet !== fleet.fleet.id };
}

const SECRETS_STAY =
  'warning: an app keeps secrets in this account, and the new key will not open them. To take them along, use holdfast rotate instead';
const NOT_THE_KEY =
  'This is not the backup key of your account (is a digit wrong?), and it replaces that key.';
const KEY_LOSS_WARNING =
  'No passcode will open the backups made so far. Without a recovery code, a passkey or a copy of the present key, they are lost for good.';
const ROTATED_OUT =
  'you opened a key that a rotation has replaced, and that a thief may have. Finish the rotation with its new passcode: holdfast rotate --finish. Only if that passcode is lost, print the old key (holdfast key), put it back (holdfast passcode set --with-key --allow-replaced-key), and rotate again';
const OTHER_KEY =
  'you opened an earlier backup key. A new passcode puts it back, and the fleet forgets the newer key. If you made backups with that one, restore them first.';
const WAITS_FIRST = 'The change is announced and waits, unless you pass --allow-replaced-key.';

/**
 * Deposits the same backup key under another passcode. It is active at once, unless the passcode opens a newer key.
 * @param unlock the old passcode, or the recovery code
 * @param allowReplacedKey whether an earlier key takes the place of the newer one at once
 * @throws errors of recovering; `weak-passcode`
 */
export function changePasscode(
  home: DeviceHome,
  unlock: Unlock,
  askNew: NewSecretPrompt,
  log: Log,
  confirm: ConfirmLoss = async (loss) => log(`warning: ${loss}`),
  allowReplacedKey = false,
): Promise<Deposit> {
  return withSession(home, log, async (session) => {
    const { account, vault, profile } = session;
    await account.requireWritable();
    const { key } = await recoverKey(vault, unlock, log);
    const isOtherKey = (await account.checkOwner(ownerOf(key)).catch(unlessLost)) === 'replaced';
    if (isOtherKey && (await account.lastRotation()) !== 'none') fail('not-allowed', ROTATED_OUT);
    if (isOtherKey) await confirm(allowReplacedKey ? OTHER_KEY : `${OTHER_KEY} ${WAITS_FIRST}`);
    const passcode = await askNewPasscode(askNew, profile.user);
    log('depositing the backup key under the new passcode');
    return depositPasscode(home, session, key, passcode, { replace: isOtherKey, allowReplacedKey });
  });
}

function depositPasscode(
  home: DeviceHome,
  session: DeviceSession,
  key: BackupKey,
  passcode: string,
  options: StoreOptions,
): Promise<Deposit> {
  return depositKey(home, session, key, () =>
    session.vault.store(passcode, key.reveal(), options).catch(explainChange),
  );
}

/** Saves the key as pending first, because the command may be killed after the fleet has taken it. */
export async function depositKey(
  home: DeviceHome,
  session: DeviceSession,
  key: BackupKey,
  store: () => Promise<void>,
): Promise<Deposit> {
  const profile = await home.load();
  const backup = depositAt(session, await recipientOf(key));
  await home.save(await withPendingDeposit(profile, key, backup));
  await store();
  await home.save(await withBackupKey(profile, key, backup));
  return backup;
}

/**
 * Asks for a new passcode, and checks its strength.
 * @throws `weak-passcode`
 */
export async function askNewPasscode(askNew: NewSecretPrompt, user: string): Promise<string> {
  const check = (typed: string) => choosePasscode(typed, [user]);
  const passcode = await askNew(check);
  await check(passcode);
  return passcode;
}
