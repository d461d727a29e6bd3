/** A client reads the account from its access token. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  generateClientKey,
  memoryMemos,
  PASSCODE,
  parseEntry,
  Secret,
  VaultClient,
} from '../../src/client/index.ts';
import { refused } from '../refusal.ts';

const entry = parseEntry(
  readFileSync(new URL('../protocol/fleet/golden/entry.golden.json', import.meta.url), 'utf8').trimEnd(),
);
const options = {
  entry,
  allowSimulated: true,
  tenant: 'example',
  clientKey: await generateClientKey(),
  memos: memoryMemos(),
};

test.each(['opaque', 'a.c2VjcmV0.c', 'a.!.c', 'a.e30.c'])(
  'the access token %s is refused as no JWT, before any request',
  async (pass) => {
    const status = async () => new VaultClient({ ...options, pass: new Secret(pass) }).status(PASSCODE);
    await expect(status()).rejects.toEqual(refused('pass-refused', 'not a JWT'));
  },
);
