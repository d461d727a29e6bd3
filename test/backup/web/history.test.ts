/** Tests how the web client shows guesses in the account's history. */
import { expect, it } from 'vitest';
import { type AccountEvent, readableEvents } from '../../../src/backup/device/account/events.ts';

const event = (kind: AccountEvent['kind'], attempt: number, count = 1, digest = 'a') =>
  ({ kind, attempt, count, digest }) as AccountEvent;

it('the history lists each wrong guess, and does not list the right one as a guess', () => {
  const others = event('guess', 7, 1, 'of another passcode');
  const events = [
    event('guess', 7),
    event('success', 6),
    event('guess', 4, 3),
    event('success', 3),
    event('guess', 3),
    others,
  ];
  const told = readableEvents(events).map(({ kind, attempt, count }) => [kind, attempt, count]);
  expect(told).toEqual([
    ['guess', 7, 1],
    ['success', 6, 1],
    ['guess', 4, 2],
    ['success', 3, 1],
    ['guess', 7, 1],
  ]);
});
