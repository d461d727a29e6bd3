/**
 * Every token of a fleet is destroyed and replaced, through the commands, while no client is online. Each
 * passcode then opens with exactly the guesses that it had left. Five nodes with HOLDFAST_LONG=1.
 * @needs releases
 */

import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { SOFTHSM_MODULE } from '../../src/hsm/provisioning/locations.ts';
import type { FleetStatus } from '../../src/operator/dev/fleet/status.ts';
import { MAIN, requireLayout } from '../../src/operator/local/layout.ts';
import type { Report } from '../../src/transparency/audit/report.ts';
import { holdfast, holdfastJson } from '../cli/holdfast.ts';
import { Device, type Secrets } from '../cli/person.ts';
import { LAST_RELEASE } from '../compat/releases.ts';
import { end } from '../end.ts';
import { checkOut, isCommit } from './earlier-releases.ts';
import { TestFleet } from './fleet.ts';
import { Prometheus } from './prometheus.ts';

const OLD = LAST_RELEASE.commit;
const SIZE = process.env['HOLDFAST_LONG'] === '1' ? 5 : 3;
const NODES = Array.from({ length: SIZE }, (_, i) => `node-${i + 1}`);
const WAIT_MS = 900_000;
const passcode = '271828';
const WRONG_PASSCODE = 3;

