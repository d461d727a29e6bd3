/** In TPM custody, a running process never takes other counters than those that it compared with the anchor. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { modulePidOf } from '../../children.ts';
import { refused } from '../../refusal.ts';
import { slot, voted } from '../counters/small.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
const at = (name: string) => join(hsm.folder, name);
beforeAll(() => void createNodeKeys({ ...hsm.config('node'), pages: 1 }));
afterAll(() => hsm.remove());

async function open() {
  const outside = { folder: at('counters'), heal: false };
  const token = await openToken({
    ...hsm.config('node'),
    workers: 1,
    outside,
    reloadAfter: 2,
    mayReconnect: () => false,
  });
  onTestFinished(() => token.close());
  return token;
}

function replace(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true });
  cpSync(from, to, { recursive: true });
}

test('an open token survives a reload of its module, but not the loss of the module', async () => {
  const token = await open();
  await token.counters.vouch();
  for (let i = 1; i <= 5; i += 1) await token.counters.commit(slot(1), voted(i));
  process.kill(modulePidOf() ?? expect.fail('no process'), 'SIGKILL');
  await token.died;
  await expect(token.counters.read(slot(1))).rejects.toEqual(refused('token-unavailable'));
});

test('a module reload refuses counters from a diverged copy of the token, even if it has a later start number', async () => {
  await (await open()).close();
  const tokenFolder = hsm.tokenFolder();
  replace(tokenFolder, at('old-token'));
  replace(at('counters'), at('old-counters'));
  const fork = await open();
  for (let i = 0; i < 5; i += 1) await fork.counters.restart(0n);
  await fork.close();
  replace(at('counters'), at('fork'));
  replace(at('old-token'), tokenFolder);
  replace(at('old-counters'), at('counters'));

  const { counters, died } = await open();
  await counters.vouch();
  await counters.commit(slot(2), voted(1));
  replace(at('fork'), at('counters'));
  const last = await counters.commit(slot(2), voted(2));
  await died;
  await expect(counters.read(slot(2))).rejects.toEqual(
    refused('token-unavailable', 'not those that this process left'),
  );
  expect(counters.sequence).toBe(last);
});
