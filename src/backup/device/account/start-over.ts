/** Begins the account again with a new key, for a person who has only the login. */
import type { StartOver } from '#client';
import type { NewSecretPrompt } from '#platform/prompts';
import { fail, isoSeconds } from '#protocol/base';
import type { Deposit } from '../../format/header.ts';
import { generateBackupKey } from '../../format/key.ts';
import { type DeviceSession, withSession } from '../fleet/connect.ts';
import type { DeviceHome } from '../home.ts';
import type { ConfirmLoss, Log } from '../ui.ts';
import { askNewPasscode, depositKey } from './passcode.ts';

const LOSS =
  "Starting over deletes your backup key, with its recovery code, passkeys, contacts and an app's secrets. Without a copy of that key, the backups made so far are lost for good.";

export function announceStartOver(home: DeviceHome, log: Log, confirm: ConfirmLoss): Promise<StartOver> {
  const announce = async ({ vault }: DeviceSession): Promise<StartOver> => {
    if ((await vault.pendingStartOver()) === undefined) await confirm(LOSS);
    return vault.startOver();
  };
  return withSession(home, log, announce, 'active');
}

/** @throws `not-allowed` unless it is announced; `cooling-off`; `weak-passcode` */
export function finishStartOver(
  home: DeviceHome,
  askNew: NewSecretPrompt,
  log: Log,
  confirm: ConfirmLoss,
): Promise<Deposit> {
  const finish = async (session: DeviceSession): Promise<Deposit> => {
    const { vault, profile } = session;
    const { untilMs } =
      (await vault.pendingStartOver()) ??
      fail(
        'not-allowed',
        'this device has nothing to finish: it has announced nothing, the owner has objected, or the account has changed. See holdfast status',
      );
    if (Date.now() < untilMs)
      fail('cooling-off', `the owner can object until ${isoSeconds(untilMs)}`, { untilMs });
    await confirm(LOSS);
    const passcode = await askNewPasscode(askNew, profile.user);
    const key = generateBackupKey();
    return depositKey(home, session, key, () => vault.finishStartOver(passcode, key.reveal()));
  };
  return withSession(home, log, finish, 'active');
}
