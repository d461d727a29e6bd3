/** Makes a recovery code, removes a passkey, and cancels announced changes. */
import type { AccountState, ActionResult, CancelResult, Passkey, PendingChange } from '#client';
import { escapeInvisible, fail } from '#protocol/base';
import type { ConfirmLoss } from '../ui.ts';
import { unlockCurrent } from './passcode.ts';
import { usedKey } from './recipient.ts';
import { expectDone, warnOf } from './results.ts';
import { readState, requireWritable, resumeChanges, type Session } from './session.ts';
import { type Unlock, unlock } from './unlock.ts';

const REPLACED =
  'You have a recovery code already. A new one replaces it, and the one on your paper stops working.';
const EARLIER_KEY = 'It opens an earlier backup key, so the backups made with that key may be lost for good.';

/** Tells whether this device has the account's key, its owner key or a cancel key for it. */
export const isOwnersDevice = ({ screen, needsUnlock }: AccountState): boolean =>
  screen === 'on' || needsUnlock === true;

/**
 * Creates a recovery code, shows it, and deposits the backup key under it.
 * @param confirm called if the account has a recovery code already
 */
export async function makeRecoveryCode(
  session: Session,
  how: Unlock,
  show: (code: string) => void,
  confirm: ConfirmLoss,
): Promise<void> {
  const {
    methods,
    reading: { hasRecoveryCode },
  } = await readState(session);
  await requireWritable(session);
  if (hasRecoveryCode)
    await confirm(
      methods.some(({ kind }) => kind === 'recovery-code') ? REPLACED : `${REPLACED} ${EARLIER_KEY}`,
    );
  await unlockCurrent(session, how);
  await addRecoveryCode(session, show, hasRecoveryCode);
}

/** @param show called before the code is deposited, so that no code becomes active that nobody has seen */
export async function addRecoveryCode(
  { account, log }: Session,
  show: (code: string) => void,
  mayReplace: boolean,
): Promise<void> {
  const recoveryCode = account.newRecoveryCode();
  show(recoveryCode);
  log('depositing the backup key under the recovery code');
  expectDone(await account.addMethod({ recoveryCode }, { accept: mayReplace ? ['recovery-code'] : [] }));
}

export async function listPasskeys(session: Session): Promise<readonly Passkey[]> {
  await resumeChanges(session);
  return (await session.account.overview()).methods.flatMap(({ passkey }) => passkey ?? []);
}

/**
 * Removes a passkey at once.
 * @param how another recovery method, if this device does not have the account's owner key
 * @throws `not-found` if the account has no such passkey, or several; `not-allowed` for the last recovery method
 */
export async function removePasskey(
  session: Session,
  name: string,
  how: Unlock,
  confirm: ConfirmLoss,
): Promise<void> {
  const { account } = session;
  await resumeChanges(session);
  const { methods } = await account.overview();
  const exact = methods.filter(({ passkey }) => passkey?.name === name);
  // Nobody can type an invisible character, or tell the Unicode forms of an accent apart.
  const plain = (text: string): string => escapeInvisible(text).normalize();
  const similar = methods.filter(({ passkey }) => passkey && plain(passkey.name) === plain(name));
  const [found, another] = exact.length > 0 ? exact : similar;
  if (found === undefined || another !== undefined)
    return fail(
      'not-found',
      `${found ? 'more than one passkey' : 'no passkey'} of this account is called "${name}"`,
    );
  const isEarlier = !account.state.methods.some(({ id }) => id === found.id);
  await confirm(`This passkey will no longer open your backups.${isEarlier ? ` ${EARLIER_KEY}` : ''}`);
  if (!isOwnersDevice(account.state) || (await usedKey(account))?.ownerScalar === '')
    await unlockCurrent(session, how);
  expectDone(await account.removeMethod(found.id));
}

/**
 * Cancels every announced change of the account. With this device's owner key or cancel key, that needs no input.
 * @param list called with what is announced, before the person is asked for anything
 * @returns what became of each change
 */
export async function cancelAnnounced(
  session: Session,
  how: Unlock,
  list: (waiting: readonly PendingChange[]) => void,
): Promise<readonly CancelResult[]> {
  const { account, log } = session;
  const state = await readState(session);
  const waiting = await (await account.vault()).announced();
  list(waiting);
  if (waiting.length === 0) return [];
  const outcomesOf = (result: ActionResult): readonly CancelResult[] =>
    result.cancellations ?? expectDone(result).cancellations ?? [];
  const isDone = ({ outcome }: CancelResult): boolean => outcome !== 'skipped';
  const tried = isOwnersDevice(state) ? await account.cancelPendingChanges() : undefined;
  const isKeyOutdated = tried?.kind === 'refused' && tried.reason === 'needs-unlock';
  const first = tried && !isKeyOutdated ? outcomesOf(tried) : undefined;
  if (first?.every(isDone)) return first;
  if (first !== undefined) log('a change waits in another fleet, under another key: looking for that key');
  const unlocking = unlock({ ...session, log: () => undefined }, how);
  const { cancellations = [] } = (await (first ? unlocking.catch(warnOf(log)) : unlocking)) ?? {};
  return [
    ...[...(first ?? []), ...cancellations].filter(isDone),
    ...outcomesOf(await account.cancelPendingChanges()),
  ];
}
