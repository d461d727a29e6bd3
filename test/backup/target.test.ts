/** Tests the contract that every backup target must meet. The folder s3 tests what is special about S3. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { archive } from '../../src/backup/create/archive.ts';
import { recipientOf } from '../../src/backup/format/key.ts';
import { restore } from '../../src/backup/restore/restore.ts';
import { folderTarget } from '../../src/backup/storage/folder.ts';
import { openTarget } from '../../src/backup/storage/open-target.ts';
import { s3Target } from '../../src/backup/storage/s3/target.ts';
import type { Target } from '../../src/backup/storage/target.ts';
import { loadHeader, saveHeader } from '../../src/backup/storage/versions.ts';
import { type Id, NO_ID } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { refused } from '../refusal.ts';
import { locationIn, PART_BYTES } from './s3/location.ts';
import { type ObjectStore, startStore, storeInstalled } from './s3/object-store.ts';
import { all, inPieces } from './streams.ts';

const root = mkdtempSync(join(tmpdir(), 'holdfast-target-'));
let store: ObjectStore;
let fresh = 0;
/** Returns a name that no other test uses. */
const freshName = (): string => {
  fresh += 1;
  return `test ${fresh}`;
};

beforeAll(async () => {
  if (!storeInstalled) return;
  store = await startStore();
  await store.ask('PUT', '/backups');
});
afterAll(async () => {
  await store?.[Symbol.asyncDispose]();
  rmSync(root, { recursive: true, force: true });
});

const kinds: [string, boolean, () => Target][] = [
  ['a folder', true, () => folderTarget(join(root, freshName(), 'made when needed'))],
  ['an S3-compatible store', storeInstalled, () => s3Target(locationIn(store.settings))],
];

async function* breaksAfter(bytes: number): AsyncGenerator<Uint8Array> {
  yield* inPieces(Buffer.alloc(bytes), 1 << 20);
  throw new Error('the lid was closed');
}

describe.each(kinds)('%s', (_, there, make) => {
  it.skipIf(!there).each([0, 1, PART_BYTES - 1, PART_BYTES, PART_BYTES + 1, 2 * PART_BYTES + 100_000])(
    'stores and returns %i bytes',
    async (length) => {
      const target = make();
      const bytes = Buffer.alloc(length, systemRandom(1000));
      await target.write('name', inPieces(bytes, 70_000));
      expect((await all(target.read('name'))).equals(bytes)).toBe(true);
    },
  );

  it.skipIf(!there)('replaces what was stored', async () => {
    const target = make();
    for (const text of ['first', '2nd']) await target.write('name', inPieces(Buffer.from(text), 2));
    expect((await all(target.read('name'))).toString()).toBe('2nd');
  });

  it.skipIf(!there)('reports its progress, and stops when asked', async () => {
    const target = make();
    const bytes = Buffer.alloc(2 * PART_BYTES + 100_000, 'x');
    const reported: number[] = [];
    await target.write('name', inPieces(bytes, 70_000), (count) => reported.push(count));
    expect(reported).toEqual([...reported].sort((a, b) => a - b));
    expect([reported.length > 100, reported.at(-1)]).toEqual([true, bytes.length]);
    let calls = 0;
    const stopped = target.write('name', inPieces(Buffer.alloc(bytes.length, 'y'), 70_000), (count) => {
      calls += 1;
      if (count > PART_BYTES) throw new Error('somebody pressed Ctrl-C');
    });
    await expect(stopped).rejects.toThrow('somebody pressed Ctrl-C');
    // The request is not tried again.
    expect(calls).toBeLessThan(reported.length);
    expect((await all(target.read('name'))).equals(bytes)).toBe(true);
  });

  it.skipIf(!there)('says what exists and what does not', async () => {
    const target = make();
    expect(await target.stat('name')).toBeUndefined();
    await expect(all(target.read('name'))).rejects.toMatchObject({ code: 'path' });
    await target.write('name', inPieces(Buffer.from('x'), 1));
    expect(await target.stat('name')).toBeDefined();
    expect(await target.stat('nam')).toBeUndefined();
  });

  it.skipIf(!there).each([0, 1 << 20, 2 * PART_BYTES + 100_000])(
    'keeps the old backup if the new one is interrupted after %i bytes',
    async (length) => {
      const target = make();
      await expect(target.write('new', breaksAfter(length))).rejects.toThrow('the lid was closed');
      expect(await target.stat('new')).toBeUndefined();
      await target.write('name', inPieces(Buffer.from('old'), 3));
      await expect(target.write('name', breaksAfter(length))).rejects.toThrow('the lid was closed');
      expect((await all(target.read('name'))).toString()).toBe('old');
    },
  );

  it.skipIf(!there)(
    'has nested targets, each with its own objects, and can remove one completely',
    async () => {
      const target = make();
      expect(await target.listFolders()).toEqual([]);
      const names = Array.from({ length: 5 }, (_, i) => `v${100 + i} & <more>`);
      await target.write('name', inPieces(Buffer.from('top'), 1));
      for (const name of names) await target.subfolder(name).write('name', inPieces(Buffer.from(name), 5));
      expect((await target.listFolders()).toSorted()).toEqual(names);
      const [gone = '', kept = ''] = names;
      await target.subfolder(gone).write('other', inPieces(Buffer.from('x'), 1));
      await target.remove(gone, 'other');
      expect([await target.subfolder(gone).stat('name'), (await target.listFolders()).length]).toEqual([
        undefined,
        names.length - 1,
      ]);
      expect((await all(target.subfolder(kept).read('name'))).toString()).toBe(kept);
      expect(await target.stat('name')).toMatchObject({ bytes: 3 });
    },
  );

  it.skipIf(!there)('keeps a backup with its header, and returns both', async () => {
    const target = make();
    const folder = join(root, freshName());
    mkdirSync(folder);
    writeFileSync(join(folder, 'big'), Buffer.alloc(PART_BYTES + 5, 'b'));
    const key = new Secret(systemRandom(32));
    const header = {
      fleet: NO_ID as Id,
      entry: NO_ID as Id,
      slot: NO_ID as Id,
      recipient: await recipientOf(key),
    };
    await archive(folder, header.recipient, target, () => undefined);
    await saveHeader(target, header);
    expect(await loadHeader(target)).toEqual(header);
    await restore({ from: target, key }, `${folder}-back`, () => undefined);
    expect(readFileSync(join(`${folder}-back`, 'big')).equals(readFileSync(join(folder, 'big')))).toBe(true);
  });
});

describe('the address of a backup', () => {
  it.each([
    's3:',
    's3://',
    's3://UPPER/x',
    's3://a',
    's3:/bucket',
    's3://under_score/x',
    'sftp://host/x',
    'me@host:x',
  ])('is refused if it is %s', (address) => {
    expect(() => openTarget(address)).toThrow(refused('path'));
  });

  it('is a folder unless it begins with s3:', () => {
    expect(openTarget('./a:b').folder).toBe(join(process.cwd(), 'a:b'));
    expect(openTarget('some/where').folder).toBe(join(process.cwd(), 'some/where'));
    expect(openTarget('s3://bucket/pre/fix/').folder).toBeUndefined();
  });

  it.skipIf(!storeInstalled)('names the bucket and the prefix', async () => {
    for (const [name, value] of Object.entries(store.environment)) vi.stubEnv(name, value);
    onTestFinished(() => void vi.unstubAllEnvs());
    await openTarget('s3://backups/pre/fix/')
      .subfolder('place')
      .write('name', inPieces(Buffer.from('x'), 1));
    expect(await store.ask('GET', '/backups/pre/fix/place/name')).toBe('x');
  });
});
