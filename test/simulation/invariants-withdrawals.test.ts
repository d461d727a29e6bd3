/** The invariants of docs/spec/spares.md on real cores, under crashes and partitions. Each core knows only what it has seen. */

import { expect, test } from 'vitest';
import { KnownWithdrawals } from '../../src/node/core/fleet/withdrawals.ts';
import { concatBytes, type Id } from '../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import { withoutSuccessors } from '../../src/protocol/fleet/fleet.ts';
import { mergeWithdrawals } from '../../src/protocol/quorum/withdrawal.ts';
import { INCARNATION_SHIFT, linkStatement } from '../../src/protocol/statements/chain.ts';
import { encodeMessage } from '../../src/protocol/statements/message.ts';
import type { Signed } from '../../src/protocol/statements/signed.ts';
import type { SigningKey } from './cryptography.ts';
import { Disk } from './disk.ts';
import { plansOf } from './explore.ts';
import type { Node } from './node.ts';
import type { Plan } from './plan.ts';
import { SEEDS } from './run.ts';
import { Simulation } from './simulation.ts';
import { Token } from './token.ts';

const LONG = { timeout: 1_800_000 };
const RUNS = Math.max(8, SEEDS / 25);

function plans(count: number): Plan[] {
  const all = plansOf(['crashes'], (plan) => {
    const size = plan.size === 3 ? 3 : 5;
    return { ...plan, size, quorum: (size + 1) / 2, lying: [], lengthMs: 50_000, losesStores: false };
  });
  return Array.from({ length: count }, () => all.next().value ?? []).flat();
}

/** The first site's token asks for votes, again and again. */
class Withdrawal {
  readonly simulation: Simulation;
  readonly site: Node;
  readonly spare: SigningKey;
  readonly replacement: SigningKey;
  readonly #first: SigningKey;
  readonly #votes = new Map<Id, Signed>();
  readonly #known = new Map<Node, KnownWithdrawals>();

  /** @param persists false plants a fault: cores forget their votes when they restart */
  constructor(plan: Plan, persists = true) {
    this.simulation = new Simulation(plan, { resyncs: () => undefined });
    const { nodes, keys, fleet } = this.simulation;
    this.site = nodes[0]!;
    this.#first = this.site.key;
    this.spare = keys.make('spare');
    this.replacement = keys.make('replacement');
    const { id } = this.site;
    const request = encodeMessage('node/withdrawal', {
      ...{ fleet: fleet.id, signer: id, site: id, ordinal: 1, spareIncarnation: 1 },
      identityKey: this.spare.publicKey,
      sealingKey: keys.make('sealing of the spare').publicKey,
      replacement: this.replacement.publicKey,
    });
    this.#votes.set(id, this.site.sign(request));
    for (const node of nodes.slice(1)) {
      const written: string[] = [];
      const file = {
        read: () => (persists ? written.at(-1) : undefined),
        write: (text: string) => void written.push(text),
      };
      node.knowledge = () => {
        const own = withoutSuccessors(fleet);
        own.successors.pin(id, [this.spare.publicKey]);
        const withdrawals = new KnownWithdrawals(own, keys.verify, file);
        this.#known.set(node, withdrawals);
        return { fleet: own, withdrawals };
      };
    }
  }

  get isCertified(): boolean {
    return this.#votes.size >= this.simulation.fleet.quorum;
  }

  /** Asks no more members than it must. */
  ask(afterMs: number, then?: () => void): void {
    const { world, nodes } = this.simulation;
    world.after(afterMs, () => {
      if (this.simulation.quiet) return;
      if (this.isCertified) return then?.();
      const node = world.chance.pick(nodes.slice(1));
      if (node.life)
        node.core.voteWithdrawal(this.#votes.get(this.site.id)!).then(
          (vote) => this.#votes.set(node.id, vote),
          (error) => error instanceof HoldfastError || world.fail(error),
        );
      this.ask(world.chance.between(1, 1500), then);
    });
  }

  announce(): void {
    const certificates = [[...this.#votes.values()]];
    for (const known of this.#known.values()) known.learn(certificates);
    mergeWithdrawals(this.simulation.fleet, this.simulation.keys.verify, certificates);
  }

  startAs(key: SigningKey): void {
    const { site, simulation } = this;
    site.kill();
    site.chain = concatBytes(
      key.publicKey,
      this.#first.sign(linkStatement(simulation.fleet.id, site.id, 1, key.publicKey)),
    );
    site.key = key;
    site.token = Object.assign(new Token(), { sequence: 1n << INCARNATION_SHIFT, quarantined: true });
    site.disk = new Disk();
    simulation.rollBack(site, undefined);
  }
}

/** The spare was not dead, and nobody is shown the certificate. */
async function race(plan: Plan, persists = true): Promise<string> {
  const withdrawal = new Withdrawal(plan, persists);
  const { simulation, site } = withdrawal;
  const { world } = simulation;
  withdrawal.ask(world.chance.between(3000, 15_000));
  world.after(world.chance.between(5000, 20_000), () => withdrawal.startAs(withdrawal.spare));
  await simulation.play();
  if (site.token.quarantined) return withdrawal.isCertified ? 'withdrawn' : 'neither';
  return withdrawal.isCertified ? 'both' : 'taken over';
}

test('a spare takes over or is withdrawn, and never both', LONG, async () => {
  const outcomes: string[] = [];
  for (const plan of plans(20 * RUNS)) {
    outcomes.push(await race(plan));
    expect(outcomes, `seed ${plan.seed}`).not.toContain('both');
    if (outcomes.length >= RUNS && outcomes.includes('withdrawn') && outcomes.includes('taken over')) return;
  }
  expect.fail(`one side never won: ${outcomes}`);
});

test(
  'the simulated race of takeover and withdrawal detects cores that forget their votes',
  LONG,
  async () => {
    for (const plan of plans(200)) if ((await race(plan, false)) === 'both') return;
    expect.fail('no sequence shows the fault');
  },
);

test(
  "a withdrawn spare's replacement takes over, the protocol's invariants hold, and owners recover their keys",
  LONG,
  async () => {
    let replaced = 0;
    for (const plan of plans(20 * RUNS)) {
      const withdrawal = new Withdrawal(plan);
      withdrawal.ask(8000, () => {
        withdrawal.announce();
        withdrawal.startAs(withdrawal.replacement);
        replaced += 1;
      });
      await withdrawal.simulation.run();
      expect(withdrawal.site.votes, `seed ${plan.seed}`).toBe(true);
      if (replaced >= RUNS / 2) return;
    }
    expect.fail('too few withdrawals were certified');
  },
);
