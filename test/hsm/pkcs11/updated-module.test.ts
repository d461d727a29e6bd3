/** An update under a running node may take a sealing suite away, but not the one that the fleet uses. */
import { rmSync } from 'node:fs';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { modulePidOf } from '../../children.ts';
import { makeHsm } from './faults/hsm.ts';
import { CONTEXT, sealFor } from './sealed.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
createNodeKeys({ ...hsm.config('node'), pages: 1 });
afterAll(() => hsm.remove());
const PATIENT = { timeout: 120_000 };

test('after a module update, the token is available again as soon as it supports the sealing suite in use', async () => {
  const module = makeHsm(hsm.folder, 'luna');
  let inUse = 'aes-cbc';
  let asked = 0;
  const sealingInUse = () => {
    asked += 1;
    return inUse;
  };
  const token = await openToken({ ...hsm.config('node'), module, workers: 1, sealingInUse });
  onTestFinished(() => token.close());
  rmSync(module);
  makeHsm(hsm.folder, 'luna', { MODEL: '"LunaSA 7.9.0"', LACKS: 'CKM_AES_CBC_ENCRYPT_DATA,' });
  asked = 0;
  process.kill(modulePidOf() ?? expect.fail('no process'), 'SIGKILL');
  await expect.poll(() => asked, PATIENT).toBeGreaterThan(1);
  expect(token.state).toBe('away');
  inUse = 'x963';
  await expect.poll(() => token.state, PATIENT).toBe('up');
  const { sealed, publicShare } = sealFor(token, 5n, 'x963');
  expect(await token.open(sealed, CONTEXT, publicShare)).toBe(true);
});
