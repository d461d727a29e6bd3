/** Tests the block format: which chunks share a block, and that every reader gets them back or reports damage. */
import { createHmac } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { constants, zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { KeyListing } from '../../../src/client/account/storage/key-listing.ts';
import { RemoteHistory } from '../../../src/client/backups/remote/remote-history.ts';
import { StorageSpace } from '../../../src/client/backups/remote/space.ts';
import { chooseEntry, readCatalogue } from '../../../src/client/history/catalogue.ts';
import { type Chunk, ChunkTable } from '../../../src/client/history/format/chunk-table.ts';
import { chunksOf, type ItemChunk } from '../../../src/client/history/format/manifest.ts';
import { decodeRoot, encodeRoot, partsOf } from '../../../src/client/history/format/parts.ts';
import { begin, setupsOf } from '../../../src/client/history/history.ts';
import { ManifestReader } from '../../../src/client/history/manifest-reader.ts';
import { readChunks } from '../../../src/client/history/read-chunks.ts';
import { planSweep } from '../../../src/client/history/writer/sweep.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import { fail } from '../../../src/protocol/base/errors.ts';
import { absent, contentOf, digestOf, type Given, KEY, MIB, NEW_KEY, noise, restored, Site } from './site.ts';

const page = (seed: number): Buffer => Buffer.from(noise(seed, 4096).toString('hex'));
const range = (count: number, from = 0): number[] => Array.from({ length: count }, (_, at) => from + at);
const databaseOf = (seeds: number[], name = 'db', tail = ''): Given => ({
  name,
  inPlace: true,
  data: Buffer.concat([...seeds.map(page), Buffer.from(tail)]),
});

const WITHOUT_ZSTD = { compressZstd: undefined, decompressZstd: undefined };

async function inspect(site: Site, id?: string) {
  const options = {
    storage: site.storage,
    key: site.keys[0]!,
    vault: site.vault,
    primitives: nodePrimitives,
  };
  const session = await begin(setupsOf(options).reading);
  const catalogue = await readCatalogue(session);
  const manifest = await new ManifestReader(session, catalogue, () => false).read(chooseEntry(catalogue, id));
  const rowsOf = (name: string) => [...chunksOf(manifest, manifest.items.get(name)!)];
  const read = (chunks: ItemChunk[]) =>
    Array.fromAsync(readChunks(session, catalogue.keys, chunks, { hashesAll: true }));
  return { session, catalogue, manifest, rowsOf, read };
}

const blocksOf = (rows: Chunk[]): number[] =>
  rows.filter((row) => row.position === 0).map((row) => row.count);

it('up to 32 whole chunks of one database share a block, and a file shares none', async () => {
  const site = new Site();
  const files = [1000, 1001].map((seed) => ({ name: `sent-${seed}`, data: page(seed) }));
  await site
    .device()
    .backup([databaseOf(range(40), 'db', 'end'), databaseOf(range(3, 100), 'other'), ...files]);
  const { rowsOf } = await inspect(site);
  const blocks = ['db', 'other', 'sent-1000', 'sent-1001'].map((name) => blocksOf(rowsOf(name)));
  expect(blocks).toEqual([[32, 8, 1], [3], [1], [1]]);
  expect(rowsOf('db').map(({ isZstd }) => isZstd)).toEqual([...range(40).map(() => true), false]);
});

it('a chunk that a database has twice is stored once', async () => {
  const site = new Site();
  await site.device().backup([databaseOf([1, 2, 1, 1, ...range(200).map(() => 2), 3])]);
  const rows = (await inspect(site)).rowsOf('db');
  expect(new Set(rows.map(({ offset, position }) => `${offset} ${position}`)).size).toBe(3);
  expect(rows[0]!.count).toBe(2);
});

it('a backup uploads only the changed chunks of a block', async () => {
  const site = new Site();
  const phone = site.device();
  await phone.backup([databaseOf(range(256))]);
  const [first] = (await inspect(site)).rowsOf('db');
  await phone.backup([databaseOf(range(256).with(5, -1).with(70, -2))]);
  const fresh = (await inspect(site))
    .rowsOf('db')
    .filter(({ pack }) => pack.slice(17, 25) !== first!.pack.slice(17, 25));
  expect(fresh.map(({ position, count }) => [position, count])).toEqual([
    [0, 2],
    [1, 2],
  ]);
});

it('each snapshot restores on every platform, whichever platforms wrote it and the ones before', async () => {
  const step = fc.record({
    hasZstd: fc.boolean(),
    compress: fc.boolean(),
    pages: fc.nat(300),
    changes: fc.array(fc.tuple(fc.nat(), fc.nat(400)), { maxLength: 60 }),
    tail: fc.string(),
    next: fc.constantFrom('nothing', 'nothing', 'prune', 'rotate', 'lose a put'),
  });
  const property = fc.asyncProperty(
    fc.array(step, { minLength: 2, maxLength: 4 }),
    fc.nat(),
    async (steps, at) => {
      const site = new Site();
      const marks: string[] = [];
      const seeds = range(300);
      let losesPut = false;
      const put: typeof site.storage.put = async (name, ...rest) => {
        if (!losesPut || !name.startsWith('packs/')) return site.storage.put(name, ...rest);
        losesPut = false;
        return fail('unreachable', 'the connection broke');
      };
      for (const { hasZstd, compress, pages, changes, tail, next } of steps) {
        for (const [where, seed] of changes) seeds[where % seeds.length] = seed;
        const item = { ...databaseOf(seeds.slice(0, pages), 'db', tail), compress };
        marks.push(crypto.randomUUID());
        const writer = site.device({
          primitives: hasZstd ? {} : WITHOUT_ZSTD,
          storage: { ...site.storage, put },
        });
        const { id } = await writer.backup([item], { marks });
        if (next === 'prune') await writer.prune({ keep: 1 });
        if (next === 'rotate') site.keys.unshift(digestOf(String(marks.length)));
        losesPut = next === 'lose a put';
        for (const primitives of [{}, WITHOUT_ZSTD])
          expect(await restored(await site.device({ primitives }).open({ id }))).toEqual(contentOf([item]));
        const offset = at % (item.data.length + 1);
        const rest = await Array.fromAsync((await site.device().open({ id })).stream('db', { offset }));
        expect(digestOf(Buffer.concat(rest))).toBe(digestOf(item.data.subarray(offset)));
      }
      expect((await site.device().check()).damage).toEqual([]);
    },
  );
  await fc.assert(property, { numRuns: 8 });
});

it('an app may overwrite or transfer each piece, although equal chunks share a block', async () => {
  const site = new Site();
  const item = databaseOf([...range(32), 0]);
  await site.device().backup([item, databaseOf([1], 'one'), databaseOf([1], 'same')]);
  const contents: Record<string, string> = {};
  await (await site.device().open()).restore(async ({ name }, pieces) => {
    const copies: Uint8Array[] = [];
    for await (const piece of pieces) {
      copies.push(new Uint8Array(piece));
      piece.fill(0);
    }
    contents[name] = digestOf(Buffer.concat(copies));
  });
  expect(contents).toEqual(contentOf([item, databaseOf([1], 'one'), databaseOf([1], 'same')]));
});

it('a restore downloads each block of a database about once', async () => {
  const site = new Site();
  const phone = site.device();
  const seeds = range(2048);
  for (const day of range(4)) {
    for (let at = day; at < seeds.length; at += 37) seeds[at] = -1 - at;
    await phone.backup([databaseOf(seeds)]);
  }
  let downloadedBytes = 0;
  const onProgress = (progress: { downloadedBytes: number }) => ({ downloadedBytes } = progress);
  await (await site.device().open()).read('db', { onProgress });
  expect(downloadedBytes).toBeLessThan(1.15 * site.bytes('packs/'));
});

it('a check downloads each block about once, although each snapshot has other chunks of it', async () => {
  const site = new Site();
  const phone = site.device();
  const seeds = range(512);
  for (const day of range(6)) {
    for (let at = day; at < seeds.length; at += 32) seeds[at] = -1 - at;
    await phone.backup([databaseOf(seeds)]);
  }
  let downloadedBytes = 0;
  const onProgress = (progress: { downloadedBytes: number }) => ({ downloadedBytes } = progress);
  expect((await site.device().check({ onProgress })).intact).toHaveLength(6);
  // It also reads the index and the padding of each recent pack.
  expect(downloadedBytes).toBeLessThan(1.5 * site.bytes());
});

it('the estimate of an upload counts a block once, and not for each of its chunks', async () => {
  const site = new Site();
  const { id } = await site.device().backup([databaseOf(range(64))]);
  const { session, catalogue } = await inspect(site);
  const { data } = databaseOf(range(64, 100));
  const bytes = await new StorageSpace(session, catalogue).bytesToUpdate(id, 'db', data);
  expect(bytes / data.length).toBeCloseTo(0.5, 1);
});

it.each([
  ['another position', { position: 1 }],
  ['fewer chunks', { count: 3 }],
  ['more chunks', { count: 5 }],
  ['another compression', { isZstd: false }],
  ['a smaller size', { plainBytes: 100 }],
])('a row that claims %s is damage, and spoils no other row', async (_, claim) => {
  const site = new Site();
  await site.device().backup([databaseOf(range(4))]);
  const { rowsOf, read } = await inspect(site);
  const [honest] = rowsOf('db');
  const results = await read([{ ...honest!, ...claim }, honest!]);
  expect(results.map(({ content }) => content && digestOf(content))).toEqual([undefined, digestOf(page(0))]);
});

it.each([
  ['has no checksum', false, {}],
  ['is read in JavaScript', true, WITHOUT_ZSTD],
  ['has a checksum', true, {}],
])(
  'a restore reports a frame that a faulty compressor has changed, if it %s',
  async (_, hasChecksum, primitives) => {
    const site = new Site();
    function compressZstd(data: Uint8Array): Uint8Array {
      const frame = zstdCompressSync(data, {
        params: { [constants.ZSTD_c_checksumFlag]: Number(hasChecksum) },
      });
      const literal = frame.indexOf('the only literal');
      return literal < 0 ? frame : frame.fill('T', literal, literal + 1);
    }
    const item = { name: 'db', inPlace: true, data: Buffer.alloc(4 * 8192, 'the only literal.') };
    await site.device({ primitives: { compressZstd } }).backup([item]);
    expect(await restored(await site.device({ primitives }).open())).toEqual({ db: 'failed' });
  },
);

it('only small chunks can share a block', async () => {
  const site = new Site();
  await site.device().backup([{ name: 'zeros', data: new Uint8Array(MIB) }]);
  const { rowsOf, read, catalogue } = await inspect(site);
  const hash = createHmac('sha256', catalogue.keys.current.hashKey.reveal()).update(new Uint8Array(MIB / 2));
  const half = { ...rowsOf('zeros')[0]!, count: 2, plainBytes: MIB / 2, hash: hash.digest() };
  expect((await read([half]))[0]!.content).toBeUndefined();
});

it('an uncompressed block is refused if it has more or fewer chunks than its row says', async () => {
  const site = new Site();
  await site.device().backup([{ ...databaseOf(range(4)), compress: false }]);
  const { rowsOf, read } = await inspect(site);
  const results = await read([3, 5].map((count) => ({ ...rowsOf('db')[0]!, count })));
  expect(results.map(({ content }) => content)).toEqual([undefined, undefined]);
});

it('the parts of a manifest are never in the block format', async () => {
  const site = new Site();
  await site.device().backup(range(100).map((at) => ({ name: `file-${at}`, data: new Uint8Array(at) })));
  const part = (await inspect(site)).manifest.parts!.get(0);
  expect(part).toMatchObject({ count: 1, isZstd: false });
  const chunks = new ChunkTable();
  chunks.add({ ...part, isZstd: true });
  const items = new Map([['0', { name: '0', version: undefined, inPlace: false, bytes: 1, firstRow: 0 }]]);
  expect(() => decodeRoot(encodeRoot({ items, chunks }))).toThrow('no single DEFLATE chunk');
});

it('a snapshot opens although an earlier file has the content of a part of its manifest', async () => {
  const empty = { name: 'empty '.repeat(20).trim(), data: new Uint8Array() };
  const elsewhere = new Site();
  await elsewhere.device().backup([empty]);
  const [part] = partsOf((await inspect(elsewhere)).manifest);
  const site = new Site();
  const phone = site.device();
  await phone.backup([{ name: 'sent', data: part!.data }]);
  const { id } = await phone.backup([empty]);
  expect(await site.restored(id)).toEqual(contentOf([empty]));
});

it.each([0, 17, 31, 39])('the sweep takes a pack in which only chunk %i is deleted data', async (deleted) => {
  const site = new Site();
  await site.device().backup([databaseOf(range(40))]);
  const { session, catalogue, rowsOf } = await inspect(site);
  async function sweptWith(rows: Chunk[]): Promise<string[]> {
    const used = new ChunkTable();
    for (const row of rows) used.add(row);
    const request = { firstDay: 0, today: 20, budgetBytes: MIB, own: [used], others: [] };
    return [...(await planSweep(session, catalogue, request)).packs];
  }
  expect(await sweptWith(rowsOf('db'))).toEqual([]);
  expect(await sweptWith(rowsOf('db').toSpliced(deleted, 1))).toEqual([rowsOf('db')[0]!.pack]);
});

it('a pack is compacted once most chunks of its blocks are unused', async () => {
  const site = new Site();
  const phone = site.device();
  await phone.backup([databaseOf(range(120))]);
  const [{ pack }] = (await inspect(site)).rowsOf('db') as [ItemChunk];
  const changed = databaseOf(range(120).map((seed) => (seed % 8 === 0 ? seed : -seed)));
  for (const _ of [1, 2]) await phone.backup([changed]);
  expect((await inspect(site)).manifest.chunks.packs).not.toContain(pack);
});

it('a backup keeps no chunk in memory that it has copied to another pack', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc');
  const site = new Site();
  const data = Buffer.alloc(24 * MIB);
  for (let at = 0; at < data.length; at += 8192) data.write(String(at), at);
  const item = { name: 'db', inPlace: true, version: '1', data };
  await site.device().backup([item]);
  const [{ pack }] = (await inspect(site)).rowsOf('db') as [ItemChunk];
  site.objects.set(`intents/${pack}.${'0'.repeat(24)}`, new Uint8Array());
  function usedBytes(): number {
    // The second collection waits until the first has freed its buffers.
    for (const _ of [1, 2]) collectGarbage();
    return process.memoryUsage().arrayBuffers;
  }
  const bytesBefore = usedBytes();
  let bytesAtUpload: number | undefined;
  const put: typeof site.storage.put = (...call) => {
    bytesAtUpload ??= usedBytes();
    return site.storage.put(...call);
  };
  await site.device({ storage: { ...site.storage, put } }).backup([absent(item)]);
  expect(bytesAtUpload! - bytesBefore).toBeLessThan(data.length / 2);
});

