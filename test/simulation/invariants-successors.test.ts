/** The invariants hold while tokens are replaced and old ones come back, and afterwards all successors vote. */
import { test } from 'vitest';
import { explore, plansOf } from './explore.ts';
import type { Plan, Profile } from './plan.ts';
import { SEEDS } from './run.ts';
import { startSuccessor } from './successors.ts';

function ofFive(plan: Plan): Plan {
  const lying = plan.lying.filter((at) => at < 5);
  const tokenClass = plan.seed % 2 === 0 ? 'host' : 'device';
  return { ...plan, size: 5, quorum: 3, lying, lengthMs: 80_000, losesStores: false, tokenClass };
}

const play = (profile: Profile, expected: readonly string[], hostileServers = false) =>
  explore(plansOf([profile], ofFive), Math.max(3, SEEDS / 50), expected, () => ({
    resyncs: startSuccessor,
    hostileServers,
  }));

const LONG = { timeout: 1_800_000 };

test('successors take over under crashes, two at once and one after another', LONG, async () => {
  const expected = [
    'successor replaced',
    'token replaced beside another',
    'ending: owner recovers',
    'second chain',
    'node: chain-forked',
  ];
  await play('crashes', expected);
});

test('neither a replacement during a guess nor an old token gives a further guess', LONG, async () => {
  const expected = ['resynced during a guess: certified', 'old token asked beside a voting successor'];
  await play('lying coordinators', expected);
});

test(
  'a token replacement gives hostile servers no further guess, and an old token learns of its successor',
  LONG,
  async () => {
    const expected = ['server: stripped greetings', 'old token asked', 'node: replaced'];
    await play('lying coordinators', expected, true);
  },
);
