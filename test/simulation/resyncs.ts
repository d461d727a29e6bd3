/**
 * Tokens that lose their counters and resynchronise (docs/spec/resync.md): at any moment, during a guess whose
 * votes are held back, and several at once.
 */
import { maxFaulty, weakQuorum } from '../../src/protocol/quorum/certificate.ts';
import type { CountersReply } from '../../src/protocol/quorum/resync/list.ts';
import { decodeMessage, encodeMessage } from '../../src/protocol/statements/message.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { Disk } from './disk.ts';
import { Hand } from './hand.ts';
import type { Node } from './node.ts';
import type { Simulation } from './simulation.ts';
import { Token } from './token.ts';

const POLL_MS = 250;
const POLLS_MAX = 120;

/**
 * Gives a stopped node the token that it goes on with, in quarantine. The epoch of its sequence must not be
 * below that of the old token.
 */
export type Replace = (node: Node, simulation: Simulation) => void;

/** The counters were damaged and the node heals, with or without its store. */
export const loseCounters: Replace = (node, { world }) => {
  node.token = Object.assign(new Token(), { sequence: node.token.sequence, quarantined: true });
  if (world.chance.happens(0.5)) node.disk = new Disk();
};

export class Resyncs {
  readonly #simulation: Simulation;
  readonly #replace: Replace;
  readonly #hand: Hand;
  /** Until when the attack on one number goes on. Another would use the number up. */
  #busyUntilMs = 0;

  constructor(simulation: Simulation, replace: Replace) {
    this.#simulation = simulation;
    this.#replace = replace;
    this.#hand = new Hand(simulation, simulation.place);
  }

  live(): void {
    const { world, plan } = this.#simulation;
    world.after(world.chance.between(1000, 8000), () => {
      if (this.#simulation.quiet) return;
      const node = world.chance.pick(this.#simulation.nodes);
      const isFree = world.now >= this.#busyUntilMs;
      if (isFree && 'burn' in plan.activity.adversary) this.#duringGuess(node);
      else if (isFree || world.chance.happens(0.3)) this.#replaceToken(node);
      this.live();
    });
  }

  /** @returns false if too few full voters would be left */
  #replaceToken(node: Node): boolean {
    const simulation = this.#simulation;
    const { nodes, fleet, eventLog } = simulation;
    const waiting = nodes.filter((one) => one === node || one.token.quarantined).length;
    if (simulation.quiet || simulation.isCompromised(node)) return false;
    // Seldom, or no resynchronisation would end while there are faults.
    if (node.token.quarantined && !simulation.world.chance.happens(0.1)) return false;
    if (waiting > maxFaulty(fleet) || nodes.length - waiting < weakQuorum(fleet)) return false;
    eventLog.count(waiting > 1 ? 'token replaced beside another' : 'token replaced');
    eventLog.tell(node.name, () => 'goes on with a token without counters');
    node.kill();
    this.#replace(node, simulation);
    simulation.rollBack(node, undefined);
    return true;
  }

  /** Uses a number with one half of the fleet and the old token, and again with the other half and the new. */
  #duringGuess(node: Node): void {
    const { world, nodes, fleet } = this.#simulation;
    const hand = this.#hand;
    const target = hand.target();
    if (target === undefined || nodes.some(({ token }) => token.quarantined)) return;
    const tried = Math.max(...nodes.map(({ token }) => token.of(hand.device.slot).tried));
    this.#busyUntilMs = world.now + POLLS_MAX * POLL_MS;
    const others = world.chance.shuffled(nodes.filter((one) => one !== node));
    const one = [node, ...others.slice(0, fleet.quorum - 1)];
    const other = [node, ...others.slice(fleet.quorum - 1)];
    const guess = () => ({ ...target, attempt: tried + 1, element: hand.newElement() });
    const [first, second] = [guess(), guess()];
    const variant = world.chance.pick(['answered', 'certified', 'only its own vote'] as const);
    hand.askVotes(variant === 'only its own vote' ? [node] : one, first);
    if (variant === 'answered') world.after(60, () => hand.redeem(one, first));
    world.after(150, () => {
      hand.askStatuses(target.digest);
      if (!this.#replaceToken(node)) return;
      this.#onceItVotes(node, () => {
        this.#simulation.eventLog.count(`resynced during a guess: ${variant}`);
        this.#busyUntilMs = world.now + 1000;
        hand.askVotes(other, second);
        hand.askVotes(one.slice(1), first);
        world.after(60, () => hand.redeem(nodes, second));
        world.after(120, () => hand.redeem(nodes, first));
      });
    });
  }

  #onceItVotes(node: Node, then: () => void, polls = POLLS_MAX): void {
    this.#simulation.world.after(POLL_MS, () => {
      if (this.#simulation.quiet) return;
      if (node.votes) then();
      else if (polls > 0) this.#onceItVotes(node, then, polls - 1);
    });
  }
}

/** Where each number of a list is: in an entry by its offset, or in the head. */
const NUMBERS = { voted: 32, active: 36, tried: 40, floor: -1, fences: -1, readmitted: -1 } as const;

/**
 * What a compromised token makes of its honest page: it leaves everything out, or adds to some numbers. A liar
 * can delay a resynchronisation for as long as it lies, so it stops when the faults do.
 */
export function falsePage(
  { world, eventLog, quiet }: Simulation,
  node: Node,
  reply: CountersReply,
): CountersReply {
  if ('obstacle' in reply || quiet) return reply;
  const inflates = world.chance.happens(0.6);
  eventLog.count(`compromised: ${inflates ? 'inflate' : 'deflate'} counters`);
  const head = decodeMessage('node/counters', reply.signed.bytes);
  const chosen = world.chance.shuffled(Object.keys(NUMBERS)).slice(0, world.chance.pick([1, 1, 2, 6]));
  const more = world.chance.pick([2, 9, 0x7f7f_7f7f]);
  const lie = (name: string, truth: number) => (inflates ? truth + (chosen.includes(name) ? more : 0) : 0);
  const entries = Uint8Array.from(inflates ? reply.entries : []);
  const view = new DataView(entries.buffer);
  for (let entry = 0; entry < entries.length; entry += 48)
    for (const [name, at] of Object.entries(NUMBERS))
      if (at >= 0) view.setUint32(entry + at, lie(name, view.getUint32(entry + at)));
  const lies = {
    entries: hash(entries),
    floor: lie('floor', head.floor),
    fences: head.fences.map((fence) => lie('fences', fence)),
    readmitted: lie('readmitted', head.readmitted),
  };
  return { entries, signed: node.sign(encodeMessage('node/counters', { ...head, ...lies })) };
}
