/** The real verifier of the last release follows today's roots to a standby witness. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { takeoverOf } from '../../src/protocol/trust/standby-witness.ts';
import type * as Verifier from '../../src/protocol/trust/verify.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import {
  COSIGNERS,
  ROOT_KEYS,
  STANDBY_KEYS,
  signedBy,
  standbyRoot,
} from '../protocol/trust/standby-world.ts';
import { World } from '../protocol/trust/world.ts';
import { LAST_RELEASE } from './releases.ts';

const { verifyBundle }: typeof Verifier = createRequire(import.meta.url)(
  join(checkOut(LAST_RELEASE.commit), 'src/protocol/trust/verify.ts'),
);

const world = new World();
const first = await standbyRoot({ standby: undefined });
const second = await standbyRoot({ version: 2 });
const third = signedBy(takeoverOf(second), ROOT_KEYS.operator, ROOT_KEYS.standby);
await world.publish();
const before = await world.bundle({ roots: [second.text] });
await world.publish();
const ofOldWitness = await world.bundle({ roots: [second.text] });
const after = await world.bundle({
  roots: [second.text, third.text],
  log: STANDBY_KEYS.log,
  cosigners: [STANDBY_KEYS.witness, world.operator, COSIGNERS[0]!],
});

test('the last release’s verifier follows a takeover by the standby witness, and no longer trusts the replaced witness', () => {
  const verify = (line: string, options = {}) => {
    const policy = { minCosigners: 1, allowSimulated: false };
    const { checks, seenAfter } = verifyBundle(
      line,
      world.options({ roots: first.text, policy, ...options }),
    );
    return { failed: checks.filter(({ result }) => result !== 'passed'), seen: seenAfter };
  };
  const { failed, seen } = verify(before.line);
  expect(failed).toEqual([]);
  for (const options of [{}, { seen }, { roots: second.text }]) {
    const followed = verify(after.line, options);
    expect(followed).toMatchObject({ failed: [], seen: { origin: seen?.origin, size: 2 } });
    expect(verify(ofOldWitness.line, { seen: followed.seen }).failed[0]?.name).toBe('inclusion');
  }
});
