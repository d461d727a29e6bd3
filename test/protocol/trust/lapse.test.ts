/** Keys that nobody has renewed are refused as out of date. Keys that could be an attack never are. */
import { expect, test } from 'vitest';
import { problemOf } from '../../../src/client/account/results.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { requireTrusted, type VerifyBundleOptions } from '../../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../../src/protocol/trust/verify.ts';
import { type BundleFaults, NOW_MS, World } from './world.ts';

const world = new World();
await world.publish();
await world.publish();

async function refusalOf(faults: BundleFaults, options: Partial<VerifyBundleOptions>): Promise<string> {
  const verdict = verifyBundle((await world.bundle(faults)).line, world.options(options));
  try {
    requireTrusted(verdict);
    return 'trusted';
  } catch (error) {
    const { code, message, detail } = problemOf(error);
    return `${code}: ${message} ${detail}`;
  }
}

test.each([
  ['freshness', 15],
  ['validity', 201],
  ['roots', 900],
])('an expiry of %s after %i days is reported as an out-of-date service', async (check, days) => {
  expect(await refusalOf({}, { nowMs: NOW_MS + days * DAY_MS })).toContain(
    `untrusted-bundle: The backup service is out of date. Try again later. the service is out of date (${check})`,
  );
});

test.each<[string, BundleFaults]>([
  ['no cosigner', { cosigners: [world.witness, world.operator] }],
  ['no witness', { cosigners: [world.operator, ...world.cosigners] }],
  ['an older entry', { index: 0 }],
])('%s is not reported as an out-of-date service, whatever else has expired', async (_, faults) => {
  for (const days of [0, 15, 201])
    expect(await refusalOf(faults, { nowMs: NOW_MS + days * DAY_MS })).toMatch(
      /cannot be verified.*not to be trusted/,
    );
});
