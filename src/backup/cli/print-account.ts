/** Prints what the nodes say of an account, for `holdfast status`. */

import { groupChanges } from '#client';
import { plainLine, print, printTable } from '#platform/output';
import { systemClock } from '#protocol/base';
import { type AccountEvent, pendingReset, readableEvents } from '../device/account/events.ts';
import type { AccountStatus } from '../device/account/status.ts';
import { splitAnnounced } from '../device/contacts/request.ts';
import { ownRequest } from '../device/contacts/request-note.ts';
import { describeSkipped, describeUnsettled, describeWait, formatDate } from '../device/format.ts';
import { describeEvent, describeEventGaps, TIME_UNKNOWN } from '../device/format-events.ts';
import { describeRequest } from '../device/format-requests.ts';
import type { DeviceHome } from '../device/home.ts';
import type { Profile } from '../device/state.ts';

const EVENTS_SHOWN = 12;
/**
 * Suggests the next step after a lock. It prefers a recovery method that still works, because a new key opens
 * no old backup.
 */
function nextAfterLock({ recoveryCode, passkeys, contacts }: AccountStatus, { key }: Profile): string {
  if (key)
    return 'This device keeps your key, so restore asks for nothing here. Next: holdfast passcode change.';
  if (recoveryCode) return 'Next: holdfast restore FROM --to FOLDER --recovery-code.';
  if (passkeys.length > 0) return 'Next: holdfast passcode change --passkey.';
  if (contacts) return 'Next: ask your recovery contacts for their codes, and run holdfast contact recover.';
  return 'There is no recovery code and no passkey. Perhaps another device of yours keeps the key: run holdfast status there. If none does, begin with a new key, which opens no backup made so far: holdfast passcode set --new-key.';
}

export function printAccount(account: AccountStatus, profile: Profile, home: DeviceHome): void {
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
    unreachable,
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
  if (account.contacts) print('There are recovery contacts (holdfast contact list).');
  printAnnounced(waiting, home);
  const reset = pendingReset(history);
  if (reset !== undefined) {
    const day = new Date(reset.timeMs).toISOString().slice(0, 10);
    print(
      `ANNOUNCED by your organisation on ${day}: it gives this account up, for whoever proves to be its owner. If that is you, ask them.`,
    );
    print('Your backup key stays valid (holdfast key). Deposit it again when the account has been reset.');
  }
  print('');
  const noteOn = (node: (typeof nodes)[number]) =>
    !node.voting ? 'does not vote now' : node.generation < generation ? 'is behind' : '';
  printTable(
    ['node', 'guesses used', ''],
    [
      ...nodes.map((node) => [
        node.node,
        Math.max(0, node.tried - node.cleared - (guessesSkipped?.count ?? 0)),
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

function printAnnounced(waiting: AccountStatus['waiting'], home: DeviceHome): void {
  const { others, secondsLeft } = splitAnnounced(waiting, ownRequest.read(home), systemClock());
  if (secondsLeft !== undefined) {
    const when = secondsLeft > 0 ? describeWait(secondsLeft, systemClock()) : 'now';
    print(
      `You asked your contacts for help. Go on ${when}, here and with the same codes: holdfast contact recover`,
    );
  }
  for (const request of groupChanges(others))
    print(`ANNOUNCED: ${describeRequest(request, systemClock())}. If it is not yours: holdfast cancel`);
}

function describe(event: AccountEvent): string {
  const { timeMs, certain, nodes } = event;
  return plainLine(
    `${timeMs === 0 ? TIME_UNKNOWN.padEnd(16) : formatDate(timeMs)}  ${describeEvent(event)}${certain ? '' : ` Reported only by ${nodes.join(', ')}.`}`,
  );
}
