/** A `MemoryFleet` whose nodes can lag, and whose records a test can read without sending a request. */
import { vi } from 'vitest';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { MemoryNode } from '../../../src/client/platforms/testing/node.ts';
import { toBase64url, toHex } from '../../../src/protocol/exports/base.ts';
import { KEY_HISTORY, parseRegistration } from '../../../src/protocol/exports/registration.ts';
import type { ActiveSlot } from './history.ts';
import type { FleetStep } from './steps.ts';

const DAY_MS = 86_400_000;

type SlotAtNode = Omit<ActiveSlot, 'isAtMajority'> & { generation: number };

export class LaggingFleet {
  readonly memory: MemoryFleet;
  /** Whether a node is down, or may have missed a change. */
  isDegraded = false;
  readonly #size: number;
  /** The nodes of each fleet, the oldest fleet first. */
  readonly #fleets: MemoryNode[][] = [];
  readonly #parsed = new WeakMap<Uint8Array, SlotAtNode>();

  constructor(size: 3 | 5) {
    this.#size = size;
    this.memory = new MemoryFleet({ nodes: size });
    this.#findNewNodes();
  }

  get isRetiring(): boolean {
    return this.#fleets.length > 1;
  }

  cause(step: FleetStep): void {
    switch (step.event) {
      case 'outage':
        this.isDegraded = true;
        return this.#keepUp((index) => (index + step.node) % this.#size > this.#size / 2 - 1);
      case 'return':
        return this.#keepUp(() => true);
      case 'catch up':
        this.isDegraded = false;
        this.#keepUp(() => true);
        return this.memory.start();
      case 'four days':
        return this.memory.advance(4 * DAY_MS);
      case 'eight days':
        return this.memory.advance(8 * DAY_MS);
      case 'new fleet':
        if (this.isRetiring) return;
        this.memory.replace();
        return this.#findNewNodes();
    }
  }

  /** Makes all nodes lose the records of one kind of slot. Their counters stay. */
  loseRecords(kind: string): void {
    for (const { records } of this.#fleets.flat())
      for (const [slot, { place }] of records) if (place.method.kind === kind) records.delete(slot);
  }

  /** @returns a function that makes one node forget all later changes, without noticing it */
  checkpoint(index: number): () => void {
    const { records, counters } = this.#fleets.flat()[index] as MemoryNode;
    const saved = { records: new Map(records), counters: new Map(counters) };
    return () => {
      records.clear();
      counters.clear();
      for (const [slot, record] of saved.records) records.set(slot, record);
      for (const [slot, counted] of saved.counters) counters.set(slot, counted);
    };
  }

  /** Isolates the node with this URL from its peers during `serve`, which must reach the node synchronously. */
  isolate<T>(url: string, serve: () => T): T {
    const peers = this.#fleets.flat().filter(({ id, isUp }) => isUp && !url.includes(id.slice(0, 16)));
    this.isDegraded = true;
    for (const node of peers) node.isUp = false;
    try {
      return serve();
    } finally {
      for (const node of peers) node.isUp = true;
    }
  }

  /**
   * Reads each slot's latest activation, in the newest fleet first. One node is enough, even if it is down, because
   * the others learn from it sooner or later.
   */
  activeSlots(): ActiveSlot[] {
    const latest = new Map<string, SlotAtNode>();
    const all: SlotAtNode[] = [];
    for (const [fleet, nodes] of [...this.#fleets.entries()].reverse())
      for (const node of nodes)
        for (const { place, activeRegistration } of node.records.values()) {
          if (activeRegistration === undefined || place.method.kind === KEY_HISTORY.kind) continue;
          const slot = this.#parse(activeRegistration.registration, node, fleet, place.method.kind);
          all.push(slot);
          if (slot.generation > (latest.get(slot.name)?.generation ?? 0)) latest.set(slot.name, slot);
        }
    return [...latest.values()].map((slot) => {
      const copies = all.filter(
        ({ name, generation }) => name === slot.name && generation === slot.generation,
      );
      return { ...slot, isAtMajority: copies.length > this.#size / 2 };
    });
  }

  #parse(bytes: Uint8Array, node: MemoryNode, fleet: number, kind: string) {
    const known = this.#parsed.get(bytes);
    if (known !== undefined) return known;
    const { slot, generation, core } = parseRegistration(bytes, node.member.fleet);
    const content = core.tombstone ? undefined : { id: toHex(core.unlockKey), owner: toHex(core.ownerKey) };
    const parsed = {
      name: `${fleet} ${slot}`,
      fleet,
      kind,
      generation,
      registration: toBase64url(bytes),
      content,
    };
    this.#parsed.set(bytes, parsed);
    return parsed;
  }

  #keepUp(isUp: (index: number) => boolean): void {
    for (const nodes of this.#fleets) for (const [index, node] of nodes.entries()) node.isUp = isUp(index);
  }

  /**
   * Collects the nodes of the newest fleet. `MemoryFleet` does not expose them, but `advance` visits each one
   * that is up.
   */
  #findNewNodes(): void {
    const member = vi.spyOn(MemoryNode.prototype, 'member', 'get');
    this.memory.advance(0);
    const visited = new Set(member.mock.contexts as MemoryNode[]);
    member.mockRestore();
    this.#fleets.push([...visited].filter((node) => !this.#fleets.flat().includes(node)));
  }
}
