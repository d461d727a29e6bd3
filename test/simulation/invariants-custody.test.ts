/**
 * The bound on guesses in TPM custody (docs/spec/custody.md), on the real cores. The operator has the network, the
 * login, all old disks and the spares, and keeps replaced hosts running.
 */
import { expect, test } from 'vitest';
import type { AnchorPort } from '../../src/appliance/counters/anchored-counters.ts';
import { deposit } from '../../src/protocol/quorum/client/deposit.ts';
import type { Proof } from '../../src/protocol/quorum/record.ts';
import { INCARNATION_SHIFT, linkStatement } from '../../src/protocol/statements/chain.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { tryVerify } from '../../src/protocol/statements/signed.ts';
import { plansOf } from './explore.ts';
import { finish, wait } from './finish.ts';
import { Hand } from './hand.ts';
import { Node, type Snapshot } from './node.ts';
import { SEEDS } from './run.ts';
import { Simulation } from './simulation.ts';

const PATIENT = { timeout: 1_800_000 };
const INTENT = { passcode: 'right', tombstone: false, authorised: false };

const plans = (size: 3 | 5) =>
  plansOf(['crashes'], (plan) => ({
    ...plan,
    ...{ size, quorum: (size + 1) / 2, outside: [], guessDelaysMs: [] },
    tokenClass: 'host',
    policy: { ...plan.policy, guesses: 10 },
    rates: { ...plan.rates, lost: 0, slow: 0, held: 0, killed: 0, deviceKilled: 0, partitioned: 0 },
  }));

async function operate(plan = plans(3).next().value, planted: Partial<AnchorPort> = {}) {
  const simulation = new Simulation(plan, {
    anchor: (agent) => Object.assign(agent, planted),
    resyncs: 'only after rollbacks',
  });
  const { checks, fleet, keys } = simulation;
  const [device, hand] = [simulation.owners[0]!.devices[0]!, new Hand(simulation, simulation.place)];
  /** By host: the guesses for which it has voted. By guess: the members that have answered. */
  const votes = new Map<Node, Set<string>>();
  const answers = new Map<unknown, Set<unknown>>();
  const successes: Proof[] = [];
  // In place of the invariants for one token at each site.
  checks.signed = () => undefined;
  checks.evaluated = (node, _, __, ___, element) =>
    void answers.set(element, (answers.get(element) ?? new Set()).add(node));
  const watch = (host: Node): Node => {
    const [{ key }, given] = [host, new Set<string>()];
    const sign = (bytes: Uint8Array) => {
      const vote = tryVerify(() => decodeMessage('node/attempt-vote', bytes));
      if (vote) given.add(vote.element);
      return key.sign(bytes);
    };
    votes.set(host, given);
    return Object.assign(host, { key: { ...key, sign } });
  };
  for (const node of simulation.nodes) watch(node).start();
  await wait(simulation, 5000);
  await finish(simulation, device, deposit(device.client), INTENT);
  await wait(simulation, 20_000);
  const { generation, digest } = simulation.deals[0]!.registration;

  async function boot(host: Node, disk?: Snapshot, ms = 30_000): Promise<void> {
    host.kill();
    if (disk) host.restoreToken(disk);
    if (disk) host.restoreDisk(disk);
    host.start();
    await wait(simulation, ms);
  }

  return {
    simulation,
    successes,
    boot,
    hosts: () => [...votes.keys()],
    /** With fewer hosts than a quorum, this collects votes that no other host hears of. */
    async guess(among: readonly Node[], times: number) {
      for (let i = 0; i < times; i += 1) {
        const attempt = 1 + Math.max(...among.map(({ token }) => token.of(hand.device.slot).tried));
        const one = { generation, digest, attempt, element: hand.newElement() };
        for (const send of [
          () => hand.askStatuses(digest),
          () => hand.askVotes(among, one),
          () => hand.redeem(among, one),
        ]) {
          send();
          await wait(simulation, 200);
        }
      }
    },
    async succeed() {
      await finish(simulation, device, device.open(INTENT.passcode), INTENT);
      await wait(simulation, 10_000);
      successes.push(simulation.nodes[0]!.proofOf(hand.device.slot)!);
    },
    /** The others go on asking the old host. */
    async startSpare(old: Node): Promise<Node> {
      const key = keys.make(`spare of ${old.name}`);
      const spare = new Node(simulation, old.fleetNode, key, old.position);
      spare.chain = Uint8Array.of(
        ...key.publicKey,
        ...old.key.sign(linkStatement(fleet.id, old.id, 1, key.publicKey)),
      );
      Object.assign(spare.token, { sequence: 1n << INCARNATION_SHIFT, quarantined: true });
      await boot(watch(spare));
      return spare;
    },
    readmit(absent: readonly Node[]) {
      simulation.acts += 1;
      checks.acts = simulation.acts;
      for (const node of absent) (simulation.absent as Set<Node>).add(node);
    },
    /** @returns the guesses that were answered */
    check(): number {
      let allowed = 0;
      for (const [
        {
          tpm: { resets = [], unclean = [] },
        },
        given,
      ] of votes) {
        const own = 10 * (successes.length + 1) * (1 + resets.length) + 3 * unclean.length;
        expect(given.size, `votes, with seed ${plan.seed}`).toBeLessThanOrEqual(own);
        expect([resets.length <= 1, unclean.length <= 6]).toEqual([true, true]);
        allowed += own;
      }
      const guesses = [...answers.values()].filter(({ size }) => size >= fleet.threshold).length;
      expect(guesses).toBeLessThanOrEqual(allowed / fleet.quorum);
      return guesses;
    },
  };
}

