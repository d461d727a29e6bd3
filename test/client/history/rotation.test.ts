/** Tests histories across a rotation, with a thief who has the old key and may write to the storage. */
import '../fast-crypto.ts';
import { createHmac } from 'node:crypto';
import { expect, it } from 'vitest';
import { chooseEntry, readCatalogue } from '../../../src/client/history/catalogue.ts';
import { ObjectCipher } from '../../../src/client/history/format/cipher.ts';
import { Epoch } from '../../../src/client/history/format/epoch.ts';
import { encodeManifest } from '../../../src/client/history/format/manifest.ts';
import { begin, setupsOf } from '../../../src/client/history/history.ts';
import { ManifestReader } from '../../../src/client/history/manifest-reader.ts';
import type { HistoryStorage } from '../../../src/client/history.ts';
import { nodePrimitives } from '../../../src/client/platforms/node/history/primitives.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { secretOf } from '../../../src/client/vault/account.ts';
import { memoryTexts } from '../../../src/client/vault/device-state/versioned-json.ts';
import { useCheapKdf } from '../../cheap-kdf.ts';
import { absent, contentOf, KEY, NEW_KEY, photo, restored, Site } from './site.ts';

const SUPERSEDED = { code: 'superseded' };
const FORGED = { ...photo(1), data: photo(666).data };
const OLD = Epoch.of(secretOf(KEY));

async function rotated() {
  const site = new Site();
  const state = memoryTexts();
  const { id } = await site.device({ state }).backup([photo(1)]);
  site.keys.unshift(NEW_KEY);
  return { site, id, phone: site.device({ state }) };
}

/**
 * Forges a snapshot as the thief, whose program asks no fleet, ignores the new key's objects, and trusts no
 * version.
 */
async function forge(site: Site): Promise<string> {
  const list = async (prefix: string) =>
    (await site.storage.list(prefix, {})).filter(({ name }) => name.includes(OLD.keyId));
  const thief = site.device({ key: KEY, vault: undefined, storage: { ...site.storage, list } });
  await thief.backup([], { replaces: (await thief.list()).map(({ id }) => id) });
  return (await thief.backup([FORGED])).id;
}

/** Changes the bytes of a snapshot's manifest as the thief. It is written in format 1, which has all items in one object. */
async function rewriteManifest(site: Site, id: string, change: (manifest: Buffer) => void): Promise<void> {
  const session = await begin(setupsOf({ storage: site.storage, key: KEY }).reading);
  const catalogue = await readCatalogue(session);
  const entry = chooseEntry(catalogue, id);
  const manifest = Buffer.from(
    encodeManifest(await new ManifestReader(session, catalogue, () => false).read(entry)),
  );
  change(manifest);
  const cipherOf = (folder: string) => new ObjectCipher(nodePrimitives, OLD, `${folder}/${id}`);
  const sealed = await cipherOf('manifests').seal(0, manifest);
  const record = Buffer.from((await cipherOf('snapshots').open(0, site.objects.get(`snapshots/${id}`)!))!);
  const digest = createHmac('sha256', OLD.hashKey.reveal()).update(sealed).digest('hex');
  record.write(digest, record.indexOf(entry.record!.content.manifest));
  site.objects.set(`manifests/${id}`, sealed);
  site.objects.set(`snapshots/${id}`, await cipherOf('snapshots').seal(0, record));
}

it('a history with a real vault backs up through an outage, and follows a rotation', async () => {
  useCheapKdf();
  const [site, fleet, state] = [new Site(), new MemoryFleet(), memoryTexts()];
  const vault = await fleet.connect('alice');
  const old = site.device({ vault, state });
  await expect(old.backup([])).rejects.toMatchObject({ code: 'not-found' });
  await vault.store('83120465', KEY);
  fleet.stop(1, 2);
  const first = await old.backup([photo(1)]);
  expect(first.keyChecked).toBe(false);
  fleet.start(1, 2);

  const { key } = await vault.rotate(KEY, '55190273');
  await expect(old.backup([])).rejects.toMatchObject(SUPERSEDED);
  const second = await site.device({ vault, state, key }).backup([absent(photo(1)), photo(2, 10)]);
  expect(second.keyChecked).toBe(true);
  expect(second.uploadedBytes).toBeLessThan(140_000);
  expect(site.names('packs/').map((name) => name.includes(OLD.keyId))).toEqual([true, true, false, false]);
  const offline = site.device({ key, vault: undefined });
  expect(await restored(await offline.open())).toEqual(contentOf([photo(1), photo(2, 10)]));
  expect(await restored(await offline.open({ id: first.id }))).toEqual(contentOf([photo(1)]));
});

it.each(['fleet', 'storage'])(
  'a device that has learnt of a rotation from the %s never forgets it',
  async (source) => {
    const { site, phone } = await rotated();
    const stale = site.device({ key: KEY });
    if (source === 'storage') await phone.backup([photo(1)]);
    site.isFleetUp = source === 'fleet';
    await expect(stale.backup([])).rejects.toMatchObject(SUPERSEDED);
    if (source === 'storage') await expect(stale.open()).rejects.toMatchObject(SUPERSEDED);
    site.isFleetUp = false;
    for (const name of site.names('')) if (!name.includes(OLD.keyId)) site.objects.delete(name);
    await expect(stale.backup([])).rejects.toMatchObject(SUPERSEDED);
    await expect(stale.prune({ keep: 1 })).rejects.toMatchObject(SUPERSEDED);
  },
);

