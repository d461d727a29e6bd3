/**
 * What the CLI reports to a person who knows the passcode when the fleet is degraded: nodes hang, a security
 * module hangs, a node lies, or just a threshold of nodes is up. The report is true and comes in time, and no
 * guess is lost.
 */
import { spawn } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import type { AccountStatus } from '../../src/backup/device/account/status.ts';
import { Device } from '../cli/person.ts';
import { sample } from '../sweep.ts';
import { TestFleet } from './fleet.ts';

const BUSY_MS = 400_000;
const PIN = '271828';
/**
 * A hanging node costs at most three seconds before the client asks the next one. The rest is for a slow
 * machine.
 */
const ROUND_MS = 90_000;
/**
 * An operation waits 45 s for nodes, and before that twice 5 s for the fleet keys. The rest is for a slow
 * machine.
 */
const GIVES_UP_MS = 110_000;

let fleet: TestFleet;
let alice: Device;
const path = (...parts: string[]) => join(fleet.folder, ...parts);

beforeAll(async () => {
  fleet = await TestFleet.up(3, undefined, 'over-the-air');
  mkdirSync(path('documents'));
  writeFileSync(path('documents', 'letter.txt'), 'Dear Bob,');
  alice = await device('alice', 'laptop');
  await alice.json(['backup', path('documents'), '--to', path('backup')], { passcode: PIN });
}, BUSY_MS);
afterEach(() => fleet.thaw(1, 2, 3));
afterAll(() => fleet?.down());

async function device(user: string, name: string): Promise<Device> {
  const made = new Device(path(`${user}-${name}`));
  await made.json(['setup', '--profile', path('profile.json'), '--user', user]);
  return made;
}

let restored = 0;
async function restore(secrets: { readonly passcode: string } = { passcode: PIN }) {
  restored += 1;
  const to = path(`restored-${restored}`);
  const beganMs = performance.now();
  const ran = await alice.run(['restore', path('backup'), '--to', to, '--json'], secrets);
  const letter = ran.code === 0 ? readFileSync(join(to, 'letter.txt'), 'utf8') : undefined;
  return { ...ran, tookMs: performance.now() - beganMs, letter };
}
const status = () => alice.json<AccountStatus & { silent: string[] }>(['status']);
/** A status waits for a quorum, and only briefly for the others. */
const soon = { timeout: 120_000, interval: 1000 };
/** The last line is the error. The lines before it report progress. */
const errorOf = ({ err }: { err: string }) =>
  (
    JSON.parse(err.trimEnd().split('\n').at(-1) ?? '') as {
      error: { code: string; message: string; evidence: object };
    }
  ).error;

