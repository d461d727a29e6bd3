/** Tests how a client reads the account from its access token. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { PASSCODE } from '#protocol/registration';
import { memoryPendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { generateClientKey } from '../../src/client/vault/login/client-key.ts';
import { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { refused } from '../refusal.ts';

const entry = parseEntry(
  readFileSync(new URL('../protocol/fleet/golden/entry.golden.json', import.meta.url), 'utf8').trimEnd(),
);
const options = {
  entry,
  allowSimulated: true,
  tenant: 'example',
  clientKey: await generateClientKey(),
  pendingStore: memoryPendingStore(),
};

test.each(['opaque', 'a.c2VjcmV0.c', 'a.!.c', 'a.e30.c'])(
  'the client refuses the access token %s, which is not a JWT, before any request',
  async (accessToken) => {
    const status = async () =>
      new VaultClient({ ...options, accessToken: new Secret(accessToken) }).status(PASSCODE);
    await expect(status()).rejects.toEqual(refused('pass-refused', 'not a JWT'));
  },
);