it('a thief\'s later snapshot is not the default, does not count towards "keep", and stays untrusted permanently', async () => {
  const { site, phone, id } = await rotated();
  await phone.backup([photo(1)]);
  const forged = await forge(site);
  expect(await site.restored()).toEqual(contentOf([photo(1)]));
  expect((await phone.prune({ keep: 2 })).removed).toEqual([]);
  site.keys.unshift('03'.repeat(32));
  await site.device().backup([photo(1)]);
  const statuses = Object.fromEntries((await site.device().list()).map((one) => [one.id, one.status]));
  expect(statuses).toMatchObject({ [id]: 'ok', [forged]: 'untrusted' });
});

it.each(['the same', 'a new'])(
  "a snapshot that a thief stores before %s device's first backup under the new key does not affect that backup",
  async (which) => {
    const { site, phone, id } = await rotated();
    await forge(site);
    const device = which === 'a new' ? site.device() : phone;
    if (which === 'a new') await restored(await device.open({ id }));
    const made = await device.backup([photo(1)]);
    await device.prune({ keep: 2 });
    for (const one of [made.id, id]) expect(await site.restored(one)).toEqual(contentOf([photo(1)]));
  },
);

it("a thief's manifest that points to a pack of the new key fails as damaged, and does not corrupt the next backup", async () => {
  const site = new Site();
  const state = memoryTexts();
  await site.device({ state }).backup([photo(1)]);
  const { id } = await site.device({ state }).backup([photo(1), photo(3)]);
  site.keys.unshift(NEW_KEY);
  const phone = site.device();
  // The first backup under the new key is interrupted before its record.
  const interrupted = await site.device().backup([photo(2)]);
  site.objects.delete(`snapshots/${interrupted.id}`);
  const [oldPack = '', , , , newPack = ''] = site.names('packs/').map((name) => name.slice('packs/'.length));
  await rewriteManifest(site, id, (manifest) => manifest.write(newPack, manifest.indexOf(oldPack)));

  expect.soft(await site.restored(id)).toMatchObject({ 'media/1': 'failed' });
  await expect
    .soft((await phone.open({ id })).read('media/1').then(({ length }) => length))
    .rejects.toThrow('is damaged');
  const next = await phone.backup([photo(1), photo(3)]);
  expect(await site.restored(next.id)).toEqual(contentOf([photo(1), photo(3)]));
});

it('a new device does not upload old media again after a rotation', async () => {
  const { site } = await rotated();
  const { uploadedBytes } = await site.device().backup([photo(1)]);
  expect(uploadedBytes).toBeLessThan(photo(1).data.length);
});

it('restore refuses a reused chunk, and an old manifest, that the thief has re-encrypted', async () => {
  const { site, phone, id } = await rotated();
  await phone.backup([photo(1)]);
  const [pack = ''] = site.names('packs/');
  site.objects.get(pack)!.set(await new ObjectCipher(nodePrimitives, OLD, pack).seal(0, FORGED.data));
  expect(await site.restored()).toEqual({ 'media/1': 'failed' });
  const manifest = `manifests/${id}`;
  site.objects.set(
    manifest,
    await new ObjectCipher(nodePrimitives, OLD, manifest).seal(0, new Uint8Array(12)),
  );
  await expect(site.restored(id)).rejects.toThrow('was replaced');
});

it("objects under a stranger's key block no call once the fleet has answered, and are not pruned", async () => {
  const [site, other] = [new Site(), new Site()];
  await other.device({ key: NEW_KEY, vault: undefined }).backup([photo(2)]);
  for (const [name, bytes] of other.objects) site.objects.set(name, bytes);
  const phone = site.device();
  const { id } = await phone.backup([photo(1)]);
  site.isFleetUp = false;
  await phone.backup([], { replaces: [id] });
  expect((await phone.prune({ keep: 1 })).freedBytes).toBeGreaterThan(0);
  expect(site.names('')).toEqual(expect.arrayContaining(other.names('')));
});

it.each(['packs/', 'manifests/'])(
  'backup stops if another call learns of a rotation while it puts %s',
  async (prefix) => {
    const site = new Site();
    const state = memoryTexts();
    const put: HistoryStorage['put'] = async (name, ...rest) => {
      await site.storage.put(name, ...rest);
      if (!name.startsWith(prefix)) return;
      site.keys.unshift(NEW_KEY);
      // A prune of the same history would share the backup's answer.
      await expect(site.device({ key: KEY, state }).prune({ keep: 1 })).rejects.toMatchObject(SUPERSEDED);
    };
    const phone = site.device({ state, storage: { ...site.storage, put } });
    await expect(phone.backup([photo(1)])).rejects.toMatchObject(SUPERSEDED);
    expect(site.records()).toEqual([]);
  },
);

