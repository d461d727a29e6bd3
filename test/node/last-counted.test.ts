/**
 * The time since a slot's last guess: where it starts, and that it needs no memory for slots that nobody asks
 * about.
 */
import { expect, test } from 'vitest';
import { LastCounted } from '../../src/node/core/member/last-counted.ts';
import { type Id, NO_ID } from '../../src/protocol/base/bytes.ts';
import { NEW_COUNTERS } from '../../src/protocol/quorum/counters.ts';

const SLOT = NO_ID;
const at = (active: number, tried: number, cleared = 0) => ({ ...NEW_COUNTERS, active, tried, cleared });

function counted() {
  const time = { ms: 1000 };
  return { time, last: new LastCounted(60_000, () => time.ms) };
}

test('a guess from before the process started is treated as made at the start', () => {
  const { time, last } = counted();
  expect(last.sinceMs(SLOT)).toBe(0);
  time.ms += 500;
  expect(last.sinceMs(SLOT)).toBe(500);
});

test('a guess restarts the delay timer, a vote for a registration does not, and a confirmation clears it', () => {
  const { time, last } = counted();
  time.ms += 5000;
  last.note(SLOT, at(1, 0), at(1, 1));
  time.ms += 300;
  expect(last.sinceMs(SLOT)).toBe(300);
  last.note(SLOT, at(1, 1), { ...at(1, 1), voted: 2 });
  expect(last.sinceMs(SLOT)).toBe(300);
  last.note(SLOT, at(1, 1), at(1, 1, 1));
  expect(last.sinceMs(SLOT)).toBe(5300);
});

test('the time of a guess is forgotten after the longest delay, and the guess is then reported as at least that old', () => {
  const { time, last } = counted();
  const other = 'ab'.repeat(32) as Id;
  last.note(SLOT, at(1, 0), at(1, 1));
  time.ms += 60_001;
  last.note(other, at(1, 0), at(1, 1));
  expect(last.sinceMs(SLOT)).toBeGreaterThan(60_000);
  expect(last.sinceMs(other)).toBe(0);
});

test('a forgotten guess is never reported as older than it is', () => {
  const { time, last } = counted();
  time.ms += 500_000;
  last.note(SLOT, at(1, 0), at(1, 1));
  time.ms += 60_001;
  last.note('ab'.repeat(32) as Id, at(1, 0), at(1, 1));
  expect(last.sinceMs(SLOT)).toBe(60_001);
});
