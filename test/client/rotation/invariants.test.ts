/** Checks the invariants of docs/spec/rotation.md after each step of generated sequences. */
import '../fast-crypto.ts';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { generateKey } from '../../../src/client/index.ts';
import { sample } from '../../sweep.ts';
import { replaceKey } from '../replace-key.ts';
import { DESTRUCTIVE_ACTIONS, QUIET_ACTIONS } from './thief.ts';
import { OWNER_CALLS, type Rotate, type Step, World } from './world.ts';

const RUNS = sample([8], [300]).at(-1)!;

const sometimes = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });
const rarely = fc.constantFrom(false, false, true);
const device = fc.constantFrom(0, 1);
const attack = {
  action: fc.constantFrom(...QUIET_ACTIONS, ...QUIET_ACTIONS, ...DESTRUCTIVE_ACTIONS),
  holdsVotes: rarely,
  inOldFleet: rarely,
};
const meanwhile = sometimes(fc.record({ ...attack, atRequest: fc.integer({ min: 1, max: 110 }) }));

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      kind: fc.constant('call'),
      call: fc.constantFrom(...OWNER_CALLS),
      device,
      writesMax: sometimes(fc.nat(5)),
    }),
  },
  { weight: 5, arbitrary: fc.record({ kind: fc.constant('attack'), ...attack }) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('rotate'),
      device,
      writesMax: sometimes(fc.nat(10)),
      meanwhile,
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('steal', 'week', 'new fleet') }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('down'), node: fc.nat(3) }) },
);
const sequences = fc.noBias(fc.array(step, { minLength: 6, maxLength: 14 }));

const run = (rotate: Rotate, onEnd = (_isKept: boolean) => {}) =>
  fc.assert(
    fc.property(sequences, async (steps) => void onEnd(await new World(rotate).run(steps))),
    { numRuns: RUNS, endOnFailure: true },
  );

test('rotate keeps the invariants of the specification in generated sequences', {
  timeout: RUNS * 60_000,
}, async () => {
  const ends: boolean[] = [];
  await run(
    (vault, key, passcode) => vault.rotate(key, passcode, { deleteUnopened: true }),
    (isKept) => ends.push(isKept),
  );
  // Most sequences must leave the account with its owner, because few invariants apply once the thief has
  // acted first.
  expect(ends.filter(Boolean).length).toBeGreaterThan(RUNS / 2);
});

test('the rotation invariants fail if only the passcode gets a new key', async () => {
  const faulty = run(async (vault, old, passcode) => {
    const key = generateKey();
    await replaceKey(vault, passcode, key, old);
    return { key, unfinished: [] };
  });
  await expect(faulty).rejects.toHaveProperty('cause.message', expect.stringMatching(/invariant [1-4]/));
});
