/**
 * Nodes are killed, or hang, in the middle of a person's guess: when the first of them has counted it, and
 * shares are still missing. The CLI reports the truth, and finishes the guess later instead of making
 * another one.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { PASSCODE } from '#protocol/registration';
import type { AccountStatus } from '../../src/backup/device/account/status.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import type { Ran } from '../cli/holdfast.ts';
import { Device } from '../cli/person.ts';
import { sample } from '../sweep.ts';
import { Disk } from './disk.ts';
import { TestFleet } from './fleet.ts';

const BUSY_MS = 400_000;
const PIN = '271828';
const WRONG_PIN = '314159';
const ALL = [1, 2, 3];

let fleet: TestFleet;
let alice: Device;
let slot: Id;
let disks: readonly Disk[];
const path = (...parts: string[]) => join(fleet.folder, ...parts);

beforeAll(async () => {
  fleet = await TestFleet.up(3);
  mkdirSync(path('documents'));
  writeFileSync(path('documents', 'letter.txt'), 'Dear Bob,');
  alice = new Device(path('alice'));
  await alice.json(['setup', '--profile', path('profile.json'), '--user', 'alice']);
  // With the default Argon2id, a restore lasts long enough to be interrupted.
  await new Device(alice.home, { newProcesses: true }).json(
    ['backup', path('documents'), '--to', path('backup')],
    { passcode: PIN },
  );
  slot = (await fleet.device('alice')).slot(PASSCODE);
  disks = await Promise.all(ALL.map((node) => Disk.of(path(`node-${node}`))));
}, BUSY_MS);
afterEach(async () => {
  fleet.thaw(...ALL);
  await fleet.start(...ALL);
}, BUSY_MS);
afterAll(() => fleet?.down());

const status = () => alice.json<AccountStatus & { silent: string[] }>(['status']);
const triedMost = (nodes: AccountStatus['nodes']) => Math.max(...nodes.map(({ tried }) => tried));

/** The number of the last guess on which a node has voted. */
function votedOn(disk: Disk): number {
  const guess = disk.row(slot).history.find(({ kind }) => kind === 'guess');
  return guess === undefined ? 0 : guess.attempt + guess.count - 1;
}

async function restore(passcode: string): Promise<Ran & { readonly letter: string | undefined }> {
  const to = path('restored');
  const ran = await alice.run(['restore', path('backup'), '--to', to], { passcode });
  const letter = ran.code === 0 ? readFileSync(join(to, 'letter.txt'), 'utf8') : undefined;
  rmSync(to, { recursive: true, force: true });
  return { ...ran, letter };
}

/** Causes the outage as soon as some node has counted the guess. */
async function interruptGuess(passcode: string, outage: () => void) {
  const before = disks.map(votedOn);
  let counted = false;
  let ended = false;
  const running = restore(passcode).finally(() => {
    ended = true;
  });
  while (!ended && !counted) {
    await sleep(1);
    counted = disks.some((disk, i) => votedOn(disk) > (before[i] as number));
  }
  outage();
  expect(ended, 'the command still ran').toBe(false);
  return running;
}

const OUTAGES = [
  ['is killed', (...nodes: number[]) => fleet.killWithoutWaiting(...nodes)],
  ['hangs', (...nodes: number[]) => fleet.freeze(...nodes)],
] as const;

describe.each(OUTAGES)('when a node %s after it counted a guess', (_, outage) => {
  it.each(sample([1], [3]))(
    'the guess is finished without node %i',
    async (node) => {
      const before = triedMost((await status()).nodes);
      const { code, letter, err } = await interruptGuess(PIN, () => outage(node));
      expect({ code, letter }, err).toEqual({ code: 0, letter: 'Dear Bob,' });
      const { guessesLeft, nodes } = await status();
      expect(guessesLeft).toBe(10);
      expect(triedMost(nodes) - before).toBe(1);
    },
    BUSY_MS,
  );
});

describe.each(sample(OUTAGES.slice(0, 1), OUTAGES.slice(1)))(
  'when a majority of the nodes %s',
  (_, outage) => {
    it(
      'the right passcode is not reported as wrong, and recovers the key when the nodes are back',
      async () => {
        const { code, err } = await interruptGuess(PIN, () => outage(2, 3));
        expect([0, 5], err).toContain(code);
        if (code === 5)
          expect(err).toMatch(/^error: no-quorum: .*\n {2}next: Too few nodes answered: try again/m);
        fleet.thaw(...ALL);
        await fleet.start(...ALL);
        await expect
          .poll(async () => (await restore(PIN)).letter, { timeout: 120_000, interval: 500 })
          .toBe('Dear Bob,');
        await expect.poll(status).toMatchObject({ guessesLeft: 10 });
      },
      BUSY_MS,
    );

    it(
      'an interrupted wrong guess is finished when the nodes are back, and is not counted twice',
      async () => {
        const { code, err } = await interruptGuess(WRONG_PIN, () => outage(1, 3));
        expect([3, 5], err).toContain(code);
        fleet.thaw(...ALL);
        await fleet.start(...ALL);
        await expect
          .poll(async () => (await status()).silent, { timeout: 120_000, interval: 500 })
          .toEqual([]);
        const again = await restore(WRONG_PIN);
        expect({ code: again.code, err: again.err }).toEqual({
          code: 3,
          err: expect.stringMatching(/guesses are left/),
        });
        // The guess may also have been finished. Then this command made another one.
        const unfinished = code === 5 || err.includes('it costs nothing');
        expect((await status()).guessesUsed).toBeLessThanOrEqual(unfinished ? 1 : 2);
        expect((await restore(PIN)).letter).toBe('Dear Bob,');
        await expect.poll(status).toMatchObject({ guessesLeft: 10 });
      },
      BUSY_MS,
    );
  },
);
