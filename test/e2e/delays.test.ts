/**
 * Wrong guesses as the person sees them, with short delays: how many are left, when the next is allowed, and
 * what to do. A guess that is too soon costs nothing, and a success ends the delays.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { AccountStatus } from '../../src/backup/device/account/status.ts';
import { Device } from '../cli/person.ts';
import { TestFleet, waitingForAll, withTenant } from './fleet.ts';

const BUSY_MS = 400_000;
const PIN = '271828';
const WRONG_PIN = '314159';
/**
 * No delay after the first wrong guess. After the second, the delay is long enough that even a slow machine's
 * third command is too soon.
 */
const DELAY_MS = 45_000;

let fleet: TestFleet;
let alice: Device;
const path = (...parts: string[]) => join(fleet.folder, ...parts);

beforeAll(async () => {
  fleet = await TestFleet.up(3, (name, config) =>
    name === 'accounts' ? config : withTenant(waitingForAll(config), { guessDelaysMs: [0, DELAY_MS] }),
  );
  mkdirSync(path('documents'));
  writeFileSync(path('documents', 'letter.txt'), 'Dear Bob,');
  alice = new Device(path('alice'));
  await alice.json(['setup', '--profile', path('profile.json'), '--user', 'alice']);
  await alice.json(['backup', path('documents'), '--to', path('backup')], { passcode: PIN });
}, BUSY_MS);
afterAll(() => fleet?.down());

const status = () => alice.json<AccountStatus>(['status']);
const key = (passcode: string, ...more: string[]) => alice.run(['key', ...more], { passcode });

interface JsonError {
  readonly code: string;
  readonly message: string;
  readonly next: string;
  readonly evidence: {
    readonly guessesLeft: number;
    readonly secondsLeft?: number;
    readonly allowedAt?: string;
  };
}
const errorOf = ({ err }: { err: string }): JsonError =>
  (JSON.parse(err.trimEnd().split('\n').at(-1) ?? '') as { error: JsonError }).error;

it(
  'after wrong guesses the CLI says how many are left, when to try again and what to do, and does not try too soon',
  async () => {
    const first = await key(WRONG_PIN);
    expect({ code: first.code, err: first.err }).toEqual({
      code: 3,
      err: expect.stringMatching(/wrong; 9 guesses are left\n {2}next: .*another recovery method/),
    });
    expect(first.err).not.toContain('allowed in');
    expect(await status()).not.toHaveProperty('nextGuess');

    const second = errorOf(await key(WRONG_PIN, '--json'));
    const soonMs = Date.now();
    expect(second).toMatchObject({ code: 'wrong-passcode', evidence: { guessesLeft: 8 } });
    expect(second.message).toMatch(
      /8 guesses are left; the next one is allowed in \d+ seconds, at \d\d:\d\d:\d\d$/,
    );
    const allowedMs = Date.parse(second.evidence.allowedAt ?? '');
    expect(allowedMs).toBeGreaterThan(soonMs);
    expect(allowedMs).toBeLessThanOrEqual(soonMs + DELAY_MS);

    // Right or wrong makes no difference, because the guess was not tried.
    const third = await key(PIN, '--json');
    expect(errorOf(third)).toMatchObject({ code: 'rate-limited', evidence: { guessesLeft: 8 } });
    expect(third.code).toBe(8);
    expect(errorOf(third).message).toMatch(
      /this guess was not made; the next one is allowed in \d+ seconds, at /,
    );
    const { guessesLeft, nextGuess } = await status();
    expect(guessesLeft).toBe(8);
    expect(Math.abs(Date.parse(nextGuess?.allowedAt ?? '') - allowedMs)).toBeLessThan(5_000);
    expect((await alice.run(['status'])).out).toContain('The next guess is allowed in ');

    await sleep(allowedMs - Date.now() + 1_000);
    await alice.json(['restore', path('backup'), '--to', path('restored')], { passcode: PIN });
    expect(readFileSync(path('restored', 'letter.txt'), 'utf8')).toBe('Dear Bob,');
    expect(await status()).toMatchObject({ guessesLeft: 10 });
    expect(await status()).not.toHaveProperty('nextGuess');
    expect(errorOf(await key(WRONG_PIN, '--json'))).toMatchObject({
      code: 'wrong-passcode',
      evidence: { guessesLeft: 9 },
    });
  },
  BUSY_MS,
);