it('a late, outdated answer from the fleet does not make the device forget a rotation', async () => {
  const [site, state] = [new Site(), memoryTexts()];
  const other = site.device({ state });
  const checkKey: Site['vault']['checkKey'] = async (key) => {
    const answer = await site.vault.checkKey(key);
    site.keys.unshift(NEW_KEY);
    await expect(other.prune({ keep: 1 })).rejects.toMatchObject(SUPERSEDED);
    return answer;
  };
  await expect(site.device({ state, vault: { ...site.vault, checkKey } }).backup([])).rejects.toMatchObject(
    SUPERSEDED,
  );
});

it.each(['seen', 'used'])(
  'a thief who deletes all objects of the new key fools no device that has %s that key',
  async (how) => {
    const { site } = await rotated();
    const state = memoryTexts();
    const stale = site.device({ key: KEY, state });
    await site.device(how === 'used' ? { state } : {}).backup([photo(1)]);
    site.isFleetUp = false;
    if (how === 'seen') await stale.list();
    for (const name of site.names('')) if (!name.includes(OLD.keyId)) site.objects.delete(name);
    await forge(site);
    await expect(stale.open()).rejects.toMatchObject(SUPERSEDED);
    await expect(stale.backup([])).rejects.toMatchObject(SUPERSEDED);
  },
);

it("the fleet's answer clears a device's wrong assumption that the key was rotated", async () => {
  const site = new Site();
  const phone = site.device();
  await phone.backup([]);
  site.objects.set(`packs/${Epoch.of(secretOf(NEW_KEY)).newId(1)}`, new Uint8Array());
  site.isFleetUp = false;
  await expect(phone.open()).rejects.toMatchObject(SUPERSEDED);
  site.isFleetUp = true;
  await phone.open();
  site.isFleetUp = false;
  await phone.backup([]);
});

it('check rejects a snapshot that claims another size for an intact chunk', async () => {
  const site = new Site();
  const forged = await site.device().backup([photo(1)]);
  // The version and the kind lie between the name and the size.
  await rewriteManifest(site, forged.id, (manifest) =>
    manifest.writeBigUInt64BE(99_999n, manifest.indexOf('media/1') + 'media/1'.length + 3),
  );
  site.keys.unshift(NEW_KEY);
  const { id } = await site.device().backup([photo(1)]);
  expect(await site.restored(forged.id)).toEqual({ 'media/1': 'failed' });
  expect((await site.device().check()).intact).toEqual([id]);
});

it('a snapshot that the thief stores during the first backup under the new key is untrusted', async () => {
  const { site, phone } = await rotated();
  let forged = '';
  const data = async (): Promise<Uint8Array> => {
    forged = await forge(site);
    return photo(2).data;
  };
  await phone.backup([{ ...photo(2), data }]);
  expect((await phone.open({ id: forged })).info.status).toBe('untrusted');
});

it("checking a thief's snapshot marks no pack as damaged", async () => {
  const { site, phone } = await rotated();
  await phone.backup([photo(1)]);
  const id = await forge(site);
  site.flip(site.names('packs/').at(-1)!);
  expect((await phone.check({ id })).damage).toHaveLength(1);
  expect(site.names('damaged/')).toEqual([]);
});

it("a thief's record that claims a later release blocks no backup or restore", async () => {
  const { site, phone } = await rotated();
  const name = `snapshots/${OLD.newId(9)}`;
  site.objects.set(
    name,
    await new ObjectCipher(nodePrimitives, OLD, name).seal(0, Buffer.from('{"version":2}')),
  );
  await phone.backup([photo(1)]);
  expect(await site.restored()).toEqual(contentOf([photo(1)]));
});

it('prune deletes no pack once a manifest appears under an unknown key', async () => {
  const site = new Site();
  const { id } = await site.device().backup([photo(1)]);
  await site.device().backup([photo(2)], { replaces: [id] });
  const put: HistoryStorage['put'] = async (name, ...rest) => {
    if (name.startsWith('intents/')) {
      site.keys.unshift(NEW_KEY);
      await site.device().backup([photo(1)]);
    }
    return site.storage.put(name, ...rest);
  };
  expect((await site.device({ storage: { ...site.storage, put } }).prune({ keep: 1 })).freedBytes).toBe(0);
});

it('deleteHistory refuses an earlier key of the same history', async () => {
  const { site, phone } = await rotated();
  await phone.backup([photo(1)]);
  await expect(phone.deleteHistory({ keyId: OLD.keyId })).rejects.toMatchObject({ code: 'not-allowed' });
  expect(await site.restored()).toEqual(contentOf([photo(1)]));
});

it("delete refuses to remove the only snapshot that marks a thief's snapshot as untrusted", async () => {
  const { site, phone } = await rotated();
  const { id } = await phone.backup([photo(1)]);
  await forge(site);
  await expect(phone.delete({ id })).rejects.toMatchObject({ code: 'not-allowed' });
  expect(await site.restored()).toEqual(contentOf([photo(1)]));
});
