/** SoftHSM hides a key whose file it once failed to open, for example for lack of descriptors. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
afterAll(() => hsm.remove());

test('a key that one search missed is used again without a restart', async () => {
  createNodeKeys({ ...hsm.config('node'), pages: 1 });
  const token = await openToken(hsm.config('node'));
  onTestFinished(() => token.close());
  const limit = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1];
  const prlimit = `prlimit --pid ${process.pid} --nofile`;
  // Without descriptors this process could not start prlimit again, so the shell raises the limit later.
  const shell = spawn('sh', ['-c', `${prlimit}=3:; echo; read _; ${prlimit}=${limit}:`]);
  await once(shell.stdout, 'data');
  const missed = await token.signHandshake(new Uint8Array(1)).catch((error) => error);
  shell.stdin.end('\n');
  await once(shell, 'exit');
  expect(missed).toMatchObject({ code: 'token-unavailable' });
  expect(await vi.waitFor(() => token.signHandshake(new Uint8Array(1)), 60_000)).toHaveLength(64);
});
