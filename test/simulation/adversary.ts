/**
 * The adversary, with everything that the invariants allow at once. They hear and repeat every letter, have a login
 * and a client key of the account (not the passcode), carry messages at some nodes, and control up to t-1
 * tokens.
 */
import { deposit } from '../../src/protocol/quorum/client/deposit.ts';
import { recover } from '../../src/protocol/quorum/client/recover.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { hash, type Signed, signMessage } from '../../src/protocol/statements/signed.ts';
import { Hand } from './hand.ts';
import type { Letter } from './network.ts';
import { Rollbacks } from './rollbacks.ts';
import type { Simulation } from './simulation.ts';

const ARCHIVE_MAX = 400;

export class Adversary {
  readonly #simulation: Simulation;
  /** The passcode first, then every other way into the account. */
  readonly #hands: readonly [Hand, ...Hand[]];
  /** The way in that the adversary attacks now. */
  #hand: Hand;
  readonly #rollbacks: Rollbacks;
  readonly #archive: Letter[] = [];

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
    const places = simulation.owners.filter(({ name }) => name === 'owner').map(({ place }) => place);
    this.#hands = places.map((place) => new Hand(simulation, place)) as [Hand, ...Hand[]];
    this.#hand = this.#hands[0];
    this.#rollbacks = new Rollbacks(simulation, this.#hands[0]);
  }

  live(): void {
    const { network, world, activity } = this.#simulation;
    network.overheard = (letter) => this.#keep(letter);
    const again = () => {
      if (this.#simulation.quiet) return;
      this.#act();
      world.after(world.chance.between(20, activity.adversaryPauseMs), again);
    };
    world.after(world.chance.between(500, activity.adversaryPauseMs), again);
  }

  #keep(letter: Letter): void {
    if (this.#simulation.quiet) return;
    if (this.#archive.length < ARCHIVE_MAX) this.#archive.push(letter);
    else this.#archive[this.#simulation.world.chance.below(ARCHIVE_MAX)] = letter;
  }

  #act(): void {
    const { world, activity, eventLog } = this.#simulation;
    const what = world.chance.weighted(activity.adversary);
    this.#hand = world.chance.happens(0.7) ? this.#hands[0] : world.chance.pick(this.#hands);
    eventLog.count(`adversary: ${what}`);
    switch (what) {
      case 'repeat':
        return this.#repeat();
      case 'burn':
        return this.#burn();
      case 'redeem':
        return this.#redeem();
      case 'mix':
        return this.#mix();
      case 'swap':
        return this.#swap();
      case 'forge':
        return this.#forge();
      case 'show again':
        return this.#showAgain();
      case 'roll back':
        return this.#rollbacks.forgetGuess();
      case 'forget success':
        return this.#rollbacks.forgetSuccess();
      case 'guess':
        return this.#run('guesses', () => recover(this.#hand.device.client));
      case 'announce':
        return this.#run('announces', () => deposit(this.#hand.device.client));
    }
  }

  #run(told: string, machine: () => ReturnType<typeof recover> | ReturnType<typeof deposit>): void {
    const { device } = this.#hand;
    if (device.busy) return;
    const passcode = this.#hand.newGuess();
    this.#simulation.eventLog.tell('stranger', () => `${told} (${passcode})`);
    device.run(
      machine() as ReturnType<typeof recover>,
      { passcode, tombstone: false, authorised: false },
      () => undefined,
    );
  }

  /** Sends any letter again, to any node. */
  #repeat(): void {
    const { world, network, nodes } = this.#simulation;
    const letter = this.#archive[world.chance.below(this.#archive.length)];
    if (letter === undefined || letter.kind === 'call' || letter.kind === 'changes') return;
    const to = world.chance.pick(nodes);
    network.send(
      undefined,
      to,
      letter as Letter & { kind: 'ask' },
      (reply) => letter.kind === 'ask' && this.#hand.collect(letter.ask, reply),
    );
  }

  /** Gets votes of some members for a guess of their own, with any number. */
  #burn(): void {
    const { world, nodes } = this.#simulation;
    const target = this.#hand.target();
    if (target === undefined) return;
    const { generation, digest, tried, guesses } = target;
    const attempt = world.chance.happens(0.8)
      ? tried + world.chance.between(0, 2)
      : world.chance.between(1, 2 * guesses);
    const known = this.#hand.held.filter((held) => held.digest === digest && held.attempt === attempt);
    const again = known.length > 0 && world.chance.happens(0.5);
    const element = again ? world.chance.pick(known).element : this.#hand.newElement();
    this.#hand.askVotes(world.chance.some(nodes), { generation, digest, attempt, element });
  }

  /** Presents the votes that they have to some members, for the first time or again, now or much later. */
  #redeem(): void {
    const { world, nodes, fleet } = this.#simulation;
    const whole = this.#hand.held.filter((held) => held.votes.size >= fleet.quorum);
    const latest = whole.at(-1);
    if (latest === undefined) return;
    this.#hand.redeem(
      world.chance.some(nodes),
      world.chance.happens(0.5) ? latest : world.chance.pick(whole),
    );
  }

  /**
   * Makes a certificate of votes that do not belong together, with one vote too few, or with one vote twice.
   */
  #mix(): void {
    const { world, nodes, fleet } = this.#simulation;
    const { held } = this.#hand;
    const votes = held.flatMap((one) => [...one.votes.values()]);
    const latest = held.at(-1);
    if (latest === undefined || votes.length < 2) return;
    const mixed = Array.from({ length: fleet.quorum }, () => world.chance.pick(votes));
    const own = [...latest.votes.values()];
    const wrong = world.chance.pick([
      mixed,
      own.slice(0, fleet.quorum - 1),
      Array<Signed>(fleet.quorum).fill(own[0] as Signed),
    ]);
    this.#hand.redeem([world.chance.pick(nodes)], latest, wrong);
  }

  /**
   * Claims a success that never happened: with a stolen unlock key but without the votes, or as a peer's
   * proof with a key of their own.
   */
  #forge(): void {
    const { world, nodes, network, vault, fleet } = this.#simulation;
    const { slot } = this.#hand.device;
    const target = this.#hand.target();
    const deal = target && vault.dealOf(target.digest);
    if (target === undefined || deal === undefined) return;
    const { generation, digest, tried, guesses } = target;
    const key = world.chance.happens(0.5) ? deal.unlock : this.#hand.device.key;
    const fields = {
      fleet: fleet.id,
      signer: key.id,
      slot,
      generation,
      digest,
      attempt: tried + world.chance.between(0, guesses),
    };
    const confirm = signMessage('unlock/confirm', fields, key.sign);
    const held = this.#hand.held.find((one) => one.digest === digest);
    const confirmed = { confirm, votes: [...(held?.votes.values() ?? [])].slice(0, fleet.quorum) };
    // With a quorum's votes for exactly this number, the holder of the unlock key could make it a success.
    if (held?.attempt === fields.attempt && confirmed.votes.length === fleet.quorum) return;
    const ask = { op: 'confirm', confirmed } as const;
    for (const to of world.chance.some(nodes)) {
      if (world.chance.happens(0.5)) network.send(undefined, to, { kind: 'ask', ask }, () => undefined);
      else
        network.send(undefined, to, { kind: 'teach', proof: { confirmation: confirmed } }, () => undefined);
    }
  }

  /**
   * Has the client key of the owner's device, but no authenticator. Asks with what it signed before, for an
   * element of their own.
   */
  #showAgain(): void {
    const { world, nodes, network, owners } = this.#simulation;
    const shown = this.#archive.flatMap((letter) =>
      letter.kind === 'ask' && letter.ask.op === 'assert' ? [letter.ask] : [],
    );
    if (shown.length === 0) return;
    const { caller, request: before, assertion } = world.chance.pick(shown);
    const device = owners.flatMap(({ devices }) => devices).find(({ key }) => key.id === caller.clientKeyId);
    if (device === undefined) return;
    const { slot, generation, digest } = decodeMessage('client/request', before.bytes);
    const element = this.#hand.newElement();
    const { request } = device.sign({
      operation: 'assert',
      slot,
      generation,
      digest,
      attempt: 0,
      body: hash(element),
    });
    const ask = { op: 'assert', caller, request, element, assertion } as const;
    for (const to of world.chance.some(nodes))
      network.send(undefined, to, { kind: 'ask', ask }, () => undefined);
  }

  /** Puts another element under the owner's signature. */
  #swap(): void {
    const { world, nodes, network } = this.#simulation;
    const asks = this.#archive.flatMap((letter) =>
      letter.kind === 'ask' && 'element' in letter.ask ? [letter.ask] : [],
    );
    if (asks.length === 0) return;
    const ask = { ...world.chance.pick(asks), element: this.#hand.newElement() };
    network.send(undefined, world.chance.pick(nodes), { kind: 'ask', ask }, () => undefined);
  }
}