type Attack = (operator: Awaited<ReturnType<typeof operate>>, a: Node, b: Node, c: Node) => Promise<void>;

const ATTACKS: Record<string, Attack> = {
  'a spare and a host resynchronise from hosts that know nothing': async (
    { guess, boot, startSpare },
    a,
    b,
    c,
  ) => {
    for (const host of [a, c]) host.isCutOff = true;
    const [oldDisk, spare] = [b.snapshot(), await startSpare(a)];
    const sparesDisk = spare.snapshot();
    for (let round = 0; round < 4; round += 1) {
      await guess([spare, b], 9);
      spare.kill();
      await boot(b, oldDisk);
      await boot(spare, sparesDisk);
    }
  },
  'votes are held back, and forgotten in a power cut': async ({ guess, boot }, a) => {
    for (let round = 0; round < 30; round += 1) {
      const disk = a.snapshot();
      await guess([a], 1);
      await boot(a, disk, 10_000);
    }
  },
  'old disks are readmitted, and shown old successes': async (
    { guess, boot, succeed, successes, readmit },
    a,
    b,
    c,
  ) => {
    const disks = [a.snapshot(), b.snapshot()];
    c.isCutOff = true;
    await succeed();
    await guess([a, b], 9);
    for (let round = 0; round < 2; round += 1) {
      for (const host of [a, b, c]) host.kill();
      readmit([c]);
      await boot(a, disks[0], 1);
      await boot(b, disks[1]);
      await guess([a, b], 2);
      for (const host of [a, b]) void host.member.teach(successes[0]!);
      await guess([a, b], 2);
    }
  },
};

async function attack(name: string, planted?: Partial<AnchorPort>): Promise<number> {
  const operator = await operate(undefined, planted);
  await ATTACKS[name]!(operator, ...(operator.hosts() as [Node, Node, Node]));
  return operator.check();
}

const [WITH_SPARE, HELD_BACK, READMITTED] = Object.keys(ATTACKS) as [string, string, string];
const nothing = async () => undefined;

test(`the bound on guesses holds if ${WITH_SPARE}`, PATIENT, async () => {
  expect(await attack(WITH_SPARE)).toBeGreaterThan(10);
  await expect(attack(WITH_SPARE, { allowReset: nothing })).rejects.toThrow('votes');
});

test(`the bound on guesses holds if ${HELD_BACK}`, PATIENT, async () => {
  await attack(HELD_BACK);
  await expect(attack(HELD_BACK, { allowUnclean: nothing })).rejects.toThrow('votes');
});

test(`the bound on guesses holds if ${READMITTED}`, PATIENT, async () => {
  expect(await attack(READMITTED)).toBeGreaterThan(10);
});

test.for([3, 5] as const)(
  'the bound on guesses holds for any order of these attacks at %i sites',
  PATIENT,
  async (size) => {
    const all = plans(size);
    let most = 0;
    for (let run = 0; run < Math.max(4, SEEDS / 100); run += 1) {
      const { simulation, hosts, guess, boot, startSpare, readmit, check } = await operate(all.next().value);
      const { chance } = simulation.world;
      const disks = new Map<Node, Snapshot[]>();
      const unreplaced = new Set(simulation.nodes);
      for (let step = 0; step < 20; step += 1) {
        for (const host of hosts()) disks.set(host, [...(disks.get(host) ?? []), host.snapshot()]);
        const sites = chance.shuffled(simulation.nodes).slice(0, simulation.fleet.quorum);
        const among = sites.map(({ id }) => chance.pick(hosts().filter((host) => host.id === id)));
        // Hosts that cannot call out learn nothing by catch-up.
        for (const host of hosts()) host.isCutOff = !among.includes(host);
        if (chance.happens(0.2) && unreplaced.delete(sites[0]!)) await startSpare(sites[0]!);
        if (chance.happens(0.05)) readmit([]);
        await guess(among, chance.pick([1, 2, 3, 3, 9]));
        const restarted = chance.happens(0.7) ? among : chance.some(among);
        if (chance.happens(0.2)) for (const host of restarted) void host.stop();
        await wait(simulation, 50);
        for (const host of restarted) host.kill();
        for (const host of restarted)
          await boot(host, chance.pick(disks.get(host)!.slice(chance.pick([0, -1, -1]))), 1);
        await wait(simulation, 60_000);
        most = Math.max(most, check());
      }
    }
    expect(most).toBeGreaterThan(10);
  },
);
