/**
 * Loads what the pages show besides the state of the `BackupAccount`: the history, and the details of each
 * method.
 */

import type { AccountScreen, Registration, Vault } from '#client';
import { HoldfastError } from '#protocol/base';
import { type AccountStatus, describeAccount, passkeysOf } from '../device/account/account.ts';
import { forgetObsoleteKeys } from '../device/rotation/pending-keys.ts';
import { pendingKeysOf, setupWithoutPasscode } from './notes.ts';
import type { Session } from './session.ts';

export interface AccountDetails {
  /**
   * The screen at the time of loading. It selects the page, which must not change in the middle of a task.
   */
  readonly screen: AccountScreen;
  readonly vault: Vault;
  readonly status: AccountStatus;
  /** The account has a passcode, although `status` shows none: the nodes have lost its record. */
  readonly isRecordLost: boolean;
  /** The handle of the reset that this browser has requested. */
  readonly resetHandle: string | undefined;
  /** The domain whose passkeys this page may ask for; undefined if there are none for this page. */
  readonly relyingParty: string | undefined;
  /** The passcode's registration: active, locked, or a placeholder. */
  readonly registration: Registration | undefined;
}

/** Tells whether the person has a passcode, and no guess left at it. */
export const isUsedUp = ({ status }: AccountDetails): boolean =>
  status.registered && status.guessesLeft === 0 && !status.standIn;

/**
 * Finishes the changes that a closed tab began, refreshes the account's state, and reads the details.
 * @throws `no-quorum`, `untrusted-bundle`; what the state has as its problem
 */
export async function readDetails(session: Session): Promise<AccountDetails> {
  const { account } = session;
  // A stand-in passcode whose key went with its tab would leave an account that only a reset frees.
  if (!setupWithoutPasscode.read(session)) await (await account.vault()).account.resume();
  const { screen, methods, resetAtMs, problem } = await account.refresh();
  if (problem) throw new HoldfastError(problem.code, problem.detail);
  if (methods.length > 0) setupWithoutPasscode.clear(session);
  const vault = await account.vault();
  await forgetObsoleteKeys(pendingKeysOf(session), vault);
  const overview = await vault.account.overview();
  const passkeys = passkeysOf(overview.methods);
  // A fleet that does not answer must not close the page.
  const reset = resetAtMs === undefined ? undefined : await vault.pendingStartOver().catch(() => undefined);
  return {
    screen,
    vault,
    status: describeAccount(vault, overview),
    isRecordLost: overview.passcode.lost === true,
    resetHandle: reset?.handle,
    relyingParty: passkeys.find(({ origins }) => origins.includes(location.origin))?.relyingParty,
    registration: overview.passcode.registration,
  };
}
