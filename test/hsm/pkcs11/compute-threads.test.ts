/** A token starts its further threads on demand, in sessions that it opened at its start. */
import { readdirSync, readFileSync } from 'node:fs';
import fc from 'fast-check';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { P11 } from '../../../src/hsm/pkcs11/constants.ts';
import { openToken, type Token } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { Shim } from './faults/shim.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
const shim = new Shim(hsm.folder);
const config = { ...hsm.config('node'), module: shim.module, deadlineMs: 120_000 };
beforeAll(() => void createNodeKeys({ ...config, pages: 4 }));
afterEach(() => shim.heal());
afterAll(() => hsm.remove());

const BYTES = Buffer.from('holdfast/v1/token/test');
const threads = () =>
  readdirSync('/proc/self/task').filter((task) =>
    readFileSync(`/proc/self/task/${task}/comm`, 'utf8').startsWith('WorkerThread'),
  ).length;

/** More slow calls than there are sessions. @returns their MACs */
async function crowd(token: Token): Promise<Uint8Array[]> {
  shim.set({ function: 'C_Sign', action: 'hang', value: 150 });
  const tags = Array.from({ length: 6 }, () => token.tag(BYTES));
  const [, ...made] = await Promise.all([token.signHandshake(BYTES), ...tags]);
  return made;
}

test('calls that come one by one need two threads, and a crowd gets one for each session', () =>
  fc.assert(
    fc.asyncProperty(fc.integer({ min: 1, max: 4 }), async (workers) => {
      shim.heal();
      const before = threads();
      const token = await openToken({ ...config, workers });
      const tag = await token.tag(BYTES);
      await token.signHandshake(BYTES);
      expect(threads() - before).toBe(2);
      for (const _ of [1, 2]) expect(await crowd(token)).toEqual(Array(6).fill(tag));
      expect(threads() - before).toBe(workers + 2);
      await token.close();
      expect(threads()).toBe(before);
    }),
    { numRuns: 3 },
  ));

test('after an outage the same threads work in new sessions, and closing ends all of those', async () => {
  const token = await openToken(config);
  // On a busy machine, the first crowd may find a thread free again before all have started.
  await crowd(token);
  const tags = await crowd(token);
  const before = threads();
  shim.set({ action: 'close-sessions', times: 1 });
  await expect(token.tag(BYTES)).rejects.toMatchObject({ code: 'token-unavailable' });
  await expect.poll(() => token.state).toBe('up');
  expect(await crowd(token)).toEqual(tags);
  expect(threads()).toBe(before);
  await token.close();
  // A session that was left open would keep the process logged in.
  await expect(openToken({ ...config, pin: new Secret('not the PIN') })).rejects.toMatchObject({
    code: 'pin-refused',
  });
});

test('if a new thread cannot initialise the module, the token reconnects', async () => {
  const token = await openToken(config);
  shim.set({ function: 'C_Initialize', action: 'answer', times: 1, value: P11.CKR_DEVICE_ERROR });
  while (!shim.hasFailed) await Promise.allSettled(Array.from({ length: 200 }, () => token.sign(BYTES)));
  await expect.poll(() => token.state).toBe('up');
  expect(await crowd(token)).toHaveLength(6);
  await token.close();
});
