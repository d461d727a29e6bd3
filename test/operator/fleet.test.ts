/**
 * Publishing as an operator does it: with commands, a witness and a cosigner as processes, and nodes with
 * tokens. The test asks the nodes over HTTPS what clients receive, and verifies it under the pinned root.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { canonicalize } from '@tufjs/canonical-json';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { assembleRoot } from '../../src/operator/ceremony/plans/make-root.ts';
import { inheritedEnvironment, tokenEnvironment } from '../../src/operator/local/layout.ts';
import { DevelopmentWorkspace } from '../../src/operator/local/workspace.ts';
import type { PublishResult } from '../../src/operator/publish/publish.ts';
import { fromBase64url, utf8 } from '../../src/protocol/base/bytes.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';
import { requireTrusted } from '../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../src/protocol/trust/verify.ts';
import { holdfast, MAIN, type Ran } from '../cli/holdfast.ts';
import { Device } from '../cli/person.ts';
import { TestFleet } from '../e2e/fleet.ts';
import { end } from '../end.ts';

const BUSY_MS = 300_000;
let fleet: TestFleet;
let operator = '';
let nodes: readonly string[];
let putBack: () => void;
/** node-2, as the launcher would start it. */
let launched: ChildProcess | undefined;

beforeAll(async () => {
  fleet = await TestFleet.up(3, undefined, 'over-the-air');
  operator = join(fleet.folder, 'operator');
  await holdfast('dev', 'stop', 'witness', '--dir', fleet.folder);
  // Copies the token too, because it remembers what was cosigned, and would refuse to start with an older
  // folder.
  const copies = ['data', 'tokens'].map((name) => snapshot(join(fleet.folder, 'witness', name)));
  putBack = () => {
    for (const copy of copies) copy();
  };
  await holdfast('dev', 'start', 'witness', '--dir', fleet.folder);
  nodes = fleet.entry.fleets[0]!.nodes.map(({ url }) => url);
}, BUSY_MS);
afterAll(async () => {
  await end(launched);
  await fleet.down();
}, BUSY_MS);

/** @returns what restores the folder to its state now */
function snapshot(folder: string): () => void {
  cpSync(folder, `${folder}.copy`, { recursive: true });
  return () => {
    rmSync(folder, { recursive: true });
    cpSync(`${folder}.copy`, folder, { recursive: true });
  };
}

const environment = () => ({ ...inheritedEnvironment(), ...tokenEnvironment(operator) });
const argumentsOf = (args: readonly string[], config = 'operator.json') => [
  MAIN,
  'operator',
  ...args,
  '--config',
  join(operator, config),
];

/** Runs an operator's command with the token that it needs. */
function run(args: readonly string[], config?: string): Promise<Ran> {
  return new Promise((resolve) => {
    execFile(process.execPath, argumentsOf(args, config), { env: environment() }, (error, out, err) =>
      resolve({ code: error === null ? 0 : Number(error.code ?? 1), out, err }),
    );
  });
}
async function published(args: readonly string[], config?: string): Promise<PublishResult> {
  const { code, out, err } = await run([...args, '--json'], config);
  expect(code, err).toBe(0);
  return JSON.parse(out) as PublishResult;
}

const bundleAt = async (url: string) => (await fleet.fetch(`${url}/v1/bundle`, {})).text();
/** What a client that pins root.json gets. */
async function trustedAt(url: string) {
  const verdict = verifyBundle(await bundleAt(url), {
    roots: readFileSync(join(fleet.folder, 'root.json'), 'utf8'),
    policy: { minCosigners: 1, allowSimulated: true },
    nowMs: Date.now(),
    purpose: { kind: 'register' },
    verify: verifyP256,
  });
  return requireTrusted(verdict);
}
async function person() {
  const device = new Device(join(fleet.folder, 'home'));
  await device.json(['setup', '--profile', join(fleet.folder, 'profile.json'), '--user', 'alice']);
  return { device, passcode: { passcode: '271828' } };
}
const until = async (holds: () => Promise<boolean>) => {
  for (const endMs = Date.now() + 60_000; !(await holds().catch(() => false)); await sleep(200)) {
    if (Date.now() > endMs) throw new Error('waited a minute');
  }
};

describe('a fleet that starts', () => {
  it('is published: every node serves a bundle that a client accepts, with all its cosignatures', async () => {
    for (const url of nodes) {
      const { entry, bundle } = await trustedAt(url);
      expect([entry.sequence, entry.fleets.map(({ fleet: { id } }) => id)]).toEqual([
        1,
        fleet.entry.fleets.map(({ fleet: { id } }) => id),
      ]);
      expect(bundle.proof.match(/^— /gm)).toHaveLength(4);
    }
  });

  it('reports in its status that it is published', async () => {
    const { out } = await holdfast('dev', 'status', '--json', '--dir', fleet.folder);
    const { members } = JSON.parse(out) as { members: { name: string; ready: boolean }[] };
    expect(members.filter(({ ready }) => ready).map(({ name }) => name)).toEqual([
      'node-1',
      'node-2',
      'node-3',
      'accounts',
      'witness',
      'third-party',
    ]);
  });
});

