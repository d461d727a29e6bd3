/**
 * Tests that no order of repeated or interrupted commands discards a spare that the snapshot needs. The ceremonies
 * are real, and no node runs. test/docs/restore-runbook.test.ts covers the later steps.
 */

import { once } from 'node:events';
import { cpSync, createWriteStream, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { collect, packRelease } from '../../../../src/node/release/archive.ts';
import { NEXT_SPARE } from '../../../../src/operator/ceremony/plans/next-spare.ts';
import { readmit } from '../../../../src/operator/cli/deploy/readmit.ts';
import { type ReplaceOptions, replaceToken } from '../../../../src/operator/cli/deploy/replace.ts';
import { type RestoreOptions, RestoreRun } from '../../../../src/operator/cli/deploy/restore-run.ts';
import { startSpares } from '../../../../src/operator/cli/deploy/restore-takeover.ts';
import { hold, load, writeFiles } from '../../../../src/operator/cli/deploy/steps.ts';
import { withWaiting } from '../../../../src/operator/cli/deploy/waiting.ts';
import { firstParameters } from '../../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { spareParameters } from '../../../../src/operator/deployment/ceremonies/later-ceremonies.ts';
import type { ScannedSnapshot } from '../../../../src/operator/deployment/restore/plan.ts';
import {
  abandonRestore,
  latestRestore,
  saveProgress,
} from '../../../../src/operator/deployment/restore/progress.ts';
import { recordSnapshot } from '../../../../src/operator/deployment/snapshots/snapshots.ts';
import { requireReplaceable } from '../../../../src/operator/deployment/spares/replacement-guard.ts';
import { examine } from '../../../../src/operator/doctor/doctor.ts';
import { freePorts } from '../../../../src/operator/local/ports.ts';
import { DAY_MS } from '../../../../src/protocol/base/durations.ts';
import { parseEntry } from '../../../../src/protocol/fleet/entry.ts';
import { moveToLoopback } from '../../../docs/trial-deployment.ts';
import { FACTS, layOut } from '../../../node/release/small.ts';
import { runs } from '../../../sweep.ts';
import { ScriptedPrompter } from '../../ceremony/prompter.ts';
import { example, save } from '../example.ts';

const NODES = ['node-1', 'node-2', 'node-3'];
const SPARES = NODES.map((name) => `${name}-spare-1`);
/** The last question of a ceremony, after the tokens have changed. */
const CLOSING = /every difference from the script/;
const folder = mkdtempSync(join(tmpdir(), 'holdfast-takeovers-'));
const vault = join(folder, 'vault');
const file = join(vault, 'holdfast.yaml');
const prompter = new ScriptedPrompter();
const content = { ...example((name) => prompter.keyOf(name)), organisation: 'Acme' };
let snapshot: ScannedSnapshot;

const onHost = (node: string, name: string): string =>
  readFileSync(join(vault, 'hosts', node, 'etc', name), 'utf8');
const installedTokens = (): string[] =>
  NODES.map((node) => JSON.parse(onHost(node, 'node.json')).token.label);
const approvalAt = (node: string) => parseEntry(onHost(node, 'fleet-entry.json').trim()).fleets[0]?.restored;

/** Fakes a snapshot that the current spares open, with only the fields that planning reads. */
async function snapshotOfSpares(): Promise<ScannedSnapshot> {
  const { ceremonies } = await load({ file });
  const entryFleet = ceremonies.entry.fleets[0]!;
  const recipients = entryFleet.nodes.map(({ id, name }) => {
    const { incarnation, sealingKey } = ceremonies.successionOf(name)!.incarnations.at(-1)!;
    return { node: id, incarnation, to: sealingKey };
  });
  return {
    entryFleet,
    recipients,
    digest: 'ab'.repeat(32),
    takenMs: Date.now(),
    parts: [{ records: 1, incomplete: 0 }],
    lostRecords: 0,
  } as never;
}

async function restore(more: Partial<RestoreOptions> = {}, from = snapshot): Promise<void> {
  const options = { file, prompter, dead: NODES, ...more };
  const context = await load({ file });
  await withWaiting(false, async (wait) => {
    await startSpares(
      new RestoreRun(context, { path: 'monday.snapshot', snapshot: from, options, wait }),
      options.dead,
    );
  });
}

const replace = (node: string, more: Partial<ReplaceOptions> = {}): Promise<void> =>
  replaceToken(node, { file, prompter, dead: true, ...more });

async function addSpare(node: string): Promise<void> {
  const softhsm = new Map([[node, join(vault, 'ceremonies/1-deployment', `${node}-spare-1`)]]);
  const context = await load({ file, softhsm });
  await hold(context, NEXT_SPARE, spareParameters(context, node), { prompter });
}

async function adviceOn(subject: string): Promise<string | undefined> {
  const { findings } = await examine(file, { metrics: new Map(), parts: [], release: '' });
  return findings.find((finding) => finding.subject === subject)?.next;
}

function startOver(): void {
  rmSync(vault, { recursive: true });
  cpSync(join(folder, 'first'), vault, { recursive: true });
}

beforeAll(async () => {
  for (const stream of [process.stdout, process.stderr]) vi.spyOn(stream, 'write').mockReturnValue(true);
  // The third site keeps custodians of its own.
  for (const site of content.sites.slice(0, 2)) site.custodians = undefined;
  for (const site of content.sites) site.operator = undefined;
  moveToLoopback(content.sites, await freePorts(9));
  mkdirSync(vault);
  save(vault, content);
  const root = layOut(folder);
  await pipeline(
    packRelease(root, collect(root, { ...FACTS, version: '1.0.0' })),
    createWriteStream(join(vault, 'release.tar')),
  );
  const context = await load({ file });
  await hold(context, 'deployment', firstParameters(context.deployment, context.release, Date.now()), {
    prompter,
  });
  prompter.excused = { by: { role: 'observer', name: 'Bea' }, text: 'Somebody stopped the ceremony.' };
  snapshot = await snapshotOfSpares();
  cpSync(vault, join(folder, 'first'), { recursive: true });
});
beforeEach(startOver);
afterAll(() => {
  process.exitCode = 0;
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true, force: true });
});

