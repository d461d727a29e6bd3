/**
 * SoftHSM keeps every destroyed object until C_Finalize. A node frees them from time to time, and nobody
 * notices.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { profiles } from '../../../src/hsm/pkcs11/profiles.ts';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { concatBytes } from '../../../src/protocol/base/bytes.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { Shim } from './faults/shim.ts';
import { CONTEXT, sealFor } from './sealed.ts';
import { makeSoftHsm, PIN, SOFTHSM } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
const shim = new Shim(hsm.folder);
const config = { ...hsm.config('node'), module: shim.module, deadlineMs: 120_000 };
const outside = { folder: join(hsm.folder, 'counters'), heal: false };
beforeAll(() => void createNodeKeys({ ...config, pages: 4 }));
afterAll(() => hsm.remove());

it('only the SoftHSM profile reloads its module periodically', () => {
  expect(profiles.filter(({ reloadAfter }) => reloadAfter !== undefined).map(({ name }) => name)).toEqual([
    'softhsm2',
  ]);
});

it.each([
  ['in the token', {}],
  ['on the disk', { outside }],
])(
  'a token reloads SoftHSM under load, and loses no call, count or vote: counters %s',
  async (name, where) => {
    const token = await openToken({ ...config, ...where, reloadAfter: 10 });
    // It only notes the call.
    shim.set({ function: 'C_Finalize', action: 'hang', value: 0 });
    const { sealed, publicShare } = sealFor(token, 7n);
    const evaluate = () => token.evaluate(sealed, CONTEXT, concatBytes(publicShare, publicShare));
    const [expected, start] = [await evaluate(), token.counters.sequence >> 32n];
    const slots = [1, 2, 3].map((n) => hash(Buffer.from(`${name} ${n}`)));

    await Promise.all(
      slots.map(async (slot) => {
        for (let voted = 1; voted <= 6; voted += 1) {
          await token.counters.commit(slot, { ...NEW_COUNTERS, voted });
          expect(await evaluate()).toEqual(expected);
        }
      }),
    );

    expect(shim.hasFailed).toBe(true);
    // After a new start, other members would refuse the votes of running attempts.
    expect(token.counters.sequence >> 32n).toBe(start);
    await token.close();
    const again = await openToken({ ...config, ...where });
    for (const slot of slots) expect(await again.counters.read(slot)).toEqual({ ...NEW_COUNTERS, voted: 6 });
    await again.close();
  },
);

// The last test: from here on the token has another PIN.
it('a token stops, without a second login attempt, if its PIN was changed before SoftHSM is reloaded', async () => {
  const token = await openToken({ ...config, outside, reloadAfter: 1 });
  const { sealed, publicShare } = sealFor(token, 7n);
  execFileSync(
    'pkcs11-tool',
    ['--module', SOFTHSM, '--login', '--pin', PIN, '--change-pin', '--new-pin', '654321'],
    { stdio: 'pipe' },
  );

  await token.evaluate(sealed, CONTEXT, concatBytes(publicShare, publicShare));

  await token.died;
  await expect(token.sign(CONTEXT)).rejects.toMatchObject({
    message: expect.stringContaining('refused its PIN'),
  });
  await token.close();
});
