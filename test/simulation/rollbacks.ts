/**
 * The two attacks on a token whose objects are files (src/protocol/quorum/member/rollback.ts): make it forget
 * a guess, or a success.
 */
import { isRefusal } from '../../src/protocol/quorum/requests.ts';
import { type Signed, signMessage } from '../../src/protocol/statements/signed.ts';
import type { Guess, Hand } from './hand.ts';
import type { Node, Snapshot } from './node.ts';
import type { Simulation } from './simulation.ts';

const POLLS_MAX = 20;
const STEP_MS = 60;
/** After the delay after which members state locks. */
const LOCK_TRIES_MS = [10_000, 15_000, 20_000];

export class Rollbacks {
  readonly #simulation: Simulation;
  readonly #hand: Hand;
  #before: Snapshot | undefined;
  #busy = false;

  constructor(simulation: Simulation, hand: Hand) {
    this.#simulation = simulation;
    this.#hand = hand;
  }

  /**
   * Uses a number with one half of the fleet, puts back the token that belongs to both halves, and uses the
   * number again with the other half.
   */
  forgetGuess(): void {
    const { world, fleet } = this.#simulation;
    const victim = this.#victim;
    const target = this.#hand.target();
    if (target === undefined || !victim.alive || this.#busy) return;
    // If it was noticed, puts the token back to before that, too.
    if (victim.token.quarantined && this.#before !== undefined)
      return this.#simulation.rollBack(victim, this.#before);
    if (!victim.votes) return;
    const others = this.#others();
    const [known, unknowing] = [others.slice(0, fleet.quorum - 1), others.slice(fleet.quorum - 1)];
    const { generation, digest, tried } = target;
    this.#before = victim.snapshot();
    this.#busy = true;
    const askVotes = (half: readonly Node[]): Guess => {
      const guess = { generation, digest, attempt: tried + 1, element: this.#hand.newElement() };
      this.#hand.askVotes([victim, ...half], guess);
      return guess;
    };
    // Nobody knows of votes that are held back. Members that do know may be out of reach, or answer too late.
    const variant = world.chance.pick(['held back', 'cut off', 'killed again'] as const);
    const first = askVotes(known);
    if (variant !== 'held back') world.after(60, () => this.#hand.redeem([victim, ...known], first));
    world.after(150, () => {
      if (variant === 'cut off') this.#cutOff(known, 5000);
      this.#simulation.rollBack(victim, this.#before);
      if (variant === 'killed again') this.#simulation.faults.deafen(victim.id, 5000);
      if (variant === 'killed again')
        world.after(world.chance.between(1, 8), () => this.#simulation.rollBack(victim, undefined));
      this.#onceItVotes(() => {
        const second = askVotes(unknowing);
        world.after(60, () => this.#hand.redeem([victim, ...unknowing], second));
        world.after(120, () => {
          this.#busy = false;
          if (variant === 'held back') this.#hand.redeem([victim, ...known], first);
        });
      });
    });
  }

  /**
   * Attacks invariant 8 with the unlock key. Just a quorum acknowledges a success under the last number. Then one
   * of these members is put back to before it, and the others are cut off while the rest might lock.
   */
  forgetSuccess(): void {
    const { world, nodes, fleet, vault, network, checks } = this.#simulation;
    const victim = this.#victim;
    const target = this.#hand.target();
    const deal = target && vault.dealOf(target.digest);
    if (target === undefined || deal === undefined || !victim.votes || this.#busy) return;
    const { generation, digest, guesses } = target;
    const { slot } = this.#hand.device;
    const { tried, cleared } = victim.view(slot).counters;
    const attempt = cleared + guesses;
    const guess = { generation, digest, attempt, element: this.#hand.newElement() };
    this.#busy = true;
    // Members go one number further at a time, if they see statuses of members that counted the one before.
    for (let number = Math.min(tried + 1, attempt); number <= attempt; number += 1) {
      const one =
        number === attempt ? guess : { ...guess, attempt: number, element: this.#hand.newElement() };
      const atMs = (number - tried) * STEP_MS;
      world.after(atMs, () => this.#hand.askStatuses(digest));
      world.after(atMs + STEP_MS / 2, () => this.#hand.askVotes(nodes, one));
    }
    world.after(Math.max(1, attempt - tried + 1) * STEP_MS + 100, () => {
      const votes = this.#hand.votesFor(guess).slice(0, fleet.quorum);
      if (votes.length < fleet.quorum) {
        this.#busy = false;
        return;
      }
      const before = victim.snapshot();
      const others = this.#others().slice(0, fleet.quorum - 1);
      const fields = { fleet: fleet.id, signer: deal.unlock.id, slot, generation, digest, attempt };
      const ask = {
        op: 'confirm',
        confirmed: { confirm: signMessage('unlock/confirm', fields, deal.unlock.sign), votes },
      } as const;
      checks.succeeded(digest, attempt);
      this.#cutOff([victim, ...others], 300);
      for (const to of [victim, ...others]) network.send(victim, to, { kind: 'ask', ask }, () => undefined);
      world.after(310, () => {
        this.#simulation.rollBack(victim, before);
        this.#onceItVotes(() => this.#lockWithout(others));
      });
    });
  }

  #lockWithout(others: readonly Node[]): void {
    const { world, nodes } = this.#simulation;
    const rest = nodes.filter((node) => !others.includes(node));
    this.#cutOff(others, 30_000);
    for (const atMs of LOCK_TRIES_MS) world.after(atMs, () => this.#lock(rest));
    world.after(30_000, () => {
      this.#busy = false;
    });
  }

  /** Carries lock statements of these members, and the certificate that they make. */
  #lock(some: readonly Node[]): void {
    const { network, world, place } = this.#simulation;
    const statements: Signed[] = [];
    for (const to of some) {
      const ask = { op: 'lock', place } as const;
      network.send(
        undefined,
        to,
        { kind: 'ask', ask },
        (said) => said !== undefined && !isRefusal(said) && statements.push(said),
      );
    }
    world.after(2000, () => {
      for (const to of some)
        network.send(undefined, to, { kind: 'teach', proof: { lock: statements } }, () => undefined);
    });
  }

  get #victim(): Node {
    const { nodes, plan } = this.#simulation;
    return nodes[plan.victim ?? 0] as Node;
  }

  #others(): Node[] {
    const { world, nodes } = this.#simulation;
    return world.chance.shuffled(nodes.filter((node) => node !== this.#victim));
  }

  #cutOff(some: readonly Node[], forMs: number): void {
    const ids = some.map((node) => node.id);
    this.#simulation.faults.cutOff(ids, forMs);
  }

  /** Waits until the victim votes again, or gives up. */
  #onceItVotes(then: () => void, polls = POLLS_MAX): void {
    const victim = this.#victim;
    this.#simulation.world.after(250, () => {
      if (victim.votes) {
        this.#simulation.eventLog.count('rolled back unnoticed');
        then();
      } else if (polls > 0 && !victim.token.quarantined) this.#onceItVotes(then, polls - 1);
      else this.#busy = false;
    });
  }
}
