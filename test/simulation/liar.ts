/**
 * A node whose process carries messages dishonestly, while its token and its member are honest. It can only
 * make calls fail.
 */
import { type Id, toHex } from '../../src/protocol/base/bytes.ts';
import type { Call, CallResult } from '../../src/protocol/quorum/client/effects.ts';
import type { ProvenRegistration } from '../../src/protocol/quorum/record.ts';
import type { Caller } from '../../src/protocol/quorum/requests.ts';
import { dropShares, parseRegistration } from '../../src/protocol/registration/registration.ts';
import { serve } from './gateway.ts';
import type { Node } from './node.ts';
import type { Simulation } from './simulation.ts';

const LIES = [
  'drop',
  'forget answers',
  'swap names',
  'old status',
  'false refusals',
  'old standing',
  'hide votes',
  'hold',
  'other element',
  'strip shares',
] as const;

export class Liar {
  readonly #simulation: Simulation;
  #statuses: CallResult | undefined;
  #activeRegistration: ProvenRegistration | undefined;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  /** @returns its answer, or undefined for silence */
  async serve(node: Node, call: Call, caller: Caller): Promise<CallResult | undefined> {
    const { world, eventLog, vault } = this.#simulation;
    if (world.chance.happens(0.3)) return serve(node, call, caller);
    const lie = world.chance.pick(LIES);
    eventLog.count(`coordinator: ${lie}`);
    eventLog.tell(node.name, () => `lies about ${call.op}: ${lie}`);
    switch (lie) {
      case 'drop':
        return undefined;
      case 'hold': {
        // Arrives when nobody waits for it any more.
        const lateMs = world.chance.between(5000, 100_000);
        world.after(lateMs, () => node.alive && void serve(node, call, caller));
        return undefined;
      }
      case 'strip shares': {
        if (call.op !== 'activate') return serve(node, call, caller);
        const whole = parseRegistration(call.activeRegistration.registration, this.#simulation.fleet);
        const registration = dropShares(whole, this.#simulation.fleet).bytes;
        return serve(
          node,
          { ...call, activeRegistration: { ...call.activeRegistration, registration } },
          caller,
        );
      }
      case 'other element': {
        const element = vault.blind(`the liar's ${toHex(world.chance.bytes(4))}`, world.chance.bytes(32));
        return serve(node, call.op === 'attempt' ? { ...call, element } : call, caller);
      }
      default:
        return this.#twist(lie, call, await serve(node, call, caller));
    }
  }

  #twist(lie: (typeof LIES)[number], call: Call, heard: CallResult): CallResult {
    const { world, nodes } = this.#simulation;
    const { said, refused } = heard;
    switch (lie) {
      case 'forget answers':
        return { ...heard, said: world.chance.some(said), refused: world.chance.some(refused) };
      case 'swap names':
        return { ...heard, said: said.map(({ signed }) => ({ node: world.chance.pick(nodes).id, signed })) };
      case 'old status': {
        const old = this.#statuses;
        if (call.op === 'status') this.#statuses ??= heard;
        return old !== undefined && call.op === 'status' ? old : heard;
      }
      case 'false refusals': {
        const refusal = {
          refused: world.chance.pick([
            'locked',
            'attempt-out-of-range',
            'stale-generation',
            'cancelled',
          ] as const),
          message: 'so it says',
        };
        return { ...heard, said: [], refused: nodes.map((node: { id: Id }) => ({ node: node.id, refusal })) };
      }
      case 'old standing': {
        const old = this.#activeRegistration;
        if (heard.activeRegistration !== undefined) this.#activeRegistration ??= heard.activeRegistration;
        return old === undefined ? heard : { ...heard, activeRegistration: old };
      }
      case 'hide votes': {
        const { votes: _, ...rest } = heard;
        return rest;
      }
      default:
        return heard;
    }
  }
}
