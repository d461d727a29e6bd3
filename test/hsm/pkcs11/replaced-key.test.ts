/** A token keeps the handles of its keys, and somebody may put another key under the same label. */
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { NODE_KEYS } from '../../../src/hsm/pkcs11/keys/roles.ts';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys, openCreation } from '../../../src/hsm/provisioning/creation.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { CONTEXT, sealFor } from './sealed.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
const config = { ...hsm.config('node'), workers: 1 };
afterAll(() => hsm.remove());

test('a replaced sealing key is never used, and is not misreported as a token that cannot copy shares', async () => {
  createNodeKeys({ ...config, pages: 1 });
  const token = await openToken(config);
  onTestFinished(() => token.close());
  const share = { ...sealFor(token, 5n), context: CONTEXT };
  const next = { node: NO_ID, digest: NO_ID, from: token.sealingKey, to: token.tlsKey };
  expect(await token.copy(share, next)).toHaveLength(40);

  const creation = openCreation(config);
  creation.destroyKey(NODE_KEYS.sealing);
  creation.createKey(NODE_KEYS.sealing);
  creation.close();

  await expect(token.copy(share, next)).rejects.toMatchObject({ code: 'token-unavailable' });
  await expect.poll(() => token.state, { timeout: 60_000 }).not.toBe('away');
  expect(token.state).toBe('dead');
  expect((await token.died).message).toMatch(/different keys/);
});