describe('with the right passcode, a person', () => {
  it.each(sample([1], [2, 3]))(
    'recovers a little later when node %i hangs',
    async (node) => {
      fleet.freeze(node);
      const { code, letter, err, tookMs } = await restore();
      expect({ code, letter }, err).toEqual({ code: 0, letter: 'Dear Bob,' });
      expect(tookMs).toBeLessThan(ROUND_MS);
      const beganMs = performance.now();
      expect(await status()).toMatchObject({
        guessesLeft: 10,
        silent: [`node-${node}`],
      });
      expect(performance.now() - beganMs).toBeLessThan(ROUND_MS);
    },
    BUSY_MS,
  );

  it(
    'gets an error in time when too many nodes hang, loses no guess, and recovers when they run again',
    async () => {
      // The node that hung in the last test has to catch up first.
      const before = await vi.waitFor(async () => {
        const { nodes } = await status();
        expect(nodes).toMatchObject(Array(3).fill({ tried: nodes[0]?.tried, cleared: nodes[0]?.tried }));
        return nodes;
      }, soon);
      fleet.freeze(2, 3);
      const { tookMs, ...ran } = await restore();
      expect(errorOf(ran)).toMatchObject({
        code: 'no-quorum',
        message: expect.not.stringContaining('wrong'),
      });
      expect(ran.code).toBe(5);
      expect(tookMs).toBeLessThan(GIVES_UP_MS);
      fleet.thaw(2, 3);
      await expect.poll(status, soon).toMatchObject({ silent: [], nodes: before });
      expect(await restore()).toMatchObject({ code: 0, letter: 'Dear Bob,' });
      await expect.poll(status, soon).toMatchObject({ guessesLeft: 10 });
    },
    BUSY_MS,
  );

  it(
    "recovers when one node's security module hangs, and that node works again later",
    async () => {
      const release = await hang('node-3');
      try {
        const { code, letter, err, tookMs } = await restore();
        expect({ code, letter }, err).toEqual({ code: 0, letter: 'Dear Bob,' });
        expect(tookMs).toBeLessThan(ROUND_MS);
        await expect.poll(status, soon).toMatchObject({ guessesLeft: 10, silent: ['node-3'] });
      } finally {
        release();
      }
      await expect.poll(async () => (await status()).silent, soon).toEqual([]);
      expect(await restore()).toMatchObject({ code: 0, letter: 'Dear Bob,' });
    },
    BUSY_MS,
  );

  it(
    'recovers when one node answers falsely, because its answer is left out',
    async () => {
      await fleet.stop(3);
      await startLiar(3);
      const { code, letter, err } = await restore();
      expect({ code, letter }, err).toEqual({ code: 0, letter: 'Dear Bob,' });
      await expect.poll(status, soon).toMatchObject({ guessesLeft: 10, silent: [] });
    },
    BUSY_MS,
  );

  it(
    'gets no-quorum, not wrong-passcode, if a lying node leaves too few honest answers, and retries without losing a guess',
    async () => {
      await fleet.kill(2);
      const ran = await restore();
      expect(ran.code).toBe(5);
      expect(errorOf(ran)).toMatchObject({
        code: 'no-quorum',
        message: expect.stringMatching(
          /too few nodes answered correctly, so it is not known whether the passcode is right/,
        ),
      });
      const counted = (await status()).guessesUsed;
      expect(counted).toBe(1);
      // The person may try as often as they like.
      expect((await restore()).code).toBe(5);
      expect((await status()).guessesUsed).toBe(counted);
      await fleet.start(2);
      expect(await restore()).toMatchObject({ code: 0, letter: 'Dear Bob,' });
      await expect.poll(status, soon).toMatchObject({ guessesLeft: 10 });
      await fleet.stop(3);
      await fleet.start(3);
    },
    BUSY_MS,
  );

  it(
    'recovers from just enough honest nodes',
    async () => {
      await fleet.kill(1);
      expect(await restore()).toMatchObject({ code: 0, letter: 'Dear Bob,' });
      await fleet.start(1);
    },
    BUSY_MS,
  );
});

/**
 * Starts the node from its own sources with one line changed: it answers with the blinded element itself
 * instead of its share's result.
 */
function startLiar(node: number): Promise<unknown> {
  const project = join(import.meta.dirname, '../..');
  const copy = path('liar');
  mkdirSync(copy);
  for (const name of ['src', 'package.json'])
    cpSync(join(project, name), join(copy, name), { recursive: true });
  symlinkSync(join(project, 'node_modules'), join(copy, 'node_modules'));
  const file = join(copy, 'src/node/core/member/driver.ts');
  const honest = readFileSync(file, 'utf8');
  const lying = honest.replace(/return evaluateShare\(.*\);/, 'return element;');
  expect(lying).not.toBe(honest);
  writeFileSync(file, lying);
  return fleet.startFrom(copy, node);
}

/**
 * Locks the token's files from outside. Every call of the module that reads or writes an object then waits,
 * as if the device did not answer.
 * @returns what releases the lock
 */
async function hang(node: string): Promise<() => void> {
  const tokens = path(node, 'tokens');
  const [token = ''] = readdirSync(tokens);
  const files = readdirSync(join(tokens, token)).filter((name) => /object$|generation$/.test(name));
  const script = `use Fcntl qw(:flock SEEK_SET F_WRLCK F_SETLKW); $| = 1; my @held;
    for (@ARGV) { open(my $f, '+<', $_) or next; my $lock = pack('s s x4 q q l x4', F_WRLCK, SEEK_SET, 0, 0, 0); fcntl($f, F_SETLKW, $lock) or die $!; push @held, $f; }
    print "held\\n"; sleep 600;`;
  const child = spawn('perl', ['-e', script, ...files.map((name) => join(tokens, token, name))], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await new Promise((resolve, reject) => {
    child.stdout.once('data', resolve);
    child.once('exit', () => reject(new Error('the lock could not be taken')));
  });
  return () => void child.kill('SIGKILL');
}
