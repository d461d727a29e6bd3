/**
 * NSS has no data objects, so it holds the root of the counter tree in the id of a key.
 *
 * @needs modules
 */
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { CounterStore } from '../../../../src/hsm/counters/counter-store.ts';
import { openCounters } from '../../../../src/hsm/counters/open-counters.ts';
import { Pkcs11Storage } from '../../../../src/hsm/counters/token-objects.ts';
import { findToken } from '../../../../src/hsm/pkcs11/binding/find.ts';
import { Module, P11 } from '../../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { NODE_KEYS } from '../../../../src/hsm/pkcs11/keys/roles.ts';
import { openCreation } from '../../../../src/hsm/provisioning/creation.ts';
import { Secret } from '../../../../src/protocol/base/secret.ts';
import { slot, voted } from '../small.ts';

const NSS = `/usr/lib/${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu/libsoftokn3.so`;
const folder = mkdtempSync(join(tmpdir(), 'holdfast-nss-'));
const initString = `configdir='sql:${folder}' certPrefix='' keyPrefix='' secmod='secmod.db' flags=`;
const config = { module: NSS, initString, label: 'NSS Certificate DB', pin: new Secret('nss-pin') };
const outside = { folder: join(folder, 'counters'), heal: false, isDefault: true };
afterAll(() => rmSync(folder, { recursive: true }));

/** Gives the new database its first PIN, as certutil does. */
function setPin(): void {
  const module = new Module(NSS, initString);
  const token = findToken(module, config);
  module.call('C_InitPIN', (library) => {
    const session = library.C_OpenSession(token.slot, P11.CKF_SERIAL_SESSION | P11.CKF_RW_SESSION);
    library.C_Login(session, P11.CKU_SO, '');
    library.C_InitPIN(session, config.pin.reveal());
  });
  module.finalize();
}

/** Opens the counters as a new process would. */
function afterStart(use: (store: CounterStore) => void): void {
  new Module(NSS, initString).finalize();
  const module = new Module(NSS, initString);
  const store = openCounters(
    new Pkcs11Storage(module.openSession(findToken(module, config), config.pin)),
    outside,
    {},
  );
  try {
    use(store);
  } finally {
    store.close();
  }
}

it.skipIf(!existsSync(NSS))(
  'NSS keeps counts across restarts, detects a rollback of the disk, and can be emptied',
  () => {
    setPin();
    const creation = openCreation(config);
    creation.createKey(NODE_KEYS.tags);
    creation.createPages();
    expect(creation.readBackPages()).toEqual({ pages: 0, pageBytes: 0, sequence: 0n });
    expect(() => creation.createPages()).toThrow('already has a counter bank');
    afterStart((store) => store.commit([{ slot: slot(1), counters: voted(1) }]));
    const older = join(folder, 'older');
    cpSync(outside.folder, older, { recursive: true });
    afterStart((store) => {
      expect([store.read(slot(1)), store.state.quarantined]).toEqual([voted(1), false]);
      store.commit([{ slot: slot(1), counters: voted(2) }]);
    });
    rmSync(outside.folder, { recursive: true });
    expect(() => afterStart(() => undefined)).toThrow('the counters of this token are not there');
    cpSync(older, outside.folder, { recursive: true });
    afterStart((store) => expect(store.state.quarantined).toBe(true));
    const retiring = openCreation(config);
    retiring.destroyData();
    expect(retiring.objects()).toBe(1);
    retiring.close();
  },
);
