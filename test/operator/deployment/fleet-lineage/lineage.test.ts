/** Tests that no edit or order of commands undoes a fleet's succession. The ceremonies are real, and no node runs. */

import { once } from 'node:events';
import { cpSync, createWriteStream, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { collect, packRelease } from '../../../../src/node/release/archive.ts';
import { RETIREMENT } from '../../../../src/operator/ceremony/plans/retirement.ts';
import { retire } from '../../../../src/operator/cli/deploy/retire.ts';
import { hold, load, writeFiles } from '../../../../src/operator/cli/deploy/steps.ts';
import { firstParameters } from '../../../../src/operator/deployment/ceremonies/first-ceremony.ts';
import { readFleetLineage } from '../../../../src/operator/deployment/fleet-lineage/lineage.ts';
import { SUCCESSOR_FILE, saveSuccessor } from '../../../../src/operator/deployment/fleet-lineage/links.ts';
import {
  dropLastCount,
  readLastCount,
  retirementParameters,
  setOutdatedAside,
} from '../../../../src/operator/deployment/fleet-lineage/retirement.ts';
import { requireCompatible } from '../../../../src/operator/deployment/fleet-lineage/rules.ts';
import { isReady, isStopped } from '../../../../src/operator/deployment/hosts/site-state.ts';
import { SNAPSHOT_SECRET } from '../../../../src/operator/deployment/layout.ts';
import { freePorts } from '../../../../src/operator/local/ports.ts';
import { DAY_MS } from '../../../../src/protocol/base/durations.ts';
import { parseEntry } from '../../../../src/protocol/fleet/entry.ts';
import { FACTS, layOut } from '../../../node/release/small.ts';
import { ScriptedPrompter } from '../../ceremony/prompter.ts';
import { example, save } from '../example.ts';

vi.mock('../../../../src/operator/deployment/hosts/site-state.ts', { spy: true });

const folder = mkdtempSync(join(tmpdir(), 'holdfast-lineage-'));
const at = (path: string) => join(folder, path);
const prompter = new ScriptedPrompter();

function contentOf(name: string) {
  const content = { ...example((person) => prompter.keyOf(person)), snapshots: { secrets: 'shared' } };
  for (const [i, site] of content.sites.entries())
    Object.assign(site, { name: `${name}-${i}`, url: `https://${name}-${i}.example`, spare: undefined });
  return name === 'old' ? content : { ...content, succeeds: '../old/holdfast.yaml' };
}

function loaded(name: string, keys: object = {}) {
  cpSync(at('release.tar'), at(`${name}/release.tar`));
  return load({ file: save(at(name), { ...contentOf(name), ...keys }) });
}

const generate = async (name: string, keys?: object) => writeFiles(await loaded(name, keys));
const entryIn = (path: string) => parseEntry(readFileSync(at(`${path}/fleet-entry.json`), 'utf8'));
const statesIn = (path: string) => entryIn(path).fleets.map(({ state }) => state);

beforeAll(async () => {
  const root = layOut(folder);
  await pipeline(
    packRelease(root, collect(root, { ...FACTS, version: '1.0.0' })),
    createWriteStream(at('release.tar')),
  );
  for (const name of ['old', 'new']) {
    const context = await loaded(name);
    const parameters = firstParameters(context.deployment, context.release, Date.now());
    await hold(context, 'deployment', parameters, { prompter });
  }
}, 300_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test.each([
  [{ name: 'other.example' }, 'name: expected vault.example'],
  [{ level: 'logged' }, 'level: expected pinned'],
  [{ login: { ...example().login, tenant: 'other' } }, 'login.tenant: expected default'],
  [{ sites: contentOf('old').sites }, 'give each a new name'],
  [{ succeeds: 'holdfast.yaml' }, 'a folder of its own'],
  [{ succeeds: '../gone/holdfast.yaml' }, 'there is no'],
  [{ succeeds: '../new/holdfast.yaml' }, 'run "holdfast deploy succeed"'],
])(
  "a successor fleet's deployment file is refused if it conflicts with the first fleet (%#)",
  async (keys, cause) => {
    await expect(loaded('other', keys)).rejects.toThrow(cause);
  },
);

test("a successor fleet is refused if it copies the first fleet's folder, or reuses one of its tokens", async () => {
  cpSync(at('old'), at('copy'), { recursive: true });
  await expect(loaded('copy')).rejects.toThrow('a folder without ceremonies');
  const keys = { modules: { hsm: { path: '/hsm.so' } }, signing: { module: 'hsm', label: 'old-1' } };
  const lineage = readFleetLineage(await loaded('other', keys));
  lineage.earlier[0]!.ceremonies.locationOf = () => ({ module: '/hsm.so' });
  expect(() => requireCompatible(lineage)).toThrow('the label or serial number of old-1');
});

test('generated files list both fleets first for the new nodes, then for the old nodes, and last for the clients', async () => {
  const { deployment, ceremonies } = await loaded('new');
  const old = await loaded('old');
  const listed = async () => {
    await generate('old');
    return ['new/hosts/new-0/etc', 'old/hosts/old-0/etc', 'old/clients'].map((path) => statesIn(path).length);
  };
  expect(await listed()).toEqual([2, 1, 1]);
  expect(entryIn('old/hosts/old-0/etc').line).toBe(old.ceremonies.entry.line);
  for (const isKnown of [false, true]) {
    saveSuccessor(old.deployment, { file: deployment.file, fleet: ceremonies.fleetId, isKnown });
    expect(await listed()).toEqual([2, 2, isKnown ? 2 : 1]);
  }
  expect(readFileSync(at('old/hosts/old-0/install.env'), 'utf8')).toContain("stage='1'");
  await expect(loaded('other')).rejects.toThrow('has a successor already');
  await expect(retire({ file: old.deployment.file, abandon: 'unknown' })).rejects.toThrow('is not ready');
});

test("no edit or lost link between deployments makes a command drop a fleet or change a node's fleet entry", async () => {
  await generate('new');
  const link = at(`old/${SUCCESSOR_FILE}`);
  const linked = readFileSync(link);
  const ofNodes = () => ['old/hosts/old-0/etc', 'new/hosts/new-0/etc'].map((path) => entryIn(path).line);
  const before = ofNodes();
  const step = fc.record({
    name: fc.constantFrom('old', 'new'),
    port: fc.integer({ min: 2000, max: 2002 }),
    fault: fc.constantFrom('none', 'link', 'key'),
  });
  for (const { name, port, fault } of await fc.sample(step, { numRuns: 15 })) {
    const { sites } = contentOf(name);
    sites[0].url += `:${port}`;
    save(at(name), { ...contentOf(name), sites });
    if (fault === 'link') rmSync(link);
    if (fault === 'key') save(at('new'), { ...contentOf('new'), succeeds: undefined });
    const written = load({ file: at(`${name}/holdfast.yaml`) }).then(writeFiles);
    await (fault === 'none' ? written : expect(written).rejects.toMatchObject({ code: 'configuration' }));
    for (const clients of ['old/clients', 'new/clients']) {
      expect(statesIn(clients)).toEqual(['retiring', 'active']);
      if (fault === 'none') expect(entryIn(clients).line).toContain(sites[0].url);
    }
    expect(ofNodes()).toEqual(before);
    writeFileSync(link, linked);
    save(at('new'), contentOf('new'));
  }
});

/** Starts a fake metrics listener for each site, and returns the values that they report, for the test to change. */
async function serveCounts(name: string) {
  const reported = {
    moved: 0,
    lostRecords: 0,
    snapshotMs: 0,
    isPartial: false,
    countsLeft: Number.POSITIVE_INFINITY,
  };
  const { sites } = contentOf(name);
  const { nodes } = (await loaded(name)).ceremonies.entry.fleets[0]!;
  for (const site of sites) {
    const node = nodes.find((one) => one.name === site.name)!.id;
    const server = createServer(({ url = '' }, response) => {
      if (reported.countsLeft <= 0) return void response.destroy();
      if (url === '/shares') reported.countsLeft -= 1;
      const pages: Record<string, object> = {
        '/snapshot/restoreState': {
          node,
          votes: true,
          isNewSuccessor: false,
          isPending: false,
          othersAbsent: 0,
        },
        '/shares': { nodes: 3, threshold: 2, slots: [], erased: 0, deleted: 0, silent: [], ...reported },
        '/snapshots': nodes.map(({ name }) => ({ name, drilledMs: 0, ...reported })),
      };
      response.end(JSON.stringify(pages[url]));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    site.metrics = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }
  writeFileSync(at(`${name}/${SNAPSHOT_SECRET}`), 'a'.repeat(32), { mode: 0o600 });
  await loaded(name, { sites });
  return reported;
}

test('retiring a fleet is refused while its snapshots may have the last copy of a key', async () => {
  vi.mocked(isReady).mockResolvedValue(true);
  onTestFinished(() => void vi.mocked(isReady).mockReset());
  const old = await serveCounts('old');
  const successor = await serveCounts('new');
  const options = { file: at('old/holdfast.yaml'), check: true, lost: ['old-0', 'old-1', 'old-2'] } as const;
  await expect(retire(options)).rejects.toThrow('know of no key');
  old.moved = 2;
  successor.snapshotMs = Date.now() - 3 * DAY_MS;
  await expect(retire(options)).rejects.toThrow('no recent snapshot');
  successor.snapshotMs = Date.now();
  successor.isPartial = true;
  await expect(retire(options)).rejects.toThrow('no recent snapshot');
  successor.isPartial = false;
  await retire(options);
  successor.lostRecords = 1;
  await expect(retire(options)).rejects.toThrow('has lost 1 records');
  await retire({ ...options, acceptRisk: true });
  old.moved = 1;
  await expect(retire(options)).rejects.toThrow('keys that have not moved: 1');
});

test.each([true, false])(
  'retiring a fleet waits for a later snapshot of the successor, and proof that the nodes stopped (seen stopped: %s)',
  async (isSeen) => {
    const { deployment } = await loaded('old');
    vi.mocked(isReady).mockImplementation(async (_, name) => name.startsWith('new'));
    const keptIfInterrupted: unknown[] = [];
    vi.mocked(isStopped).mockImplementation(async (_, name) => {
      keptIfInterrupted.push(readLastCount(deployment));
      return name === 'old-0' || (isSeen && name === 'old-1');
    });
    onTestFinished(() => {
      for (const mocked of [isReady, isStopped]) vi.mocked(mocked).mockReset();
      dropLastCount(deployment);
    });
    Object.assign(await serveCounts('old'), { moved: 2, countsLeft: 3 });
    const successor = await serveCounts('new');
    successor.snapshotMs = Date.now() - 1000;
    const options = { file: deployment.file, lost: ['old-0', 'old-1', 'old-2'], prompter };
    await expect(retire(options)).rejects.toThrow('from after the old nodes stopped');
    expect(keptIfInterrupted[0]).toMatchObject({ left: 0, unreachable: ['old-0', 'old-1', 'old-2'] });
    // Round down, because nodes sign whole seconds.
    successor.snapshotMs = 1000 * Math.floor(Date.now() / 1000);
    vi.mocked(isStopped).mockResolvedValue(true);
    const again = retire({ ...options, check: true });
    await (isSeen ? again : expect(again).rejects.toThrow('old-1, old-2 went out of reach'));
    await retire({ ...options, check: true, abandon: 'unknown' });
  },
);

test('a node counts as stopped only if it refuses the connection', async () => {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { deployment } = await loaded('old');
  const site = {
    ...deployment.sites[0]!,
    url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
  };
  const ask = () => isStopped({ ...deployment, sites: [site] }, site.name);
  const whileBroken = await ask();
  await once(server.close(), 'close');
  expect([whileBroken, await ask()]).toEqual([false, true]);

  const [deadProxyPort] = await freePorts(1);
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('https_proxy', `http://localhost:${deadProxyPort}`);
  vi.stubEnv('no_proxy', '');
  const remote = { ...site, url: 'https://node.internal' };
  expect(await isStopped({ ...deployment, sites: [remote] }, site.name)).toBe(false);
  expect(await ask()).toBe(true);
});

test('an unfinished retirement can begin again without the tokens that were lost meanwhile', async () => {
  const lost = ['old-0', 'old-1', 'old-2'];
  const count = { left: 'unknown', stopped: '2027-01-01T00:00:00Z' } as const;
  const context = {
    ...(await loaded('old')),
    softHsms: new Map([['old-0', at('copy/ceremonies/1-deployment/old-0')]]),
  };
  const withoutCards = Object.assign(Object.create(prompter), {
    confirm: () => Promise.reject(new Error('gone')),
  });
  const parameters = retirementParameters(context, lost.slice(1), count);
  await expect(hold(context, RETIREMENT, parameters, { prompter: withoutCards })).rejects.toThrow();
  expect((await loaded('old')).ceremonies.unfinished).toBeDefined();
  setOutdatedAside(await loaded('old'), lost, count);
  await hold(await loaded('old'), RETIREMENT, retirementParameters(context, lost, count), { prompter });
  await retire({ file: context.deployment.file });
  for (const path of ['new/clients', 'new/hosts/new-0/etc'])
    expect(statesIn(path)).toEqual(['retired', 'active']);
});
