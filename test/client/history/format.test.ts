/**
 * Tests that the stored bytes follow docs/spec/history.md, and that a manifest beyond its limits is refused.
 */
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ChunkTable } from '../../../src/client/history/format/chunk-table.ts';
import { decodeManifest, encodeManifest } from '../../../src/client/history/format/manifest.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import { contentOf, digestOf, KEY, NEW_KEY, restored, Site } from './site.ts';
import { DATABASE, DEFLATED, MARKS, PHOTO, specifiedHistory, TIME_MS } from './specified.ts';

const VECTORS = JSON.parse(readFileSync(new URL('vectors/history.json', import.meta.url), 'utf8'));
const MANIFEST = Buffer.from(VECTORS.epochs[1].objects[1].parts[0], 'hex');
const ITEMS = [
  { name: 'media/1', version: 'v1', data: PHOTO },
  { name: 'db', inPlace: true, data: DATABASE },
];
const specified = specifiedHistory(KEY, NEW_KEY);

it('a history reads the test vectors with the newest key alone', async () => {
  expect(specified.vectors).toEqual(VECTORS);
  const site = new Site();
  for (const [name, bytes] of specified.objects) site.objects.set(name, bytes);
  const history = site.device({ key: NEW_KEY, vault: undefined });
  expect(await restored(await history.open())).toEqual(contentOf(ITEMS));
  expect((await history.check()).intact).toHaveLength(2);
  await history.prune({ keep: 1 });
  expect(site.names('floors/')).toEqual([VECTORS.floorOfNewest]);
});

it('a history writes exactly the test vectors, in format 2 and with a lineage', async () => {
  let ids = 0;
  vi.stubGlobal('crypto', {
    getRandomValues: (bytes: Uint8Array) => bytes.fill(bytes.length === 12 ? ++ids : 1),
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  // A part is stored as it is, because "compressing" leaves it no shorter.
  const deflate = (data: Uint8Array) => {
    if (Buffer.from(data).includes('media/1')) return new Uint8Array(data);
    return data.length === 8192 ? DEFLATED : nodePrimitives.deflate(data);
  };
  const options = { device: 'phone', clock: () => TIME_MS, primitives: { deflate } };
  const site = new Site();
  await site.device(options).backup(ITEMS.slice(0, 1), { marks: MARKS.slice(0, 1) });
  site.keys.unshift(NEW_KEY);
  await site.device(options).backup(ITEMS, { marks: MARKS });
  const digests = (objects: Map<string, Uint8Array>) =>
    [...objects].map(([name, bytes]) => [name, digestOf(bytes)]).sort();
  expect(digests(site.objects)).toEqual(digests(specifiedHistory(KEY, NEW_KEY, 'phone').objects));
});

it('open refuses a manifest that is too large, without downloading it', async () => {
  const site = new Site();
  await site.device().backup([]);
  const list = async (prefix: string) =>
    (await site.storage.list(prefix, {})).map((one) =>
      prefix === 'manifests/' ? { ...one, bytes: 2 ** 27 + 1 } : one,
    );
  await expect(site.device({ storage: { ...site.storage, list } }).open()).rejects.toThrow(
    'must have 1 to 134217728',
  );
});

it.each([0, 4, 8])('decodeManifest refuses a count beyond its limit, at byte %i', (at) => {
  const manifest = Buffer.from(MANIFEST);
  manifest.writeUInt32BE(2_000_001, at);
  expect(() => decodeManifest(manifest)).toThrow('at most');
});

it.each(['../a', '/etc/a', 'a/../../b', '..\\a', 'a\0'])(
  'decodeManifest refuses an item named %j',
  (name) => {
    const items = new Map([[name, { name, version: undefined, bytes: 0, inPlace: false, firstRow: 0 }]]);
    expect(() => decodeManifest(encodeManifest({ items, chunks: new ChunkTable() }))).toThrow(
      'relative path',
    );
  },
);

it('decodeManifest either decodes a corrupted manifest consistently, or refuses it with an error code', async () => {
  const change = fc.tuple(fc.nat(MANIFEST.length - 1), fc.nat(255));
  const property = fc.property(fc.array(change, { maxLength: 3 }), (changes) => {
    const changed = Buffer.from(MANIFEST);
    for (const [at, value] of changes) changed[at] = value;
    try {
      const read = decodeManifest(changed);
      expect(decodeManifest(encodeManifest(read)).items).toEqual(read.items);
    } catch (error) {
      expect(error).toMatchObject({ code: expect.stringMatching(/^(malformed|too-large)$/) });
    }
  });
  await fc.assert(property, { numRuns: 1000 });
});

it('decodeManifest accepts exactly the item names of the specification, and returns them unchanged', async () => {
  const piece = fc.constantFrom(...'///.. a\n\\\0\ufeff', '€'.repeat(85), 'x'.repeat(254));
  const isPart = (part: string) =>
    /[^. ]/.test(part) && !/[\\\0]/.test(part) && Buffer.byteLength(part) <= 255;
  const property = fc.property(fc.string({ unit: piece, maxLength: 6 }), (name) => {
    const items = new Map([[name, { name, version: undefined, bytes: 0, inPlace: false, firstRow: 0 }]]);
    const read = () => decodeManifest(encodeManifest({ items, chunks: new ChunkTable() })).items;
    if (name.split('/').every(isPart)) expect(read()).toEqual(items);
    else expect(read).toThrow('relative path');
  });
  await fc.assert(property, { numRuns: 500 });
});

it.each([
  ['pack', 44, 0x80],
  ['position', 48, 1],
  ['offset', 49, 0x80],
  ['count of chunks', 52, 32],
  ['length', 53, 0x80],
])('decodeManifest refuses a row whose %s is out of range', (_, at, byte) => {
  const manifest = Buffer.from(MANIFEST);
  manifest[at] = byte;
  expect(() => decodeManifest(manifest)).toThrow('outside of every pack');
});
