/** The SDK's options and results work under their old names as under the standard ones. */

import { expect, test, vi } from 'vitest';
import * as sdk from '../../src/client/index.ts';
import { nonceFor } from '../../src/client/login/id-token.ts';
import { MemoryFleet } from '../../src/client/testing/index.ts';
import { signReset } from '../../src/protocol/codec/reset-order.ts';
import { SoftwareAuthenticator } from '../client/authenticator.ts';
import { NEW_PIN, PIN } from '../client/device.ts';
import { PASSKEY } from '../client/vault-cases.ts';
import { refused } from '../refusal.ts';

const { PASSCODE, Secret } = sdk;
const BOTH_NAMES = { method: PASSCODE, way: PASSCODE };

async function stored(changed: Partial<sdk.ConnectOptions> = {}) {
  const fleet = new MemoryFleet();
  const key = sdk.generateKey();
  const vault = await fleet.connect('alice', changed);
  await vault.store(PIN, key);
  return { fleet, key, vault };
}

test('results name their recovery method under both the old and the new field', async () => {
  const { vault } = await stored();
  const [active] = await vault.client.activeWays();
  expect(active).toMatchObject({ ...BOTH_NAMES, registration: { core: { place: BOTH_NAMES } } });
  expect(await vault.account.delete()).toMatchObject([BOTH_NAMES]);
  const { methods, waiting, events } = await vault.account.overview();
  for (const list of [methods, waiting, events]) expect(list[0]).toMatchObject(BOTH_NAMES);
});

test.each(['way', 'method'] as const)(
  'a change that an app describes with `%s` is cancelled',
  async (name) => {
    const { vault } = await stored();
    await vault.account.delete();
    const { generation, digest } = (await vault.announced())[0]!;
    const recovered = await vault.client.recover(PASSCODE, sdk.normalisePasscode(PIN));
    if (recovered.kind !== 'opened') throw new Error(recovered.kind);
    const change = { generation, digest, ...(name === 'way' ? { way: PASSCODE } : { method: PASSCODE }) };
    expect(await sdk.cancelChanges(vault.client, [change], recovered)).toMatchObject([
      { ...BOTH_NAMES, outcome: 'cancelled' },
    ]);
  },
);

test("an app's stores may be a class with the old methods", async () => {
  class OwnStores implements sdk.Stores {
    readonly kept = sdk.memoryMemos();
    clientKey = sdk.generateClientKey;
    known = sdk.memoryKnown;
    memos() {
      return this.kept;
    }
  }
  const stores = new OwnStores();
  const save = vi.spyOn(stores.kept, 'save');
  await stored({ stores });
  expect(save).toHaveBeenCalled();
});

test('a client takes `pass`, `renewPass` and `memos`', async () => {
  const { fleet, vault } = await stored();
  const { login, fetch, clock, profile } = fleet.optionsFor('alice');
  const clientKey = await sdk.generateClientKey();
  const renewPass = vi.fn(
    async () =>
      new Secret(
        await login({
          nonce: nonceFor(clientKey.publicKey),
          clientKey: sdk.clientKeyJwk(clientKey.publicKey),
        }),
      ),
  );
  const memos = sdk.memoryMemos();
  const save = vi.spyOn(memos, 'save');
  const { tenant } = profile as sdk.Profile;
  const session: sdk.SessionOptions = {
    tenant,
    clientKey,
    fetch,
    clock,
    pass: await renewPass(),
    renewPass,
    memos,
  };
  const client = new sdk.VaultClient({ ...session, entry: vault.entry, allowSimulated: true });
  fleet.advance(3_600_000);
  expect(await client.withSignal(new AbortController().signal).registration(PASSCODE)).toBeDefined();
  expect(renewPass).toHaveBeenCalledTimes(2);
  expect(save).toHaveBeenCalled();
});

test.each(['freed', 'resetOrder'] as const)('each call sends the order of its option `%s`', async (name) => {
  const { fleet, vault } = await stored();
  const owner = sdk.ownerOf(new Secret(new Uint8Array(32).fill(9)));
  const about = { tenant: 'any', issuer: 'any', user: 'alice', owner: owner.publicKey, until: 1 };
  const lines = [1, 2].map((byte) =>
    signReset(vault.entry, about, new Secret(new Uint8Array(32).fill(byte))),
  );
  const order = sdk.parseResetOrder(lines.join(''));
  const calls = [
    (at: sdk.Vault) => at.store(NEW_PIN, sdk.generateKey(), { replace: true, [name]: order }),
    (at: sdk.Vault) => at.account.delete({ owners: [owner], [name]: order }),
    (at: sdk.Vault) => at.client.remove(PASSCODE, { owner, [name]: order.statementsFor(at.client.fleet) }),
  ];
  for (const call of calls) {
    const fetch = vi.fn(fleet.optionsFor('alice').fetch);
    // This fleet knows none of the signers, so only the request matters.
    await call(await fleet.connect('alice', { fetch })).catch(() => undefined);
    const [, request] = fetch.mock.calls.find(([url]) => url.endsWith('/register'))!;
    expect(JSON.parse(String(request.body)).freed).toHaveLength(2);
  }
});

test.each(['evenAsOnlyWayIn', 'evenAsOnlyMethod'])(
  '`%s` adds a passkey beside a locked passcode',
  async (name) => {
    const { fleet, vault, key } = await stored({ policy: { guesses: 1 } });
    await vault.recover(NEW_PIN);
    fleet.advance(86_400_000);
    const authenticators = new SoftwareAuthenticator();
    const options = { ...PASSKEY, authenticators };
    await expect(vault.addPasskey(key, options)).rejects.toEqual(refused('not-allowed', 'the only recovery'));
    await vault.addPasskey(key, { ...options, [name]: true });
    expect(await vault.client.passkeys()).toHaveLength(1);
  },
);

test('a passkey that an app describes with `way` is removed', async () => {
  const { vault, key } = await stored();
  await vault.addPasskey(key, { ...PASSKEY, authenticators: new SoftwareAuthenticator() });
  const { method: _, ...passkey } = (await vault.client.passkeys())[0]!;
  await vault.client.removePasskey(passkey, new Secret(Uint8Array.from(Buffer.from(key, 'hex'))));
  expect(await vault.client.passkeys()).toEqual([]);
});