describe.runIf(isCommit(OLD))('a fleet whose tokens are all replaced', () => {
  let fleet: TestFleet;
  let devices = 0;
  const at = (...names: string[]): string => join(fleet.folder, ...names);
  const dev = (...args: string[]) =>
    holdfastJson('dev', ...args, '--dir', fleet.folder) as Promise<FleetStatus>;

  /** Sets up a new device, which knows nothing of the account. */
  async function device(user: string, kind: 'pinned' | 'over the air' | 'old') {
    const home = `device-${++devices}`;
    const program = kind === 'old' ? [join(checkOut(OLD), 'src/cli/main.ts')] : undefined;
    const run = async (code: number, args: string[], secrets: Secrets = {}) => {
      const ended = await new Device(at(home)).run(args, secrets, program);
      expect(ended.code, `${user}: ${args[0]}: ${ended.err}`).toBe(code);
      return ended.out;
    };
    const restore = ['restore', at(`backup-${user}`), '--to', at(`${home}-files`)];
    await run(0, [
      'setup',
      '--profile',
      at(kind === 'pinned' ? 'pinned.json' : 'profile.json'),
      '--user',
      user,
    ]);
    return {
      backUp: () => run(0, ['backup', at('files'), '--to', at(`backup-${user}`)], { passcode }),
      async status() {
        const { code, out, err } = await new Device(at(home)).run(['status', '--json'], {}, program);
        // The exit code is 10 while the key is at risk.
        expect([0, 10], err).toContain(code);
        return JSON.parse(out) as { guessesLeft: number };
      },
      guessWrongly: async (times: number) => {
        for (let i = 0; i < times; i += 1) await run(WRONG_PASSCODE, restore, { passcode: `31415${i}` });
      },
      tryRestore: (typed: string) => new Device(at(home)).run(restore, { passcode: typed }),
      restore: async () => {
        await run(0, restore, { passcode });
        expect(readFileSync(at(`${home}-files`, 'a'), 'utf8')).toBe('hello');
      },
    };
  }

  async function register(user: string, kind: Parameters<typeof device>[1], wrongGuesses: number) {
    await (await device(user, kind)).backUp();
    await (await device(user, kind)).guessWrongly(wrongGuesses);
  }

  /** The alerts about shares and spares, by what the last node counts now. */
  async function alerts(): Promise<string[]> {
    const metrics = new URL(requireLayout(fleet.folder).nodes.at(-1)!.metrics!);
    expect((await holdfast('operator', 'shares', '--metrics', metrics.origin)).code).toBe(0);
    const prometheus = await Prometheus.over(mkdtempSync(at('alerts-')).concat('/data'), [metrics.host]);
    try {
      // Rules run once a second, so they have seen the first of these samples.
      const scrapes = () => prometheus.count('count_over_time(holdfast_spare[1m]) > 3').catch(() => 0);
      await expect.poll(scrapes).toBe(SIZE);
      return (await prometheus.raised())
        .map(({ labels }) => `${labels['alertname']} ${labels['node'] ?? ''}`.trim())
        .filter((name) => /Spare|KeysAtRisk/.test(name))
        .sort();
    } finally {
      await prometheus.end();
    }
  }

  const trusting = () => ['--root', at('root.json'), '--ca', at('ca.pem')];

  async function verifyLive(): Promise<Report> {
    const url = fleet.entry.fleets[0]!.nodes[0]!.url;
    const { out } = await holdfast(
      'verify',
      '--json',
      '--url',
      url,
      '--live',
      '--allow-simulated',
      ...trusting(),
    );
    return JSON.parse(out) as Report;
  }

  beforeAll(async () => {
    fleet = await TestFleet.up(SIZE, undefined, 'over-the-air');
    const pinned = {
      ...fleet.profile,
      rootFile: undefined,
      urls: undefined,
      entryFile: at('fleet-entry.json'),
    };
    writeFileSync(at('pinned.json'), JSON.stringify(pinned));
    mkdirSync(at('files'));
    writeFileSync(at('files/a'), 'hello');
    await register('ada', 'over the air', 3);
    await register('bob', 'pinned', 7);
    await register('eve', 'old', 0);
  }, WAIT_MS);

  afterAll(() => fleet?.down());

  test('a node without a spare is not replaced', async () => {
    const { code, err } = await holdfast('dev', 'replace', 'node-1', '--dead', '--dir', fleet.folder);
    expect([code === 0, err]).toEqual([false, expect.stringContaining('node-1 has no spare')]);
  });

  test(
    'each site prepares a spare while its node keeps running',
    async () => {
      const pids = ({ members }: FleetStatus) => members.map(({ pid, ready }) => ({ pid, ready }));
      const before = pids(await fleet.status());
      await dev('spare', ...NODES.slice(1));
      expect(await alerts()).toEqual(['HoldfastNoSpare node-1']);
      expect(pids(await dev('spare', ...NODES))).toEqual(before);
      await register('cyd', 'pinned', 1);
    },
    WAIT_MS,
  );

  test('`token drill` decrypts all of a site’s shares with its own spare, and none with another site’s', async () => {
    const file = at('copies.jsonl');
    const config = at('node-2', 'node.json');
    const exported = await holdfast(
      'node',
      'export-copies',
      '--config',
      config,
      '--site',
      'node-1',
      '--out',
      file,
    );
    expect(exported.code, exported.err).toBe(0);
    const drill = (label: string) =>
      holdfast(
        'token',
        'drill',
        file,
        '--module',
        SOFTHSM_MODULE,
        '--label',
        label,
        '--pin-file',
        at(label, 'pin'),
      );
    expect(await drill('node-1-spare-1')).toMatchObject({
      code: 0,
      out: expect.stringContaining('opens 4 of 4 shares of node-1'),
    });
    expect(await drill('node-2-spare-1')).toMatchObject({
      code: 1,
      out: expect.stringContaining('opens 0 of 4'),
    });
  });

  test(
    'a site dies, somebody deposits meanwhile, and its spare takes over, although the CLI is interrupted',
    async () => {
      await fleet.kill(1);
      await register('dan', 'over the air', 2);
      expect(await alerts()).toEqual(SIZE === 3 ? ['HoldfastKeysAtRisk'] : []);
      // The CLI and the successor are killed as soon as the ceremony is over.
      const first = spawn(process.execPath, [
        MAIN,
        'dev',
        'replace',
        'node-1',
        '--dead',
        '--dir',
        fleet.folder,
      ]);
      for await (const line of createInterface(first.stderr)) if (line.includes('until node-1 votes')) break;
      await end(first, 'SIGKILL');
      await fleet.kill(1);
      await dev('replace', 'node-1', '--dead');
      expect(fleet.config('node-1')['token']).toMatchObject({ label: 'node-1-spare-1' });
    },
    WAIT_MS,
  );

  test(
    'the client of the last release uses the fleet with its replaced node',
    async () => {
      await (await device('eve', 'old')).restore();
      await (await device('eve', 'old')).guessWrongly(4);
    },
    WAIT_MS,
  );

  test(
    'all other nodes are replaced, one of them while it still works, and the first node is replaced a second time',
    async () => {
      await dev('replace', 'node-2');
      for (const node of [...NODES.slice(2), 'node-1']) await dev('replace', node, '--dead');
      for (const [i, node] of NODES.entries())
        expect(fleet.config(node)['token']).toMatchObject({ label: `${node}-spare-${i === 0 ? 2 : 1}` });
      expect(existsSync(at('node-1-spare-2', 'tokens'))).toBe(false);
      const { slots } = (await holdfastJson('operator', 'shares', '--dir', fleet.folder)) as {
        slots: number[];
      };
      expect(slots.slice(0, SIZE)).toEqual(Array(SIZE).fill(0));
      expect(slots[SIZE]).toBeGreaterThanOrEqual(5);
      expect(await alerts()).toEqual([]);
    },
    WAIT_MS,
  );

  test('the transcript of the planned replacement shows that the shares opened before the old keys were destroyed', async () => {
    expect(await holdfastJson('ceremony', 'verify', '--dir', at('node-2-spare-2'))).toMatchObject({
      missing: [],
      succession: { destroyed: [{ incarnation: 0 }] },
    });
    const text = readFileSync(at('node-2-spare-2', 'transcript.jsonl'), 'utf8');
    const lines = text
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as { step: string; facts: { opened: number } });
    const [drill, gone] = ['spare/drill', 'node-2/sealing-gone'].map((id) =>
      lines.findIndex(({ step }) => step === id),
    );
    expect(lines[drill!]!.facts.opened).toBeGreaterThanOrEqual(5);
    expect(gone).toBeGreaterThan(drill!);
  });

  test(
    'verify follows the replacements, and counts the old tokens that are not proven destroyed',
    async () => {
      const failed = async () =>
        (await verifyLive()).findings.flatMap(({ name, result }) =>
          ['good', 'noted'].includes(result) ? [] : `${name}: ${result}`,
        );
      await expect.poll(failed, { timeout: 60_000 }).toEqual(['tokens: bad']);
      const { findings, outcome } = await verifyLive();
      expect(outcome).toBe('bad');
      expect(findings.find(({ name }) => name === 'tokens')?.evidence).toMatchObject({
        spares: SIZE,
        replacements: SIZE + 1,
        notDestroyed: SIZE,
      });
      const log = (await fleet.status()).members.find(({ name }) => name === 'witness')!.url;
      const audit = await holdfast(
        'log',
        'audit',
        '--log',
        log,
        '--root',
        at('root.json'),
        '--ca',
        at('witness-ca.pem'),
      );
      expect([audit.code, audit.out]).toEqual([
        0,
        expect.stringContaining('node node-2: token 0 is destroyed'),
      ]);
    },
    WAIT_MS,
  );

  test.each([
    ['ada', 'pinned', 7],
    ['cyd', 'over the air', 9],
    ['dan', 'pinned', 8],
    ['eve', 'over the air', 6],
  ] as const)(
    'the user %s (fleet entry: %s) has %i guesses left, and the last of them opens the backup',
    async (user, kind, left) => {
      const own = await device(user, kind);
      expect(await own.status()).toMatchObject({ guessesLeft: left });
      await own.guessWrongly(left - 1);
      await own.restore();
    },
    WAIT_MS,
  );

  test(
    'no user has more guesses after the replacements than before',
    async () => {
      const thief = await device('bob', 'over the air');
      expect(await thief.status()).toMatchObject({ guessesLeft: 3 });
      await thief.guessWrongly(2);
      await thief.tryRestore('161803');
      expect((await thief.tryRestore(passcode)).code).not.toBe(0);
      await expect.poll(thief.status, { timeout: 60_000 }).toMatchObject({ guessesLeft: 0, locked: true });
    },
    WAIT_MS,
  );

  test(
    'a new account can be created on the successors alone',
    async () => {
      await register('fay', 'over the air', 0);
      await (await device('fay', 'pinned')).restore();
    },
    WAIT_MS,
  );
});
