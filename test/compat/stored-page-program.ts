/** Writes and reads all that the web client keeps in a browser, through the web client's own functions. */
import { parseVersionName } from '../../src/backup/storage/version-name.ts';
import { lastStore, parseStore } from '../../src/backup/web/files/store.ts';
import { newVersion } from '../../src/backup/web/files/version.ts';
import { lastBackup, migrateNotes } from '../../src/backup/web/notes.ts';
import type { AccountReading } from '../../src/client/index.ts';
import { openBrowserStores } from '../../src/client/platforms/browser/stores.ts';
import { parsePending } from '../../src/client/vault/device-state/pending-store.ts';
import { parseTrustState } from '../../src/client/vault/device-state/trust-store.ts';
import { type Id, toHex } from '../../src/protocol/base/bytes.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { ownerOf } from '../../src/protocol/device/open-secret.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';

const [FLEET, SLOT] = ['a', 'c'].map((digit) => digit.repeat(64)) as [Id, Id];
const KEY = new Secret(new Uint8Array(32).fill(7));
const OWNER = toHex(ownerOf(KEY).publicKey);
const PERSON = {
  name: 'alice',
  account: { noteLostDevice: () => Promise.reject(new Error('no report was stored')) },
};

/** @param records the texts of a memo, and of what is known of a fleet */
export async function write(records: { readonly memo: string; readonly known: string }) {
  await (await openBrowserStores('holdfast')).trustStore.save(parseTrustState(records.known));
  await (await openBrowserStores(`holdfast-${FLEET}`)).pendingStore.save(SLOT, parsePending(records.memo));
  lastBackup.save(PERSON, { atMs: 1000, files: 2, bytes: 3, owner: OWNER });
  parseStore({
    address: 'store.example.org',
    bucket: 'backups/laptop',
    region: 'eu-west-1',
    keyId: '',
    secret: '',
  });
  return read();
}

export async function read() {
  const { trustStore, clientKey } = await openBrowserStores('holdfast');
  const { publicKey, sign } = await clientKey();
  const { deposit, attempt } = await (await openBrowserStores(`holdfast-${FLEET}`)).pendingStore.load(SLOT);
  const { address, bucket, region } = lastStore();
  await migrateNotes(PERSON, { owner: OWNER, conflicts: [] } as unknown as AccountReading);
  const { owner, ...last } = lastBackup.read(PERSON) ?? {};
  return {
    clientKey: toHex(publicKey),
    signs: verifyP256(publicKey, publicKey, await sign(publicKey)),
    bundle: (await trustStore.load())?.bundle,
    registration: deposit && toHex(deposit.registration),
    attempt: attempt?.attempt,
    lastBackup: owner === OWNER ? last : undefined,
    store: { address, bucket, region },
    device: parseVersionName(newVersion())?.device,
  };
}
