/**
 * `holdfast log audit` replays the whole log and compares it: an honest log, and logs that were forked,
 * rolled back, truncated, or written by one side alone.
 */

import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import type { LogAudit } from '../../../src/transparency/audit/log.ts';
import { holdfast } from '../../cli/holdfast.ts';
import { cosignatureKey, noteKey } from '../../protocol/tlog/keys.ts';
import { goodFleet, honestNode } from '../../protocol/trust/world.ts';
import type { Printed, PrintedFinding } from './printed.ts';
import { PublishedWorld } from './published.ts';

const BUSY_MS = 400_000;
let root = '';
let folder = '';
let world: PublishedWorld;

beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'holdfast-log-'));
});
afterAll(() => rmSync(root, { recursive: true }));

let logs = 0;
/** The log has three entries: a fleet, a second one beside it, and the first one retiring. */
beforeEach(async () => {
  logs += 1;
  folder = join(root, `log-${logs}`);
  world = new PublishedWorld();
  await world.publish();
  await world.publish({ fleets: [goodFleet(3, 101), goodFleet()] });
  await world.publish({ fleets: [goodFleet(3, 101), { ...goodFleet(), state: 'retiring' }] });
  await world.writeLog(folder);
  writeFileSync(join(root, 'root.json'), world.roots[0]!);
});

type Audit = Printed<LogAudit> & { readonly code: number };
async function audit(log: string, ...more: readonly string[]): Promise<Audit> {
  const { code, out, err } = await holdfast(
    'log',
    'audit',
    '--root',
    join(root, 'root.json'),
    '--log',
    log,
    ...more,
    '--json',
  );
  if (out === '') throw new Error(err);
  return { ...(JSON.parse(out) as Printed<LogAudit>), code };
}
const wrong = ({ findings }: Audit): readonly PrintedFinding[] =>
  findings.filter(({ result }) => result !== 'good' && result !== 'noted');
const names = (findings: readonly PrintedFinding[]) => findings.map(({ name }) => name);
const copy = (): string => {
  cpSync(folder, `${folder}-copy`, { recursive: true });
  return `${folder}-copy`;
};

describe('the comparison with cosigners', () => {
  /** Serves the log, and a checkpoint for the first cosigner. The second serves none. @returns the exit code and their results */
  async function compared(checkpoint: string): Promise<unknown[]> {
    const server = createServer(({ url = '' }, response) => {
      if (url === `/0/${hash(utf8(world.log.vkey.name))}/checkpoint`) response.end(checkpoint);
      else if (existsSync(join(folder, url))) response.end(readFileSync(join(folder, url)));
      else response.writeHead(404).end();
    });
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    world.rotate({
      cosignerUrls: world.cosigners.map(({ vkey }, i) => ({ name: vkey.name, url: `${url}/${i}` })),
    });
    await world.writeLog(folder, { size: 2 });
    const { code, findings } = await audit(url);
    return [code, ...findings.filter(({ name }) => name.startsWith('cosigner ')).map(({ result }) => result)];
  }

  it.each([
    [1, 0, 'good'],
    [2, 0, 'good'],
    [3, 2, 'unknown'],
  ])(
    'exits, for a cosigner that has seen %i entries of a log that shows two, with code %i',
    async (size, code, result) => {
      expect(await compared(await world.checkpoint({ size }))).toEqual([code, result, 'noted']);
    },
  );

  it('finds a second history that the log has signed', async () => {
    const other = new PublishedWorld();
    await other.publish({ fleets: [goodFleet(3, 21)] });
    expect(await compared(await other.checkpoint())).toEqual([1, 'bad', 'noted']);
  });

  it("is inconclusive if a cosigner has seen more or other entries under a log's key that no root here names", async () => {
    const log = noteKey(world.log.vkey.name, 'second');
    const other = new PublishedWorld();
    await other.publish({ fleets: [goodFleet(3, 21)] });
    for (const shown of [world, other])
      expect(await compared(await shown.checkpoint({ log }))).toEqual([2, 'unknown', 'noted']);
    expect(await compared(await world.checkpoint({ log, size: 2 }))).toEqual([0, 'good', 'noted']);
  });

  it("is inconclusive if a hidden root has replaced the cosigner's key together with the log's", async () => {
    const log = noteKey(world.log.vkey.name, 'second');
    const cosigners = [cosignatureKey(world.cosigners[0]!.vkey.name, 'second')];
    expect(await compared(await world.checkpoint({ log, cosigners }))).toEqual([2, 'unknown', 'noted']);
  });

  it('does not compare junk, or the checkpoint of another log', async () => {
    const ofOtherLog = (await world.checkpoint()).replace(world.log.vkey.name, 'other.example');
    for (const junk of ['junk', ofOtherLog]) expect(await compared(junk)).toEqual([0, 'noted', 'noted']);
  });

  it('does not count a checkpoint without a known signature as agreement', async () => {
    const log = noteKey(world.log.vkey.name, 'forged');
    const forged = await world.checkpoint({ log, cosigners: [], size: 2 });
    expect(await compared(forged)).toEqual([0, 'noted', 'noted']);
  });

  it('says below the outcome if it has compared no cosigner', async () => {
    const { out } = await holdfast('log', 'audit', '--root', join(root, 'root.json'), '--log', folder);
    expect(out).toContain('GOOD: all checks passed.\nNo cosigner was compared');
  });
});

