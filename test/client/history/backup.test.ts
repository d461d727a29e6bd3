/** Tests what a history uploads, reads and restores. */
import { buffer } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type ByteRange,
  type HistoryProgress,
  type HistoryStorage,
  type Item,
  openHistory,
} from '../../../src/client/history.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import {
  absent,
  contentOf,
  digestOf,
  type Given,
  KEY,
  MIB,
  noise,
  photo,
  photos,
  restored,
  Site,
} from './site.ts';

/** Yields data in pieces, and overwrites each afterwards, as a reader with a single buffer does. */
function* inPieces(data: Uint8Array, size: number): Generator<Uint8Array> {
  for (let at = 0; at < data.length; at += size) {
    const piece = new Uint8Array(data.subarray(at, at + size));
    yield piece;
    piece.fill(0);
  }
}

it('restore returns any item from any offset, whichever crypto primitives wrote it', () => {
  const shape = fc.record({
    bytes: fc.oneof(fc.nat(30_000), fc.constantFrom(0, 8191, 8192, 16_384, MIB, MIB + 1)),
    inPlace: fc.boolean(),
    compress: fc.boolean(),
    isText: fc.boolean(),
    pieceBytes: fc.option(fc.integer({ min: 500, max: 20_000 }), { freq: 2 }),
  });
  const property = fc.property(
    fc.array(shape, { maxLength: 4 }),
    fc.boolean(),
    fc.nat(),
    async (shapes, byWeb, from) => {
      const site = new Site();
      const devices = [site.device(), openHistory({ storage: site.storage, key: KEY })];
      if (byWeb) devices.reverse();
      const items = shapes.map((one, at) => ({
        ...one,
        name: `é/${at}`,
        data: one.isText ? Buffer.alloc(one.bytes, 'text') : noise(at, one.bytes),
      }));
      await devices[0]!.backup(
        items.map(({ data, pieceBytes, ...rest }) => ({
          ...rest,
          data: () => (pieceBytes ? inPieces(data, pieceBytes) : new Blob([new Uint8Array(data)]).stream()),
        })),
        { marks: [crypto.randomUUID()] },
      );
      const snapshot = await devices[1]!.open();
      expect(await restored(snapshot)).toEqual(contentOf(items));
      for (const { name, data } of items) {
        const offset = from % (data.length + 1);
        expect(digestOf(await buffer(snapshot.stream(name, { offset })))).toBe(
          digestOf(data.subarray(offset)),
        );
      }
    },
  );
  return fc.assert(property, { numRuns: 20 });
});

it('backup uploads only changed pages and reads no unchanged item, and one photo can be fetched alone', async () => {
  const site = new Site();
  const database = { name: 'db', inPlace: true, data: noise('db', MIB) };
  await site.device().backup([database, ...photos(20)]);
  database.data.write('changed', 500_000);
  const renamed = { ...photo(0), name: 'forwarded' };
  const { id, uploadedBytes } = await site.device().backup([database, renamed, ...photos(20).map(absent)]);
  // A padded pack of pages, and one with the list of items.
  expect(uploadedBytes).toBeLessThan(140_000);
  expect(await site.restored(id)).toEqual(contentOf([database, renamed, ...photos(20)]));
  const seen: HistoryProgress[] = [];
  await (await site.device().open({ id })).read('media/7', { onProgress: (progress) => seen.push(progress) });
  expect(seen.at(-1)).toMatchObject({ done: 1, total: 1, bytes: 100_000 });
  expect(seen.at(-1)?.downloadedBytes).toBeLessThan(140_000);
});

it('backup uploads equal pages of one item only once', async () => {
  const data = Buffer.alloc(MIB, noise('page', 8192));
  const { uploadedBytes } = await new Site().device().backup([{ name: 'db', data, inPlace: true }]);
  expect(uploadedBytes).toBeLessThan(MIB / 4);
});

it('backup copies the remaining chunks out of a mostly unused pack, without reading the item', async () => {
  const site = new Site();
  const phone = site.device();
  const { id } = await phone.backup(photos(20));
  for (const _ of [1, 2]) await phone.backup([absent(photo(7))], { replaces: [id] });
  await phone.prune({ keep: 1 });
  expect(site.bytes()).toBeLessThan(220_000);
  expect(await site.restored()).toEqual(contentOf([photo(7)]));
});

it('a repeatedly interrupted backup finishes and uploads little twice, even with prunes in between', async () => {
  const site = new Site();
  await site.device().backup([]);
  const items = photos(64, MIB);
  const reads: string[] = [];
  const counted = items.map((item) => ({ ...item, data: () => (reads.push(item.name) ? item.data : []) }));
  let uploaded = 0;
  const put: HistoryStorage['put'] = (name, bytes, call) => {
    uploaded += bytes.length;
    return site.storage.put(name, bytes, call);
  };
  for (const _ of [1, 2, 3]) {
    const controller = new AbortController();
    const onProgress = ({ uploadedBytes }: HistoryProgress) => uploadedBytes > 18 * MIB && controller.abort();
    const interrupted = site
      .device({ storage: { ...site.storage, put } })
      .backup(counted, { signal: controller.signal, onProgress });
    await expect(interrupted).rejects.toMatchObject({ code: 'aborted' });
    await site.device().prune({ keep: 1 });
  }
  const { id, uploadedBytes } = await site.device().backup(counted);
  uploaded += uploadedBytes;
  expect(uploaded).toBeLessThan(67 * MIB);
  expect(reads.length).toBeLessThan(85);
  expect(site.names('checkpoints/')).toEqual([]);
  expect(await site.restored(id)).toEqual(contentOf(items));
});

