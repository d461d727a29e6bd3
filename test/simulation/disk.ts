/** A node's disk. It survives every process unless it is put back or lost. */

import { proofOf } from '../../src/node/core/store/row.ts';
import type { Store } from '../../src/node/core/store/store.ts';
import { type Id, utf8 } from '../../src/protocol/base/bytes.ts';
import type { Proof, SlotRecord } from '../../src/protocol/quorum/record.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { hash, type Signed } from '../../src/protocol/statements/signed.ts';
import type { Life } from './life.ts';
import type { Node } from './node.ts';
import type { Simulation } from './simulation.ts';

export class Disk {
  records = new Map<Id, SlotRecord>();
  seen = new Map<Id, bigint>();
  /** The statements that prove it. */
  memory = new Map<Id, Signed>();
  /** When the proof of each slot last changed. */
  changed = new Map<Id, number>();
  head = 0;
  /** How far this node has read the others' feeds. */
  read = new Map<Id, number>();
  due = new Map<Id, number>();

  copy(): Disk {
    const { records, seen, memory, changed, head, read, due } = this;
    const maps = {
      records: new Map(records),
      seen: new Map(seen),
      memory: new Map(memory),
      changed: new Map(changed),
    };
    return Object.assign(new Disk(), { ...maps, head, read: new Map(read), due: new Map(due) });
  }

  keep(slot: Id, record: SlotRecord, dueMs: number | undefined): void {
    if (!sameProof(this.records.get(slot), record)) {
      this.head += 1;
      this.changed.set(slot, this.head);
    }
    this.records.set(slot, record);
    if (dueMs === undefined) this.due.delete(slot);
    else this.due.set(slot, dueMs);
  }
}

/** The store as a process uses it. */
export function storePort({ checks, eventLog, machines }: Simulation, node: Node, life: Life): Store {
  const { disk } = node;
  const byTime = () => [...disk.due].sort(([, a], [, b]) => a - b);
  return {
    answers: true,
    isFull: false,
    load: (slot) =>
      life.port('load', () => {
        const record = disk.records.get(slot);
        return record?.history === undefined
          ? record
          : { ...record, history: machines.history(record.history) };
      }),
    digest: (slots) =>
      life.port('load', () => hash(utf8(JSON.stringify(slots.map((slot) => disk.records.get(slot)))))),
    save: (slot, record, dueMs) =>
      life.port('save', () => {
        const [before] = disk.records.get(slot)?.history ?? [];
        const [event] = record.history ?? [];
        disk.keep(slot, record, dueMs);
        if (event === undefined || event === before) return;
        eventLog.tell(node.name, () => `records: ${event.kind}`);
        if (event.kind === 'erased') checks.erased(digestOf(record), node.token.of(slot).cleared);
      }),
    beginFeedAt: (cursor) => {
      disk.head ||= cursor;
    },
    changesAfter: (cursor, limit) =>
      life.port('changes', () => {
        const after = [...disk.changed]
          .filter(([, changed]) => changed > cursor)
          .sort(([, a], [, b]) => a - b);
        const rows = after.slice(0, limit);
        const changes = rows.map(([slot, at]) => ({
          slot,
          cursor: at,
          proof: proofOf(disk.records.get(slot) as SlotRecord),
        }));
        return {
          changes: changes.filter(({ proof }) => Object.keys(proof).length > 0),
          next: rows.at(-1)?.[1] ?? cursor,
          head: disk.changed.size === 0 ? 0 : disk.head,
        };
      }),
    // One record a page, so that much can happen during a listing.
    recordsAfter: (after) =>
      life.port('records', () => {
        const slot = [...disk.records.keys()].sort().find((one) => after === undefined || one > after);
        const record = slot && disk.records.get(slot);
        return slot && record ? { records: [{ slot, record }], next: slot } : { records: [] };
      }),
    seen: (id) => life.port('seen', () => disk.seen.get(id) ?? 0n),
    saw: (evidence) =>
      life.port('saw', () => {
        for (const { node: voter, sequence, by } of evidence) {
          if (sequence <= (disk.seen.get(voter) ?? 0n)) continue;
          disk.seen.set(voter, sequence);
          disk.memory.set(voter, by);
        }
      }),
    memory: () => life.port('memory', () => [...disk.memory.values()]),
    cursor: (peer) => life.port('cursor', () => disk.read.get(peer) ?? 0),
    keepCursor: (peer, cursor) => life.port('keep cursor', () => void disk.read.set(peer, cursor)),
    bundle: () => life.port('bundle', () => undefined),
    keepBundle: () => life.port('bundle', () => undefined),
    due: (nowMs, limit) =>
      life.port('due', () =>
        byTime()
          .filter(([, at]) => at <= nowMs)
          .slice(0, limit)
          .map(([slot]) => slot),
      ),
    nextDueMs: () => life.port('due', () => byTime()[0]?.[1]),
    postpone: (slot, dueMs) =>
      life.port('postpone', () => void (disk.due.has(slot) && disk.due.set(slot, dueMs))),
    accounts: () => life.port('counts', () => disk.records.size),
    counts: () => life.port('counts', () => ({ slots: disk.records.size, due: disk.due.size })),
    close: () => Promise.resolve(),
  };
}

function sameProof(before: SlotRecord | undefined, after: SlotRecord): boolean {
  const [was, is]: Proof[] = [before === undefined ? {} : proofOf(before), proofOf(after)];
  const names = new Set([...Object.keys(was as Proof), ...Object.keys(is as Proof)]) as Set<keyof Proof>;
  return [...names].every((name) => was?.[name] === is?.[name]);
}

function digestOf({ activeRegistration }: SlotRecord): Id {
  if (activeRegistration === undefined) throw new Error('nothing stands, and it was erased');
  return decodeMessage('unlock/activate', activeRegistration.activation.bytes).digest;
}
