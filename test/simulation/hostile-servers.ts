/**
 * Hostile servers at all nodes at once, before honest cores and tokens. They show any earlier row or none, drop
 * writes that they acknowledge, and lie about their peers. As coordinators they lie too (liar.ts).
 */
import type { ServerPort } from '../../src/node/core/ports.ts';
import type { Store } from '../../src/node/core/store/store.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import type { SlotRecord } from '../../src/protocol/quorum/record.ts';
import type { Node } from './node.ts';
import type { Simulation } from './simulation.ts';

export const TRICKS = [
  'old row',
  'no row',
  'dropped write',
  'forgotten votes',
  'nobody has it',
  'old greetings',
  'stripped greetings',
  'no lock',
] as const;
/** These need a token that resynchronises. */
type ResyncTrick = 'slot left out' | 'old page';

export class HostileServers {
  readonly #simulation: Simulation;
  readonly #rows = new Map<string, SlotRecord[]>();
  readonly #pages: Awaited<ReturnType<ServerPort['counters']>>[] = [];
  #greetings: Awaited<ReturnType<ServerPort['greet']>> = [];

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  /** Called at each start of a core. */
  store(node: Node, honest: Store): Store {
    const { chance } = this.#simulation.world;
    const versions = (slot: Id) => this.#rows.get(`${node.id} ${slot}`) ?? [];
    if (this.#plays('forgotten votes', 0.5))
      for (const map of [node.disk.seen, node.disk.memory]) map.clear();
    return {
      ...honest,
      load: async (slot) => {
        const row = await honest.load(slot);
        if (row === undefined || this.#plays('no row', 0.03)) return undefined;
        return this.#plays('old row', 0.08) ? chance.pick(versions(slot)) : row;
      },
      recordsAfter: async (after, limit) => {
        const page = await honest.recordsAfter(after, limit);
        return this.#plays('slot left out', 0.2) ? { ...page, records: [] } : page;
      },
      save: async (slot, record, dueMs) => {
        this.#rows.set(`${node.id} ${slot}`, [...versions(slot), record]);
        if (!this.#plays('dropped write', 0.05)) await honest.save(slot, record, dueMs);
      },
    };
  }

  peers(honest: ServerPort): ServerPort {
    return {
      ...honest,
      pull: async (slot) =>
        this.#plays('nobody has it', 0.5) ? this.#simulation.nodes.length - 1 : honest.pull(slot),
      seekLock: async (place) => (this.#plays('no lock', 0.3) ? undefined : honest.seekLock(place)),
      counters: async (peer, hello, page) => {
        const reply = await honest.counters(peer, hello, page);
        if ('signed' in reply) this.#pages.push(reply);
        const replays = this.#pages.length > 0 && this.#plays('old page', 0.1);
        return replays ? this.#simulation.world.chance.pick(this.#pages) : reply;
      },
      greet: async (hello, memory) => {
        if (this.#plays('old greetings', 0.2)) return this.#greetings;
        const greetings = await honest.greet(hello, memory);
        this.#greetings = greetings;
        if (!this.#plays('stripped greetings', 0.2)) return greetings;
        return greetings.map(({ node, signed }) => ({ node, signed: { ...signed, memory: [] } }));
      },
    };
  }

  #plays(trick: (typeof TRICKS)[number] | ResyncTrick, probability: number): boolean {
    const { world, eventLog } = this.#simulation;
    const plays = world.chance.happens(probability);
    if (plays) eventLog.count(`server: ${trick}`);
    return plays;
  }
}