describe('publishing', () => {
  it(
    'makes one entry, even if it is killed at several moments and run again',
    async () => {
      const marks = [/drafted/, /signed the entry/, /admitted/, /countersigned/, /made the bundle/];
      for (const mark of marks) await killedAt(mark);
      const { sequence, size, serving } = await published(['publish']);
      expect([sequence, size]).toEqual([2, 2]);
      expect(serving).toHaveLength(3);
      for (const url of nodes) expect((await trustedAt(url)).entry.sequence).toBe(2);
    },
    BUSY_MS,
  );

  it(
    'to one node reaches all nodes, because the others fetch the bundle from it',
    async () => {
      await fleet.stop(2, 3);
      const refreshed = await published(['refresh']);
      expect(refreshed).toMatchObject({
        admitted: false,
        serving: ['node-1'],
        silent: [{ node: 'node-2' }, { node: 'node-3' }],
      });
      await fleet.start(2, 3);
      for (const url of nodes)
        await until(async () => (await trustedAt(url)).bundle.digest === refreshed.bundle);
    },
    BUSY_MS,
  );

  it(
    'waits for an unavailable witness and reports that, while clients keep using their saved fleet keys',
    async () => {
      await holdfast('dev', 'stop', 'witness', '--dir', fleet.folder);
      const { code, err } = await run(['refresh']);
      expect([code, err]).toEqual([
        1,
        expect.stringMatching(/error: unreachable: the witness .* cannot be reached/),
      ]);
      for (const url of nodes) await trustedAt(url);
      await holdfast('dev', 'start', 'witness', '--dir', fleet.folder);
      expect((await published(['refresh'])).serving).toHaveLength(3);
    },
    BUSY_MS,
  );

  it(
    'carries a new root to nodes and to clients that pin the first, without a restart',
    async () => {
      const { signed } = JSON.parse(readFileSync(join(fleet.folder, 'root.json'), 'utf8')) as {
        signed: object;
      };
      const bytes = utf8(canonicalize({ ...signed, version: 2 }));
      writeFileSync(
        join(fleet.folder, 'roots', '2.root.json'),
        assembleRoot(bytes, await signedByRootKeys(bytes)),
      );
      await until(async () => (await published(['refresh'])).serving.length === 3);
      for (const url of nodes) expect((await trustedAt(url)).roots.version).toBe(2);
    },
    BUSY_MS,
  );

  it(
    'is refused if a node is unavailable, names the node, and leaves the log unchanged',
    async () => {
      const before = (await trustedAt(nodes[0]!)).entry.sequence;
      await fleet.stop(3);
      const { code, err } = await run(['publish', '--renew']);
      expect(code).toBe(1);
      expect(err).toMatch(/error: unreachable: node-3 does not sign the entry/);
      await fleet.start(3);
      expect((await published(['publish'])).sequence).toBe(before + 1);
    },
    BUSY_MS,
  );

  it(
    'can leave out a permanently lost node, and users are warned and can still recover their keys',
    async () => {
      const { device, passcode } = await person();
      const backUp = ['backup', join(fleet.folder, 'photos'), '--to', join(fleet.folder, 'backup')];
      mkdirSync(join(fleet.folder, 'photos'));
      writeFileSync(join(fleet.folder, 'photos', 'one'), 'one');
      expect((await device.run(backUp, passcode)).err).not.toContain('absent');
      await holdfast('dev', 'stop', 'node-3', '--kill', '--dir', fleet.folder);
      const before = (await trustedAt(nodes[0]!)).entry.sequence;
      const { sequence, serving } = await published(['publish', '--renew', '--without', 'node-3']);
      expect([sequence, serving]).toEqual([before + 1, ['node-1', 'node-2']]);
      expect((await trustedAt(nodes[1]!)).fleet.absent).toEqual([
        { node: fleet.entry.fleets[0]!.nodes[2]!.id, signed: expect.any(String) },
      ]);
      expect(await published(['refresh'])).toMatchObject({ sequence, admitted: false });
      const { code, err } = await device.run(
        ['restore', join(fleet.folder, 'backup'), '--to', join(fleet.folder, 'back')],
        passcode,
      );
      expect([code, err]).toEqual([
        0,
        expect.stringMatching(/warning: the fleet keys \(nodes\): 2 of the 3 nodes .*Absent.*: node-3\./),
      ]);
      expect(readFileSync(join(fleet.folder, 'back', 'one'), 'utf8')).toBe('one');
    },
    BUSY_MS,
  );

  it(
    "that retires a fleet reaches all clients through that fleet's nodes",
    async () => {
      const [
        {
          fleet: { id },
        },
      ] = fleet.entry.fleets as [(typeof fleet.entry.fleets)[number]];
      expect(await published(['retire', id.slice(0, 12)])).toMatchObject({
        serving: ['node-1', 'node-2'],
        silent: [{ node: 'node-3' }],
      });
      const text = await bundleAt(nodes[1]!);
      expect(text).toContain('\\"state\\":\\"retiring\\"');
      // The old fleet takes no more registrations.
      await expect(trustedAt(nodes[1]!)).rejects.toMatchObject({ evidence: { check: 'fleet' } });
      expect((await run(['retire', 'no-such-fleet'])).err).toMatch(/error: missing/);
    },
    BUSY_MS,
  );
});