describe(
  'the audit of a valid log',
  () => {
    it('passes, and shows which keys were added and what changed', async () => {
      const report = await audit(folder);
      expect(report).toMatchObject({ code: 0, outcome: 'good' });
      expect(names(report.findings)).toEqual([
        ...['roots', 'checkpoint', 'witness', 'operator', 'third-parties'],
        ...['entry 0', 'entry 1', 'entry 2', 'tree', 'tiles', 'cosigners'],
      ]);
      const { out } = await holdfast('log', 'audit', '--root', join(root, 'root.json'), '--log', folder);
      const { fleet } = world.leaves[1]!.entry.fleets[0]!;
      expect(out).toContain(`+ fleet ${fleet.id}: active, 3 nodes, quorum 2, threshold 2`);
      expect(out).toMatch(/\+ {5}sealing key {2}0[23][0-9a-f]{64}\n/);
      expect(out).toMatch(/entry 3\n {4}fleet [0-9a-f]{64}: active -> retiring\n/);
    });

    it('also works over HTTP, remembers what it saw, and compares with mirrors', async () => {
      const server = await serve(folder);
      try {
        const seen = join(root, `seen-${logs}`);
        expect(await audit(server.url, '--seen', seen, '--mirror', copy())).toMatchObject({
          outcome: 'good',
        });
        expect(JSON.parse(readFileSync(seen, 'utf8'))).toMatchObject({ sequence: 3, size: 3 });
        await world.publish({ fleets: [goodFleet(3, 101), { ...goodFleet(), state: 'retired' }] });
        await world.writeLog(folder);
        const again = await audit(server.url, '--seen', seen, '--mirror', `${folder}-copy`);
        expect(again).toMatchObject({
          outcome: 'good',
          findings: expect.arrayContaining([expect.objectContaining({ name: 'seen', result: 'good' })]),
        });
        // The other way round: the mirror is ahead.
        expect(await audit(`${folder}-copy`, '--mirror', server.url)).toMatchObject({ outcome: 'good' });
      } finally {
        server.close();
      }
    });

    it('follows a rotation of the roots, and accepts earlier entries', async () => {
      const second = cosignatureKey('witness.example', 'second');
      world.rotate({ witness: second.vkey.text });
      await world.publish({ fleets: [goodFleet(3, 101), { ...goodFleet(), state: 'retired' }] });
      await world.writeLog(folder, { cosigners: [second, world.operator, world.cosigners[0]!] });
      expect(await audit(folder)).toMatchObject({ outcome: 'good' });
    });

    it('reports stale if nobody cosigned the log lately, and is inconclusive if the log or a mirror is missing', async () => {
      await world.writeLog(folder, { cosignedAtMs: world.nowMs - 15 * DAY_MS });
      expect(await audit(folder)).toMatchObject({ code: 3, outcome: 'stale' });
      expect(await audit('http://127.0.0.1:1')).toMatchObject({ code: 2, outcome: 'unknown' });
      await world.writeLog(folder);
      const report = await audit(folder, '--mirror', join(root, 'nowhere'));
      expect({ code: report.code, wrong: names(wrong(report)) }).toEqual({
        code: 2,
        wrong: [`mirror ${join(root, 'nowhere')}`],
      });
    });
  },
  BUSY_MS,
);