test('a fleet restore that is unnecessary, impossible or only checked changes nothing', async () => {
  await expect(restore({ dead: ['node-1'] })).rejects.toThrow(/at no cost to users/);
  await expect(restore({ without: ['node-1'] })).rejects.toThrow(/in both/);
  await expect(restore({ dead: ['node-1'], without: ['node-2', 'node-3'] })).rejects.toThrow(
    /needs 2 running/,
  );
  await restore({ check: true });
  await restore({ script: true });
  expect([installedTokens(), approvalAt('node-1')]).toEqual([NODES, undefined]);
  expect(await adviceOn('quorum')).toContain('deploy restore SNAPSHOT --dead');
});

test('the first site to take over already gets its final folder, and sites with the same cards share a ceremony', async () => {
  prompter.refuse = CLOSING;
  await expect(restore({ site: 'node-3' })).rejects.toThrow();
  expect(await adviceOn('quorum')).toContain('the command that began the ceremony');
  await restore({ site: 'node-3' });
  const entry = onHost('node-3', 'fleet-entry.json');
  expect(installedTokens()).toEqual(['node-1', 'node-2', 'node-3-spare-1']);
  expect(await adviceOn('restore')).toMatch(
    /deploy apply node-3 .*due for node-1, node-2.*Then run: holdfast deploy restore monday.snapshot --dead node-1 node-2 node-3/,
  );
  await restore();
  expect(await adviceOn('node-1')).toMatch(/tls.csr certified.*deploy apply node-1 --force/);
  expect([installedTokens(), onHost('node-3', 'fleet-entry.json')]).toEqual([SPARES, entry]);
  expect((await load({ file })).ceremonies.all).toHaveLength(3);
});

test('replacing a successor token is refused until a newer snapshot exists, a month has passed, or --again is passed', async () => {
  await replace('node-1');
  save(vault, { ...content, sites: content.sites.map((site: object) => ({ ...site, spare: undefined })) });
  await replace('node-2');
  await expect(replace('node-2')).rejects.toThrow(/has taken over already/);
  await expect(replace('node-1')).rejects.toThrow(/--again/);

  const context = await load({ file });
  onTestFinished(() => void vi.useRealTimers());
  vi.setSystemTime(Date.now() + 31 * DAY_MS);
  await requireReplaceable(context, 'node-1', {});
  vi.useRealTimers();
  const later = await snapshotOfSpares();
  for (const useless of [snapshot, { ...later, parts: [] }]) {
    recordSnapshot(context.deployment, useless);
    await expect(requireReplaceable(context, 'node-1', {})).rejects.toThrow(/--again/);
  }
  recordSnapshot(context.deployment, later);
  await requireReplaceable(context, 'node-1', {});

  await restore({ dead: ['node-1', 'node-2'] });
  await expect(replace('node-1')).rejects.toThrow(/an unfinished restore needs node-1-spare-1/);
  await replace('node-1', { again: true });
  await expect(restore()).rejects.toThrow(/node-1 has no spare that opens this snapshot/);
});

