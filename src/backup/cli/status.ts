/** `holdfast status`. */

import type { Command } from 'commander';
import { plainLine, plainPath, print, printJson, printTable, say } from '#platform/output';
import { systemClock } from '#protocol/base';
import { describeEvent, type HistoryEvent, pendingReset, readableHistory } from '../device/account/events.ts';
import type { AccountStatus } from '../device/account/status.ts';
import { type HistoryEntry, loadHistory } from '../device/backups/history.ts';
import {
  describeGaps,
  describeSeconds,
  describeSkipped,
  describeUnsettled,
  describeWait,
  formatDate,
  shortRecipient,
  wayName,
} from '../device/format.ts';
import type { BackupIndex, Profile } from '../device/state.ts';
import { type CommonOptions, command, homeOf } from './options.ts';

const EVENTS_SHOWN = 12;
/**
 * Suggests the next step after a lock. It prefers a way in that still works, because a new key opens no old
 * backup.
 */
function nextAfterLock({ recoveryCode, passkeys }: AccountStatus, { key }: Profile): string {
  if (key)
    return 'This device keeps your key, so restore asks for nothing here. Next: holdfast passcode change.';
  if (recoveryCode) return 'Next: holdfast restore FROM --to FOLDER --recovery-code.';
  if (passkeys.length > 0) return 'Next: holdfast passcode change --passkey.';
  return 'There is no recovery code and no passkey. Perhaps another device of yours keeps the key: run holdfast status there. If none does, begin with a new key, which opens no backup made so far: holdfast passcode set --new-key.';
}

export function status(): Command {
  return command(
    'status',
    'show the guesses used and left, what happened to your account, and which nodes say so',
    'holdfast status',
  ).action(async (common: CommonOptions) => {
    const home = homeOf(common);
    const backups = (await home.backupIndex())?.last ?? [];
    if (!common.json) showBackups(backups, await loadHistory(home));
    const recipient = (await home.key64())?.recipient;
    const key64 = recipient && { key64: { recipient } };
    if (recipient && !common.json)
      print(
        `This device has a 64-digit key (${shortRecipient(recipient)}). No fleet keeps it. To check your copy: holdfast key64 check`,
      );
    if (await home.hasOnlyKey64()) return common.json ? printJson({ backups, ...key64 }) : undefined;
    // Fail early if this device is not set up. The code that talks to nodes takes longer to load.
    const profile = await home.load();
    const { readStatus } = await import('../device/account/status.ts');
    const account = await readStatus(home, say);
    if (common.json)
      printJson({
        ...account,
        backups,
        ...key64,
        waiting: account.waiting.map((one) => ({ ...one, way: one.way.kind })),
      });
    else show(account, profile);
  });
}

function showBackups(backups: BackupIndex['last'], history: readonly HistoryEntry[]): void {
  for (const one of backups) {
    print(describeBackup(one, systemClock()));
    const last = history.findLast(({ folder, target }) => folder === one.folder && target === one.target);
    const gaps = last && describeGaps(last.leftOut, last.changed);
    if (gaps) print(`  ${gaps}. To see which files: holdfast check ${plainPath(one.target)}`);
  }
}

const OLD_SECONDS = 7 * 86_400;
const UNCHECKED_SECONDS = 90 * 86_400;

const EVERY_SECONDS = { hourly: 3600, daily: 86_400, weekly: 7 * 86_400 } as const;

function describeBackup(
  { folder, target, atMs, checkedMs = 0, scheduled }: BackupIndex['last'][number],
  nowMs: number,
): string {
  const since = (ms: number) => Math.max(0, (nowMs - ms) / 1000);
  const line = `Last backup of ${plainPath(folder)} to ${plainPath(target)}: ${describeSeconds(since(atMs))} ago.`;
  if (scheduled && since(Math.max(atMs, scheduled.sinceMs)) >= 2 * EVERY_SECONDS[scheduled.every])
    return `${line} IT SHOULD RUN ${scheduled.every}, AND DOES NOT. To see why: ${scheduled.messages}`;
  if (since(atMs) >= OLD_SECONDS) return `${line} THIS IS OLD. Next: holdfast backup, or holdfast schedule.`;
  return since(checkedMs) < UNCHECKED_SECONDS
    ? line
    : `${line} Check that you can open it: holdfast check ${plainPath(target)}`;
}

function show(account: AccountStatus, profile: Profile): void {
  const {
    registered,
    generation,
    locked,
    guessesLeft,
    guessesUsed,
    guessesSkipped,
    nextGuess,
    recoveryCode,
    passkeys,
    nodes,
    silent,
    waiting,
    history,
  } = account;
  if (!registered) print('This account has no passcode. The first backup sets one.');
  else {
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
    if (locked || guessesLeft === 0) print(nextAfterLock(account, profile));
  }
  print(
    recoveryCode
      ? 'There is a recovery code, too.'
      : 'There is no recovery code (holdfast recovery-code generate).',
  );
  if (passkeys.length > 0) print(`Passkeys: ${plainLine(passkeys.join(', '))}.`);
  for (const { way } of waiting)
    print(`ANNOUNCED: a replacement of your ${wayName(way)}. If it is not yours: holdfast cancel`);
  const freeing = pendingReset(history);
  if (freeing !== undefined) {
    const day = new Date(freeing.timeMs).toISOString().slice(0, 10);
    print(
      `ANNOUNCED by your organisation on ${day}: it gives this account up, for whoever proves to be its owner. If that is you, ask them.`,
    );
    print('Your backup key stays valid (holdfast key). Deposit it again when the account is free.');
  }
  print('');
  const noteOn = (one: (typeof nodes)[number]) =>
    !one.voting ? 'does not vote now' : one.generation < generation ? 'is behind' : '';
  printTable(
    ['node', 'guesses used', ''],
    [
      ...nodes.map((one) => [
        one.node,
        Math.max(0, one.tried - one.cleared - (guessesSkipped?.count ?? 0)),
        noteOn(one),
      ]),
      ...silent.map((node) => [node, '', 'did not answer']),
    ].map((row) => row.map((cell) => ({ text: String(cell) }))),
  );
  if (history.length === 0) return;
  print('');
  for (const event of readableHistory(history).slice(0, EVENTS_SHOWN)) print(describe(event));
}

function describe(event: HistoryEvent): string {
  const { timeMs, certain, nodes } = event;
  return plainLine(
    `${formatDate(timeMs)}  ${describeEvent(event)}${certain ? '' : ` Reported only by ${nodes.join(', ')}.`}`,
  );
}