describe(
  'the audit fails for',
  () => {
    it('a log that was rolled back since it was seen', async () => {
      const seen = join(root, `seen-${logs}`);
      await audit(folder, '--seen', seen);
      await world.writeLog(folder, { size: 2 });
      expect(names(wrong(await audit(folder, '--seen', seen)))).toEqual(['seen']);
    });

    it('a log whose past was rewritten, even if everybody signed it again', async () => {
      const seen = join(root, `seen-${logs}`);
      await audit(folder, '--seen', seen);
      const forked = await fork();
      const report = await audit(forked, '--seen', seen, '--mirror', folder);
      expect(report).toMatchObject({ code: 1, outcome: 'bad' });
      expect(names(wrong(report))).toEqual(['seen', `mirror ${folder}`]);
      expect(JSON.parse(readFileSync(seen, 'utf8'))).toMatchObject({ size: 3 });
    });

    it('a changed byte in an entry or a tile', async () => {
      const entries = join(folder, 'tile/entries/000.p/3');
      writeFileSync(
        entries,
        Buffer.from(readFileSync(entries, 'latin1').replace('Operator 2', 'Operator 3'), 'latin1'),
      );
      expect(names(wrong(await audit(folder)))).toEqual(expect.arrayContaining(['entry 0', 'tree', 'tiles']));
      await world.writeLog(folder);
      const tile = join(folder, 'tile/0/000.p/3');
      const bytes = readFileSync(tile);
      bytes[40]! ^= 1;
      writeFileSync(tile, bytes);
      expect(names(wrong(await audit(folder)))).toEqual(['tiles']);
    });

    it('an entry that no witness may admit: out of order, without an earlier fleet, with a reused key, or unsigned by a node', async () => {
      await world.publish({ sequence: 7 });
      await world.publish(
        { fleets: [goodFleet(3, 151)] },
        { nodes: (node, ...rest) => (node.name === 'node-2' ? undefined : honestNode(node, ...rest)) },
      );
      await world.writeLog(folder);
      const report = await audit(folder);
      expect(report).toMatchObject({ code: 1, outcome: 'bad' });
      const wordsFor = (name: string) =>
        report.findings.filter((one) => one.name === name).map(({ words }) => words);
      expect(wordsFor('entry 3')).toEqual(
        expect.arrayContaining([
          'The sequence number does not follow that of the previous entry.',
          'A fleet that is not retired is missing.',
        ]),
      );
      expect(wordsFor('entry 4')).toEqual(
        expect.arrayContaining([
          'A fleet that is not retired is missing.',
          'A node did not sign the entry that names it.',
        ]),
      );
    });

    it("a checkpoint that only the operator's side signed, and a root that one side signed", async () => {
      await world.writeLog(folder, { cosigners: [world.operator] });
      expect(names(wrong(await audit(folder)))).toEqual(['witness', 'third-parties']);
      await world.writeLog(folder);
      const text = world.makeRoot({ version: 2, threshold: 3 }, [
        ...world.operatorRoots,
        ...world.witnessRoots,
      ]);
      writeFileSync(join(folder, 'roots', '2.root.json'), text.replace(/"sig":"../, '"sig":"00'));
      expect(names(wrong(await audit(folder)))).toEqual(['reading']);
    });
  },
  BUSY_MS,
);

/**
 * The same first entry, and then another past. Operator, witness and one cosigner could show it together.
 */
async function fork(): Promise<string> {
  const other = new PublishedWorld();
  await other.publish();
  await other.publish({ fleets: [goodFleet(3, 151), goodFleet()] });
  await other.publish({ fleets: [goodFleet(3, 151), { ...goodFleet(), state: 'retiring' }] });
  await other.writeLog(`${folder}-forked`);
  return `${folder}-forked`;
}

const servers: Server[] = [];
afterEach(() => {
  for (const one of servers.splice(0)) one.close();
});

async function serve(from: string): Promise<{ url: string; close(): void }> {
  const server = createServer(({ url = '' }, response) => {
    const path = join(from, url);
    if (existsSync(path)) response.writeHead(200).end(readFileSync(path));
    else response.writeHead(404).end();
  });
  servers.push(server);
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close: () => server.close() };
}
