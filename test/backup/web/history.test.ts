/** Tests how the web client and the CLI show an account's history. */
import { expect, it } from 'vitest';
import { type AccountEvent, readableEvents } from '../../../src/backup/device/account/events.ts';
import { describeEvent } from '../../../src/backup/device/format-events.ts';

const event = (kind: AccountEvent['kind'], timeMs: number, more: Partial<AccountEvent> = {}) =>
  ({ kind, timeMs, firstTimeMs: timeMs, count: 1, digest: 'a', method: 'passcode', ...more }) as AccountEvent;
const digest = (name: string) => ({ digest: name }) as Pick<AccountEvent, 'digest'>;

it('the history lists wrong guesses at the time of the first, and not the right one', () => {
  const events = [
    event('guess', 70, { attempt: 7 }),
    event('success', 61, { attempt: 6 }),
    event('guess', 60, { attempt: 4, count: 3, firstTimeMs: 40 }),
    event('announced', 50, { attempt: 0, ...digest('b') }),
    event('success', 31, { attempt: 3 }),
    event('guess', 30, { attempt: 3 }),
    event('guess', 10, { attempt: 3, ...digest('of another passcode') }),
  ];
  expect(readableEvents(events).map(({ kind, timeMs, count }) => [kind, timeMs, count])).toEqual([
    ['guess', 70, 1],
    ['success', 61, 1],
    ['announced', 50, 1],
    ['guess', 40, 2],
    ['success', 31, 1],
    ['guess', 10, 1],
  ]);
});

it('the history names a reset, its cancellation, and the passcode after it', () => {
  const events = [
    event('replaced', 7, { generation: 5, ...digest('e') }),
    event('replaced', 6, { generation: 4, ...digest('d') }),
    event('deleted', 5, { generation: 3, ...digest('c') }),
    event('announced', 4, { generation: 3, change: 'deletion', ...digest('c') }),
    event('cancelled', 3, { generation: 2, ...digest('b') }),
    event('announced', 2, { generation: 2, change: 'deletion', ...digest('b') }),
    event('registered', 1, { generation: 1 }),
  ];
  expect(readableEvents(events).map(describeEvent)).toEqual([
    'A new passcode was set.',
    'The backup key was stored in the vault.',
    'The account was reset: its key was deleted after the waiting time.',
    'Somebody asked to reset or delete the account.',
    'The owner cancelled a reset or a deletion of the account.',
    'Somebody asked to reset or delete the account.',
    'The backup key was stored in the vault.',
  ]);
});