describe('a published entry that lists the permitted releases', () => {
  it(
    'decides what a node may run, without a change to any file of the node',
    async () => {
      const measurement = '5a'.repeat(32);
      const file = join(operator, 'operator.json');
      const config = JSON.parse(readFileSync(file, 'utf8')) as { fleets: object[] };
      const measured = { measurements: [{ digest: measurement, rebuild: 'npm run release' }] };
      writeFileSync(
        file,
        JSON.stringify({ ...config, fleets: config.fleets.map((one) => ({ ...one, ...measured })) }),
      );
      await published(['publish']);
      await fleet.stop(2);
      const trace = join(fleet.folder, 'node-2', 'launched.log');
      const start = (more: NodeJS.ProcessEnv) => {
        const folder = join(fleet.folder, 'node-2');
        const out = openSync(trace, 'w');
        return spawn(process.execPath, [MAIN, 'node', 'start', '--config', join(folder, 'node.json')], {
          env: { ...inheritedEnvironment(), ...tokenEnvironment(folder), ...more },
          stdio: ['ignore', out, out],
        });
      };
      await once(start({}), 'close');
      expect(readFileSync(trace, 'utf8')).toMatch(
        /started from source, and the fleet entry permits measured code only/,
      );
      // As the launcher passes it on.
      launched = start({ HOLDFAST_MEASUREMENT: measurement });
      await until(async () => readFileSync(trace, 'utf8').includes('"msg":"started"'));
      // It signs an entry that names its code, so the next publication does too.
      expect(await published(['publish', '--renew'])).toMatchObject({ admitted: true });
    },
    BUSY_MS,
  );
});

describe('the operator does not countersign', () => {
  it(
    'an entry that somebody added to the log with our own keys, and keeps the evidence',
    async () => {
      const served = await bundleAt(nodes[0]!);
      // A thief has copied everything, and has an entry of their own admitted.
      const config = JSON.parse(readFileSync(join(operator, 'operator.json'), 'utf8')) as object;
      cpSync(join(operator, 'state'), join(operator, 'thief'), { recursive: true });
      writeFileSync(
        join(operator, 'thief.json'),
        JSON.stringify({ ...config, stateDir: 'thief', minCosigners: 0 }),
      );
      await killedAt(/admitted/, 'thief.json');
      const { code, err } = await run(['refresh']);
      expect(code).toBe(1);
      expect(err).toMatch(
        /error: alarm: the log holds an entry that this operator did not submit. Nothing was countersigned/,
      );
      expect(err).toContain('evidence: ');
      const [kept] = readdirSync(join(operator, 'state', 'evidence'));
      expect(kept).toMatch(/^foreign-entry-/);
      expect(await bundleAt(nodes[0]!)).toBe(served);
      rmSync(join(operator, 'thief'), { recursive: true });
    },
    BUSY_MS,
  );

  it(
    'a log that was rolled back to its beginning',
    async () => {
      await holdfast('dev', 'stop', 'witness', '--dir', fleet.folder);
      putBack();
      await holdfast('dev', 'start', 'witness', '--dir', fleet.folder);
      const { code, err } = await run(['refresh']);
      expect(code).toBe(1);
      expect(err).toMatch(
        /error: alarm: the log was rolled back: it has fewer entries than before. Nothing was countersigned/,
      );
    },
    BUSY_MS,
  );
});

/**
 * Signs with the root keys in the tokens of the operator and the witness, as the ceremony `next-root` does.
 */
async function signedByRootKeys(bytes: Uint8Array) {
  const site = new DevelopmentWorkspace(fleet.folder);
  const signatures: { publicKey: Uint8Array; signature: Uint8Array }[] = [];
  try {
    for (const token of ['operator', 'witness'].map((side) => site.token(side)!)) {
      for (const spec of [1, 2].map((i) => ({ label: `holdfast-root-${i}`, kind: 'ed25519' }) as const)) {
        const publicKey = fromBase64url(String((await token.readKey(spec))?.['publicKey']));
        signatures.push({ publicKey, signature: await token.sign(spec, bytes) });
      }
    }
    return signatures;
  } finally {
    site.close();
  }
}

/**
 * Runs a command that publishes. It kills itself when it prints this: a signal from here may come steps
 * later.
 */
async function killedAt(mark: RegExp, config?: string): Promise<void> {
  const dying = `process.stderr.write = (text) => !${mark}.test(text) || process.kill(process.pid, 'SIGKILL');`;
  const args = [
    '--import',
    `data:text/javascript,${encodeURIComponent(dying)}`,
    ...argumentsOf(['publish', '--renew'], config),
  ];
  const [, signal] = await once(
    spawn(process.execPath, args, { env: environment(), stdio: 'ignore' }),
    'close',
  );
  expect(signal, `it says ${mark}`).toBe('SIGKILL');
}
