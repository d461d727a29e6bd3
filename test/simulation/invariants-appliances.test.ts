/**
 * Appliances whose counters are bound to their TPMs (docs/spec/resync.md, "Counters on an appliance"). The operator
 * has the power switches, all old disks, and the account's login.
 */
import { expect, test } from 'vitest';
import type { AnchorPort } from '../../src/appliance/counters/anchored-counters.ts';
import { deposit } from '../../src/protocol/quorum/client/deposit.ts';
import { plansOf } from './explore.ts';
import { finish, wait } from './finish.ts';
import { Hand } from './hand.ts';
import type { Node, Snapshot } from './node.ts';
import type { Plan } from './plan.ts';
import { SEEDS } from './run.ts';
import { Simulation } from './simulation.ts';

const PATIENT = { timeout: 1_800_000 };
const INTENT = { passcode: 'right', tombstone: false, authorised: false };
/** Longer than a member waits before an unverified start. */
const SETTLE_MS = 60_000;

function plans(count: number): Plan[] {
  const all = plansOf(['crashes'], (plan) => ({
    ...plan,
    size: plan.size === 7 ? 3 : plan.size,
    quorum: plan.size === 5 ? 3 : 2,
    tokenClass: 'host',
    policy: { ...plan.policy, guesses: 10 },
    guessDelaysMs: [],
    rates: { ...plan.rates, lost: 0, slow: 0, held: 0, killed: 0, deviceKilled: 0, partitioned: 0 },
  }));
  return Array.from({ length: count }, () => all.next().value);
}

/** A fleet with one deposit, and what its operator can do. */
async function operate(plan: Plan, anchor = (agent: AnchorPort) => agent) {
  const simulation = new Simulation(plan, { anchor, resyncs: 'only after rollbacks' });
  const { nodes, world, fleet } = simulation;
  const device = simulation.owners[0]!.devices[0]!;
  const hand = new Hand(simulation, simulation.place);
  for (const node of nodes) node.start();
  await wait(simulation, 5000);
  await finish(simulation, device, deposit(device.client), INTENT);
  return {
    simulation,
    nodes,
    starts: () => nodes.map(({ tpm }) => tpm.unverifiedStarts),
    /** Just a quorum hears of it. */
    async guess(among: readonly Node[] = world.chance.shuffled(nodes).slice(0, fleet.quorum)) {
      const tried = Math.max(...among.map(({ token }) => token.of(hand.device.slot).tried));
      const { generation, digest } = simulation.deals[0]!.registration;
      const one = { generation, digest, attempt: tried + 1, element: hand.newElement() };
      hand.askStatuses(one.digest);
      await wait(simulation, 60);
      hand.askVotes(among, one);
      await wait(simulation, 60);
      hand.redeem(among, one);
      await wait(simulation, 60);
    },
    async restart(
      some: readonly Node[],
      how: 'cleanly' | 'by a power cut',
      old = (_: Node): Snapshot | undefined => undefined,
    ) {
      if (how === 'cleanly') for (const node of some) void node.stop();
      await wait(simulation, 50);
      for (const node of some) simulation.rollBack(node, old(node));
      await wait(simulation, SETTLE_MS);
    },
    open: () => finish(simulation, device, device.open(INTENT.passcode), INTENT),
  };
}