it('a slow backup counts as newer than those that finished while it ran', async () => {
  const site = new Site();
  const data = async (): Promise<Uint8Array> => {
    for (const seed of [1, 2]) await site.device().backup([photo(seed)]);
    return photo(0).data;
  };
  const { id } = await site.device().backup([{ ...photo(0), data }]);
  await site.device().prune({ keep: 1 });
  expect((await site.device().list())[0]?.id).toBe(id);
  expect(await site.restored(id)).toEqual(contentOf([photo(0)]));
});

it('an abort ends a backup whose storage or data source hangs', async () => {
  const site = new Site();
  const never = () => new Promise<never>(() => {});
  const stuck = { name: 'a', data: () => new ReadableStream({ pull: never }) };
  for (const history of [site.device(), site.device({ storage: { ...site.storage, list: never } })])
    await expect(history.backup([stuck], { signal: AbortSignal.timeout(30) })).rejects.toMatchObject({
      code: 'aborted',
    });
});

it('a history does not reuse or free a buffer that a storage adapter still holds', async () => {
  const site = new Site();
  const storage: HistoryStorage = {
    ...site.storage,
    copies: false,
    put: async (name, bytes) => void site.objects.set(name, bytes),
    get: async (name, { offset, length }) => site.objects.get(name)?.subarray(offset, offset + length),
  };
  await site.device({ storage }).backup(photos(2));
  for (const _ of [1, 2])
    expect(await restored(await site.device({ storage }).open())).toEqual(contentOf(photos(2)));
});

it('restore delivers the other items when the app skips one', async () => {
  const history = new Site().device();
  await history.backup(photos(3));
  const got: string[] = [];
  await (await history.open()).restore(
    async ({ name }, pieces) => name !== 'media/1' && got.push(digestOf(await buffer(pieces))),
  );
  expect(got).toEqual(Object.values(contentOf([photo(0), photo(2)])));
});

describe('a storage that observes sizes and requests', () => {
  async function observe(item: Given) {
    const site = new Site();
    const ranges: ByteRange[] = [];
    const get: HistoryStorage['get'] = (name, range, call) => {
      ranges.push(range);
      return site.storage.get(name, range, call);
    };
    await site.device().backup([item]);
    await (await site.device({ storage: { ...site.storage, get } }).open()).read(item.name);
    for (const [name, bytes] of site.objects)
      expect(name + Buffer.from(bytes).toString('latin1')).not.toMatch(/secret|\0{8}/);
    return { ranges, sizes: [...site.objects.values()].map(({ length }) => length) };
  }

  it('sees no difference between files of about the same size', async () => {
    expect(await observe({ ...photo(1, 100_000), name: 'secret' })).toEqual(await observe(photo(2, 110_000)));
  });

  it('sees how well an item compresses, unless compression is switched off', async () => {
    const text = { name: 'a', data: Buffer.alloc(100_000, 'secret') };
    expect(await observe(text)).not.toEqual(await observe(photo(1)));
    expect(await observe({ ...text, compress: false })).toEqual(await observe(photo(1)));
  });
});

describe('invalid input', () => {
  const data = Uint8Array.of(1);
  it.each<[string, unknown[]]>([
    ...['', '/a', '../a', 'a/./b', 'a//b', 'a\\b', '.. /a', 'x'.repeat(256), 7].map(
      (name): [string, unknown[]] => ['relative path', [{ name, data }]],
    ),
    [
      'two items',
      [
        { name: 'a', data },
        { name: 'a', data },
      ],
    ],
    [
      'another item',
      [
        { name: 'a/b', data },
        { name: 'a', data },
      ],
    ],
    ['version', [{ name: 'a', data, version: 7 }]],
    ['Uint8Array', [{ name: 'a', data: 'text' }]],
    ['Uint8Array', [{ name: 'a', data: () => ['text'] }]],
    ['Uint8Array', [{ name: 'a', data: () => new Blob(['text']) }]],
  ])('backup refuses bad items and stores nothing: %s (%#)', async (message, items) => {
    const site = new Site();
    await expect(site.device().backup(items as Item[])).rejects.toThrow(message);
    expect(site.objects.size).toBe(0);
  });

  it.each(Object.keys(nodePrimitives))(
    'backup refuses a primitive %s that gives wrong results',
    async (name) => {
      const history = new Site().device({ primitives: { [name]: () => new Uint8Array(32) } });
      await expect(history.backup([])).rejects.toThrow(`"${name}" is missing or gives wrong results`);
    },
  );

  it.each([0, -1, 1.5, Number.NaN])('prune refuses to keep %d snapshots', (keep) =>
    expect(new Site().device().prune({ keep })).rejects.toThrow('"keep"'),
  );
});
