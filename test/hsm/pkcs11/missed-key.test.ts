/** SoftHSM hides a key whose file it once failed to open, for example for lack of descriptors. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { modulePidOf } from '../../children.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
afterAll(() => hsm.remove());

test('a key that one search missed is used again without a restart', async () => {
  createNodeKeys({ ...hsm.config('node'), pages: 1 });
  const token = await openToken(hsm.config('node'));
  onTestFinished(() => token.close());
  const limit = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1];
  const limitTo = (most = limit) => execFileSync('prlimit', [`--pid=${modulePidOf()}`, `--nofile=${most}:`]);
  limitTo('3');
  const missed = await token.signHandshake(new Uint8Array(1)).catch((error) => error);
  limitTo();
  expect(missed).toMatchObject({ code: 'token-unavailable' });
  expect(await vi.waitFor(() => token.signHandshake(new Uint8Array(1)), 60_000)).toHaveLength(64);
});
