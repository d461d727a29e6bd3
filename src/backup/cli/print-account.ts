/** Prints what the nodes say of an account, for `holdfast status`. */

import { EXIT, plainLine, print, printJson } from '#platform/output';
import { printTable } from '#platform/table';
import { systemClock } from '#protocol/base';
import { renameMembers } from '#protocol/schema';
import { describeAlert, newPasscodeCommand } from '../device/account/alerts.ts';
import { type AccountEvent, readableEvents } from '../device/account/events.ts';
import { type AccountStatus, dismissAlerts, readStatus } from '../device/account/status.ts';
import { lostVeto, warnOfOwnerKey } from '../device/account/veto.ts';
import { knownRisks } from '../device/backups/key-check.ts';
import { warnOfRisks } from '../device/backups/risks.ts';
import { describeSkipped, describeUnsettled, describeWait, formatDate } from '../device/format.ts';
import { describeEvent, describeEventGaps, TIME_UNKNOWN } from '../device/format-events.ts';
import type { CommonOptions } from './options.ts';
import { inAccount } from './unlock.ts';

const EVENTS_SHOWN = 12;

/** @param more further members for `--json` */
export function showAccount(options: CommonOptions & { dismiss?: true }, more: object): Promise<void> {
  return inAccount(options, async (session) => {
    const status = await readStatus(session);
    if (options.json) printJson({ ...accountJson(status), ...more });
    else printAccount(status, status.screen === 'on' && !session.account.state.needsUnlock);
    if (options.dismiss) await dismissAlerts(session, status.alerts);
    await warnOfOwnerKey(session);
    warnOfRisks(await lostVeto(session), session.log);
    if ((await knownRisks(session)).length > 0) process.exitCode = EXIT.keyAtRisk;
  });
}

function printAccount(account: AccountStatus, hasKey: boolean): void {
  const { alerts, registered, standIn, recoveryCode, passkeys, contacts } = account;
  for (const alert of alerts) print(`${alert.isUrgent ? 'URGENT' : 'Note'}: ${describeAlert(alert)}`);
  if (alerts.some(({ kind }) => kind === 'reset-order'))
    print('Your backup key stays valid (holdfast key). Deposit it again when the account has been reset.');
  if (alerts.length > 0) print('');
  if (standIn) print('This account has no passcode to remember.');
  else if (registered) printPasscode(account);
  else print('This account has no passcode. The first backup sets one.');
  if (registered && (standIn ? account.methods.length === 0 : account.guessesLeft === 0))
    print(nextWithoutPasscode(account, hasKey));
  if (recoveryCode) print(standIn ? 'There is a recovery code.' : 'There is a recovery code, too.');
  if (passkeys.length > 0) print(`Passkeys: ${plainLine(passkeys.join(', '))}.`);
  if (contacts) print('There are recovery contacts (holdfast contact list).');
  printNodes(account);
}

function printPasscode(account: AccountStatus): void {
  const { locked, guessesLeft, guessesUsed, guessesSkipped, nextGuess } = account;
  const guesses = locked
    ? 'LOCKED: all guesses are used up'
    : `${guessesLeft} ${guessesLeft === 1 ? 'guess' : 'guesses'} left, ${guessesUsed} used`;
  print(`Your passcode protects your backup key. ${guesses}.`);
  if (guessesSkipped !== undefined)
    print(
      `${describeSkipped(guessesSkipped)}${guessesLeft > 0 ? ' The right passcode resets the count.' : ''}`,
    );
  if (guessesLeft === 0 && !locked)
    print(`All guesses are used, and ${describeUnsettled(account.lockAwaits)}.`);
  if (nextGuess !== undefined)
    print(`The next guess is allowed ${describeWait(nextGuess.secondsLeft, systemClock())}.`);
}

function nextWithoutPasscode(account: AccountStatus, hasKey: boolean): string {
  const command = newPasscodeCommand(account, hasKey);
  if (hasKey) return `This device keeps your key, so restore asks for nothing here. Next: ${command}.`;
  return account.methods.length > 0
    ? `Next: ${command}.`
    : `There is no recovery code and no passkey. Perhaps another device of yours keeps the key: run holdfast status there. If none does, begin with a new key, which opens no backup made so far: ${command}.`;
}

function printNodes(account: AccountStatus): void {
  const { nodes, generation, guessesSkipped, unreachable, history, standIn } = account;
  print('');
  const noteOn = (node: (typeof nodes)[number]) =>
    !node.voting ? 'does not vote now' : node.generation < generation ? 'is behind' : '';
  printTable(
    ['node', standIn ? '' : 'guesses used', ''],
    [
      ...nodes.map((node) => [
        node.node,
        standIn ? '' : Math.max(0, node.tried - node.cleared - (guessesSkipped?.count ?? 0)),
        noteOn(node),
      ]),
      ...unreachable.map((node) => [node, '', 'did not answer']),
    ].map((row) => row.map((cell) => ({ text: String(cell) }))),
  );
  if (history.length === 0) return;
  print('');
  const events = readableEvents(history);
  for (const event of events.slice(0, EVENTS_SHOWN)) print(describe(event));
  const gaps = describeEventGaps(events);
  if (gaps !== undefined) print(gaps);
}

function describe(event: AccountEvent): string {
  const { timeMs, certain, nodes } = event;
  return plainLine(
    `${timeMs === 0 ? TIME_UNKNOWN.padEnd(16) : formatDate(timeMs)}  ${describeEvent(event)}${certain ? '' : ` Reported only by ${nodes.join(', ')}.`}`,
  );
}

/** The account as `--json` prints it. */
function accountJson(account: AccountStatus): object {
  return {
    ...renameMembers({ unreachable: 'silent' }, account),
    waiting: account.waiting.map((change) => ({ ...change, method: change.method.kind })),
  };
}