test('a fleet restore can be abandoned until it is sent to the nodes, and no approval number is used twice', async () => {
  const twoSites = { dead: ['node-1', 'node-2'] };
  const entry = onHost('node-3', 'fleet-entry.json');
  await restore(twoSites);
  const context = await load({ file });
  const { deployment } = context;
  const abandon = () => abandonRestore(deployment, snapshot.digest);
  for (const _ of ['first', 'again']) abandon();
  await writeFiles(context);
  expect([onHost('node-3', 'fleet-entry.json'), await adviceOn('restore')]).toEqual([entry, undefined]);

  await restore(twoSites);
  saveProgress(deployment, { ...latestRestore(deployment)!, state: 'sent' });
  await restore(twoSites);
  expect(abandon).toThrow(/finish it/);
  saveProgress(deployment, { ...latestRestore(deployment)!, state: 'finished' });
  await restore({ ...twoSites, without: ['node-3'] });
  expect(approvalAt('node-3')?.entry).toBe(3);
  for (const lostRecords of [0, 2]) {
    process.exitCode = 0;
    await restore(twoSites, { ...snapshot, lostRecords });
    expect(process.exitCode).toBe(lostRecords > 0 ? 9 : 0);
  }
  // A further loss may need the same snapshot again.
  await restore({ dead: ['node-3'], without: ['node-1'] });
  expect(approvalAt('node-3')?.entry).toBe(4);
});

const COMMANDS = {
  replace: (node: string) => replace(node),
  replaceWithoutSpare: (node: string) => replace(node, { spare: false }),
  addSpare,
  restoreSite: (site: string) => restore({ site }),
  restoreWithout: (node: string) => restore({ dead: NODES.filter((name) => name !== node), without: [node] }),
};
const step = fc.record({
  command: fc.constantFrom(...(Object.keys(COMMANDS) as (keyof typeof COMMANDS)[])),
  node: fc.constantFrom(...NODES),
  isInterrupted: fc.boolean(),
});

const allowRefusal = (error: Error & { code: string }): void =>
  expect(['not-allowed', 'not-confirmed'], error.stack).toContain(error.code);

test('after any sequence of commands, a fleet restore still includes every spare that can decrypt the snapshot', {
  timeout: 1_500_000,
}, async () => {
  const invariant = fc.property(fc.array(step, { minLength: 5, maxLength: 7 }), async (steps) => {
    startOver();
    for (const { command, node, isInterrupted } of steps) {
      prompter.refuse = isInterrupted ? CLOSING : undefined;
      for (const _ of ['first', 'again']) await COMMANDS[command](node).catch(allowRefusal);
      const context = await load({ file });
      for (const name of NODES) {
        const { replaced, spare } = context.ceremonies.tokensOf(name);
        expect(replaced).toBeLessThan(2);
        if (replaced === 1 && spare)
          await expect(requireReplaceable(context, name, {})).rejects.toThrow(/--again/);
      }
    }
    prompter.refuse = undefined;
    await restore();
    const approval = approvalAt('node-1');
    expect(approval?.tokens.map(({ incarnation }) => incarnation)).toEqual([1, 1, 1]);
    await restore();
    expect([installedTokens(), NODES.map(approvalAt)]).toEqual([SPARES, NODES.map(() => approval)]);
  });
  await fc.assert(invariant, { numRuns: runs(1, 25), endOnFailure: true });
});

/** Starts a fake metrics listener for a node whose token has recorded this readmission. */
async function listenerOf(name: string, entry: number, isNewSuccessor = false): Promise<string> {
  const node = snapshot.entryFleet.nodes.find((listed) => listed.name === name)?.id;
  const state = { node, votes: false, isNewSuccessor, isPending: false, othersAbsent: 0 };
  const server = createServer(({ url }, response) =>
    response.end(JSON.stringify(url?.endsWith('readmission') ? { entry } : state)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `${name}=http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('a readmission and a later restore each get a number above those that the nodes report', async () => {
  const listed = () => parseEntry(onHost('node-1', 'fleet-entry.json').trim()).fleets[0]!;
  const metrics = [await listenerOf('node-1', 4), await listenerOf('node-2', 2 ** 31)];
  await expect(readmit({ file, metrics })).rejects.toThrow('node-3 does not answer');
  await expect(readmit({ file, metrics, without: NODES.slice(1) })).rejects.toThrow('needs 2 nodes');
  const empty = await listenerOf('node-3', 0, true);
  await expect(readmit({ file, metrics: [...metrics, empty] })).rejects.toThrow('lacks the accounts');

  await expect(readmit({ file, metrics, without: ['node-3'] })).rejects.toThrow('--again 4');
  await readmit({ file, metrics, without: ['node-3'], again: 4 });
  expect(listed()).toMatchObject({ readmitted: { entry: 5, nodes: { length: 2 } }, absent: { length: 1 } });
  await expect(readmit({ file, metrics, without: ['node-3'] })).rejects.toThrow('--again 5');
  await readmit({ file, end: true });
  expect([listed().readmitted, listed().absent]).toEqual([undefined, undefined]);

  await restore({ dead: ['node-1'], without: ['node-3'], metrics: [await listenerOf('node-2', 8)] });
  expect(approvalAt('node-1')?.entry).toBe(9);
  await expect(readmit({ file, metrics })).rejects.toThrow('a restore is under way');
});