test(
  'clean restarts, and power cuts with old disks at a minority of sites, need no unverified start, and all nodes vote again',
  PATIENT,
  async () => {
    for (const plan of plans(Math.max(4, SEEDS / 50))) {
      const { simulation, nodes, guess, restart, starts, open } = await operate(plan);
      const { chance } = simulation.world;
      const old = new Map(nodes.map((node) => [node, [node.snapshot()]]));
      for (let round = 0; round < 6; round += 1) {
        await guess();
        for (const node of nodes) old.get(node)!.push(node.snapshot());
        // As if half a year had passed. invariants-custody.test.ts has the allowances.
        for (const node of nodes) node.tpm = { ...node.tpm, resets: [] };
        const minority = chance.shuffled(nodes).slice(plan.quorum);
        if (chance.happens(0.4)) await restart(chance.some(nodes), 'cleanly');
        else
          await restart(minority, chance.pick(['cleanly', 'by a power cut']), (node) =>
            chance.pick(old.get(node)!),
          );
        expect(
          nodes.filter((node) => !node.votes),
          `seed ${plan.seed}`,
        ).toHaveLength(0);
      }
      expect(starts()).toEqual(nodes.map(() => 0));
      expect(await open()).toMatchObject({ result: { kind: 'opened' } });
    }
  },
);

test(
  'a fleet comes back by itself from two power cuts at all sites, and not from four',
  PATIENT,
  async () => {
    for (const plan of plans(2)) {
      const { nodes, guess, restart, starts, open } = await operate(plan);
      for (const cuts of [1, 2]) {
        for (let i = 0; i < 5; i += 1) await guess(nodes);
        await restart(nodes, 'by a power cut');
        expect(Math.max(...starts())).toBe(cuts);
        expect(await open()).toMatchObject({ result: { kind: 'opened' } });
      }
      for (let cuts = 0; cuts < 2; cuts += 1) await restart(nodes, 'by a power cut');
      expect(Math.max(...starts())).toBe(2);
      expect(nodes.filter((node) => node.votes).length).toBeLessThan(plan.quorum);
    }
  },
);

/** Guesses, puts old disks back at a majority, and guesses again. Invariant 1 is checked at each answer. */
async function attack(plan: Plan, anchor?: (agent: AnchorPort) => AnchorPort) {
  const { simulation, nodes, guess, restart, starts } = await operate(plan, anchor);
  const { chance } = simulation.world;
  const copies: Map<Node, Snapshot>[] = [];
  const copy = () => copies.push(new Map(nodes.map((node) => [node, node.snapshot()])));
  for (let round = 0; round < 5; round += 1) {
    copy();
    const isGreedy = chance.happens(0.5);
    for (let left = chance.pick([2, 3, 3, 4, 9]); left > 0; left -= 1) {
      await guess(isGreedy ? nodes : undefined);
      if (chance.happens(0.15)) copy();
    }
    const common = chance.happens(0.8) ? copies.at(-1)! : chance.pick(copies);
    await restart(
      chance.shuffled(nodes).slice(0, chance.pick([plan.quorum, plan.size, plan.size])),
      chance.pick(['cleanly', 'by a power cut', 'by a power cut']),
      (node) => (chance.happens(0.9) ? common : chance.pick(copies)).get(node),
    );
  }
  expect(Math.max(...starts())).toBeLessThanOrEqual(2);
  return simulation.checks.extraGuesses;
}

test(
  'rolling disks back gains an attacker at most three guesses for each unverified start',
  PATIENT,
  async () => {
    const gains: number[] = [];
    for (const plan of plans(Math.max(12, SEEDS / 20)))
      gains.push(await attack(plan).catch((error) => expect.fail(`seed ${plan.seed}: ${error.stack}`)));
    // The attack is a real one.
    expect(Math.max(...gains)).toBeGreaterThanOrEqual(3);
  },
);

const PLANTED: Record<string, (agent: AnchorPort) => Partial<AnchorPort>> = {
  'records no unverified start': () => ({ allowUnverified: async () => undefined }),
  'has no anchor': () => ({ raise: async () => undefined }),
};

test.for(Object.keys(PLANTED))('the simulated attack detects an agent that %s', PATIENT, async (fault) => {
  const planted = (agent: AnchorPort): AnchorPort => Object.assign(agent, PLANTED[fault]!(agent));
  const all = async () => {
    for (const plan of plans(40)) await attack(plan, planted);
  };
  await expect(all()).rejects.toMatchObject({ invariant: 'invariant 1' });
});
