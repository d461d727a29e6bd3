/** The invariants hold while tokens resynchronise, and afterwards all of them vote. */
import { expect, test } from 'vitest';
import { explore, plansOf } from './explore.ts';
import { type Machines, REAL } from './machines.ts';
import type { Plan, Profile } from './plan.ts';
import { loseCounters } from './resyncs.ts';
import { SEEDS } from './run.ts';
import { Simulation } from './simulation.ts';

const COUNT = Math.max(16, SEEDS / 10);

/** As if servers left all certified attempts out of their feeds. Then only the lists tell of them. */
const WITHOUT_ATTEMPTS: Machines = {
  ...REAL,
  learn: (member, { attempt: _, ...proof }) => REAL.learn(member, proof),
};

/** The adversary leaves guesses for the moments at which a token is replaced, and nodes live to see them. */
const sparing = ({ policy, activity, rates }: Plan): Partial<Plan> => ({
  rates: { ...rates, killed: rates.killed / 10, partitioned: 0, lost: rates.lost / 5 },
  policy: { ...policy, guesses: 10 },
  activity: {
    ...activity,
    ownerPauseMs: 30_000,
    adversaryPauseMs: 3000,
    adversary: { repeat: 2, redeem: 2, burn: 0.2, forge: 0.2 },
  },
  guessDelaysMs: [],
  lengthMs: 100_000,
});

const plans = (...profiles: readonly Profile[]) =>
  plansOf(
    profiles,
    (plan): Plan => ({
      ...plan,
      losesStores: false,
      ...(plan.profile === 'lying coordinators' && sparing(plan)),
    }),
  );

const play = (all: Iterable<Plan>, count: number, expected: readonly string[], hostileServers = false) =>
  explore(all, count, expected, ({ victim }) => ({
    // A token that is rolled back unnoticed is the one that the protocol tolerates.
    resyncs: victim === undefined ? loseCounters : 'only after rollbacks',
    hostileServers,
    machines: hostileServers ? WITHOUT_ATTEMPTS : REAL,
  }));

/** Only deep runs wait for these. */
const RARE = [
  ...['answered', 'certified', 'only its own vote'].map((method) => `resynced during a guess: ${method}`),
  ...['begin census', 'list', 'unlisted'].map((at) => `killed before ${at}`),
  // Three hundred seeds can miss this one moment.
  ...(SEEDS < 10_000 ? [] : ['killed before end quarantine']),
];

test('tokens resynchronise despite crashes, during guesses and concurrently', { timeout: 1_800_000 }, () =>
  play(plans('crashes', 'lying coordinators', 'rolled back'), COUNT, [
    ...(SEEDS < 1000 ? [] : RARE),
    'node: resynced',
    'node: rolled-back',
    'token replaced beside another',
    'ending: all vote again',
    'ending: owner recovers',
  ]),
);

test.for([3, 5] as const)(
  'one of %i nodes that lies in resync reports gains no more guesses than invariant 1 allows, and no key is lost',
  { timeout: 1_800_000 },
  (size) => {
    const withLiar = plansOf(
      ['compromised', 'liars without login'],
      (plan): Plan => ({
        ...plan,
        size,
        quorum: (size + 1) / 2,
        compromised: [plan.seed % size],
        lying: [],
        losesStores: false,
      }),
    );
    return play(withLiar, COUNT / 2, [
      'compromised: inflate counters',
      'compromised: deflate counters',
      'node: resynced',
      'ending: owner recovers',
    ]);
  },
);

test('hostile servers that leave slots out or hide fences get no second guess', {
  timeout: 1_800_000,
}, () => {
  const expected = ['server: slot left out', 'server: old page', 'node: records-lacking', 'node: resynced'];
  return play(plans('lying coordinators'), COUNT / 2, expected, true);
});

test('the simulation detects a planted fault in which a resynchronising token ignores the reported guess counts', {
  timeout: 1_800_000,
}, async () => {
  const machines: Machines = {
    ...WITHOUT_ATTEMPTS,
    resyncSlot: (member, slot) => REAL.resyncSlot(member, { ...slot, target: { ...slot.target, tried: 0 } }),
  };
  const all = async () => {
    for (const plan of plans('lying coordinators')) {
      if (plan.seed > 1400) break;
      await new Simulation(plan, { machines, resyncs: loseCounters }).play();
    }
  };
  await expect(all()).rejects.toMatchObject({ invariant: 'invariant 1' });
});
