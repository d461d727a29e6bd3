/** The real verifier of each release reads the later members of a root: a standby with its takeover, and a threshold. */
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
import { RELEASES } from './releases.ts';

const FOLDERS: Record<string, string> = { '0.1': 'trust', '0.2': 'verify/trust', '0.3': 'verify/trust' };

const verifierOf = (version: string, commit: string): typeof Verifier =>
  createRequire(import.meta.url)(
    join(checkOut(commit), 'src', FOLDERS[version] ?? 'protocol/trust', 'verify.ts'),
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

test.for(RELEASES)(
  'a client of $version registers under the standby, and no longer trusts the replaced witness',
  ({ version, commit }) => {
    const { verifyBundle } = verifierOf(version, commit);
    const verify = (line: string, options = {}) => {
      const policy = { thirdParties: 1, allowSimulated: false };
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
  },
);

test.for(RELEASES)(
  'a client of $version reads a root with a threshold, and registers with one cosigner',
  async ({ version, commit }) => {
    const roots = world.makeRoot({ cosignerMajority: true }, [...world.operatorRoots, ...world.witnessRoots]);
    const options = world.options({ roots, policy: { thirdParties: 1, allowSimulated: false } });
    expect(verifierOf(version, commit).verifyBundle((await world.bundle()).line, options).trusted).toBe(true);
  },
);