it('a history keeps one stop record, for its current key, and none once it is empty', async () => {
  const site = new Site();
  const stopRecords = () => site.names('snapshots/').filter((name) => !site.records().includes(name));
  const marks = [crypto.randomUUID(), crypto.randomUUID(), crypto.randomUUID()];
  for (const count of [1, 2]) await site.device().backup([], { marks: marks.slice(0, count) });
  const [first, ...more] = stopRecords();
  expect([first !== undefined, more, (await site.device().list()).length]).toEqual([true, [], 2]);
  const stranger = site.device({ key: NEW_KEY, vault: undefined });
  expect((await stranger.usage()).others).toMatchObject([{ snapshots: 2 }]);
  site.keys.unshift(NEW_KEY);
  const phone = site.device({ earlierKeys: [KEY] });
  await phone.backup([], { marks });
  await phone.prune({ keep: 5 });
  expect(stopRecords()).toHaveLength(1);
  expect(stopRecords()).not.toContain(first);
  await phone.deleteHistory({ keyId: (await phone.usage()).keyId });
  expect(site.names('snapshots/')).toEqual([]);
});

it('a storage that has only a stop record has no backups for the account, and gets no marker when they are turned off', async () => {
  const site = new Site();
  await site.device().backup([]);
  for (const name of [...site.records(), ...site.names('manifests/')]) site.objects.delete(name);
  expect(new KeyListing(site.names('snapshots/')).keyIds).toEqual([]);
  await new RemoteHistory({ storage: site.storage, key: KEY }, undefined, {}).markTurnedOff();
  expect(site.names('floors/')).toEqual([]);
});
