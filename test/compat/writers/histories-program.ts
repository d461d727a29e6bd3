/**
 * Writes a folder for each kind of history. It has the `storage`, the state of the `phone`, the `files` that the phone
 * has now, and in `contents.json` what the release itself read back.
 *
 *   node histories-program.ts RELEASE FORMAT
 */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { HistoryOptions, HistoryStorage, Item } from '../../../src/client/history.ts';
import type * as Testing from '../../../src/client/platforms/testing/index.ts';
import type { MarkingHistory as History } from '../../client/history/site.ts';
import { contentsOf } from '../history-contents.ts';
import { keyOf, PASSCODES } from '../stored-secrets.ts';
import { folderStorage, importClient, openHistory, restoreToFolder, sdk, writeJson } from './release-sdk.ts';

const FORMAT = Number(process.argv[3]) as 1 | 2;
const PAGE_BYTES = 8192;
type File = Item & { readonly data: Uint8Array };

/** An app with a database, and an item of each other kind that the format tells apart. */
class Phone {
  readonly #folder: string;
  readonly #database = Buffer.alloc(20 * PAGE_BYTES + 100, 'no messages ');
  #days = 0;
  files: File[] = [
    { name: 'messages.db', data: this.#database, inPlace: true },
    { name: 'empty', data: new Uint8Array() },
    { name: 'export/Zoë 😀.txt', data: Buffer.alloc(2_200_000, 'three chunks '), version: 'é1' },
    { name: 'uncompressed', data: Buffer.alloc(2000, 'a secret '), compress: false },
  ];

  constructor(folder: string) {
    this.#folder = folder;
  }

  open(options: Partial<HistoryOptions> = {}, device = 'phone'): History {
    return openHistory({
      key: keyOf('history'),
      storage: folderStorage(join(this.#folder, 'storage')),
      state: sdk.fileStorage(join(this.#folder, device)),
      ...(FORMAT === 2 && { format: FORMAT, cache: folderStorage(join(this.#folder, `${device}-cache`)) }),
      ...options,
    });
  }

  /** The history, on a connection that breaks at the first such call. */
  openUntil(call: 'put' | 'delete', prefix: string): History {
    const storage: HistoryStorage = folderStorage(join(this.#folder, 'storage'));
    const failing = (name: string, ...rest: unknown[]) =>
      name.startsWith(prefix)
        ? Promise.reject(new Error('offline'))
        : Reflect.apply(storage[call], storage, [name, ...rest]);
    return this.open({ storage: { ...storage, [call]: failing }, retryDelaysMs: [] });
  }

  /** Changes a page of the database, and adds a photo. */
  nextDay(): File[] {
    this.#days += 1;
    this.#database.set(randomBytes(500), this.#days * PAGE_BYTES);
    this.files.push({ name: `media/${this.#days}.jpg`, data: randomBytes(3000), version: '1' });
    return this.files;
  }

  stored(prefix: string): string[] {
    return readdirSync(join(this.#folder, 'storage', prefix));
  }

  async save(history = this.open()): Promise<void> {
    for (const { name, data } of this.files) {
      const path = join(this.#folder, 'files', name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, data);
    }
    writeJson(
      join(this.#folder, 'items.json'),
      this.files.map((file) => ({ ...file, data: undefined })),
    );
    writeJson(join(this.#folder, 'contents.json'), await contentsOf(history));
  }
}

/** Once it is deleted, its pack is mostly unused. */
const video = (): File => ({ name: 'media/video', data: randomBytes(150_000) });

/** Ends within the large item. */
async function interruptRestore(history: History, target: string): Promise<void> {
  const abort = new AbortController();
  const restoring = restoreToFolder(await history.open(), target, {
    signal: abort.signal,
    onProgress: ({ bytes }) => bytes > 2_000_000 && abort.abort(),
  });
  await assert.rejects(restoring, { code: 'aborted' });
}

async function pruned(): Promise<void> {
  const phone = new Phone('pruned');
  await phone.open().backup([...phone.nextDay(), video()]);
  const firstPacks = phone.stored('packs');
  for (let day = 0; day < 4; day += 1) await phone.open().backup(phone.nextDay());
  await phone.open().prune({ keep: 3 });
  assert(
    firstPacks.some((pack) => !phone.stored('packs').includes(pack)),
    "no backup has compacted the video's pack",
  );
  await phone.save();
  await interruptRestore(phone.open(), 'pruned/half-restored');
}

/** After the rotation a thief adds a snapshot under the old key, and a `tablet` learns that this key was replaced. */
async function rotated(): Promise<void> {
  const { MemoryFleet }: typeof Testing = await importClient('/testing');
  const vault = await new MemoryFleet().connect('history');
  await vault.store(PASSCODES.first, keyOf('history'));
  const phone = new Phone('rotated');
  for (let day = 0; day < 2; day += 1) await phone.open({ vault }).backup(phone.nextDay());
  const storage = folderStorage('rotated/storage');
  const [oldKeyId] = /^[^-]+/.exec(phone.stored('snapshots')[0]!)!;

  const { key } = await vault.rotate(keyOf('history'), PASSCODES.second, { newKey: keyOf('history', 1) });
  const history = phone.open({ vault, key });
  await history.backup(phone.nextDay());

  const tablet = phone.open({ vault, stateName: 'chats' }, 'tablet');
  await assert.rejects(tablet.backup([]), { code: 'superseded' });

  // The SDK would refuse to write if it saw objects under the new key.
  const list: HistoryStorage['list'] = async (...args) =>
    (await storage.list(...args)).filter(({ name }) => name.includes(oldKeyId));
  const thief = openHistory({ key: keyOf('history'), storage: { ...storage, list } });
  await thief.backup([{ name: 'messages.db', data: Buffer.from('forged') }]);
  assert((await history.list()).some(({ status }) => status === 'untrusted'));
  await phone.save(history);
}

/** A prune has left its intent to delete a pack, and a backup has left a pack and a manifest without a record. */
async function interrupted(): Promise<void> {
  const phone = new Phone('interrupted');
  const { id } = await phone.open().backup([{ name: 'draft', data: randomBytes(100) }]);
  await phone.open().backup(phone.nextDay(), { replaces: [id] });
  await assert.rejects(phone.openUntil('delete', 'packs/').prune({ keep: 1 }));
  assert.notEqual(phone.stored('intents').length, 0);
  await assert.rejects(phone.openUntil('put', 'snapshots/').backup(phone.nextDay()));
  assert(phone.stored('manifests').length > phone.stored('snapshots').length);
  await phone.save();
}

/** A check has marked a pack as damaged. */
async function damaged(): Promise<void> {
  const phone = new Phone('damaged');
  await phone.open().backup(phone.nextDay());
  // In format 2, a later pack has the list of items.
  const [pack = ''] = phone
    .stored('packs')
    .map((name) => join('damaged/storage/packs', name))
    .sort((a, b) => statSync(a).mtimeMs - statSync(b).mtimeMs);
  writeFileSync(pack, readFileSync(pack).fill(0, 500, 4000));
  await phone.open().check();
  assert.equal(phone.stored('damaged').length, 1);
  await phone.save();
}

/**
 * Two devices have backed up without a restore: the `tablet` before the phone's last backup, and the `laptop` after it.
 * The phone's items have their names as fingerprints, and a check with a budget is in the middle of its round.
 */
async function rivals(): Promise<void> {
  const phone = new Phone('rivals');
  for (const device of ['tablet', 'laptop']) {
    await phone.open().backup(phone.nextDay().map((file) => ({ ...file, fingerprint: () => file.name })));
    await phone.open({ device }, device).backup([{ name: `${device}.txt`, data: Buffer.from(device) }]);
  }
  // The phone would take the rivals for its own data if it read them.
  const reader = phone.open({ stateName: 'export' });
  assert.equal((await reader.open()).rivals.length, 2);
  assert.equal((await phone.open().check({ budgetBytes: 1 })).roundEnded, false);
  await phone.save(reader);
}

/** A `new-phone` has restored the database into `half-restored`, and its restore of the rest was interrupted. */
async function restoring(): Promise<void> {
  const phone = new Phone('restoring');
  for (let day = 0; day < 3; day += 1) await phone.open().backup(phone.nextDay());
  await phone.save();
  const history = phone.open({}, 'new-phone');
  const target = 'restoring/half-restored';
  await restoreToFolder(await history.open(), target, { only: ({ name }) => name === 'messages.db' });
  await interruptRestore(history, target);
}

for (const write of [pruned, rotated, interrupted, damaged, rivals, restoring]) await write();
