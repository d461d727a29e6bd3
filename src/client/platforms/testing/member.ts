/**
 * A fleet member's HSM token and store, in memory. It performs the effects of the real protocol rules
 * (protocol/quorum/member) sequentially, so it needs no locks.
 */
import { type Id, systemRandom, toHex, utf8 } from '#protocol/base';
import type { Effect, EffectKind, Machine, ResultOf, SlotRecord, SlotState } from '#protocol/member';
import { hash, type Signed } from '#protocol/statements';
import { type Counters, NEW_COUNTERS, withVote } from '#protocol/votes';

/** The effects that need keys or time. The others only read and write. */
export type TokenEffect = Extract<
  Effect,
  { kind: 'open' | 'evaluate' | 'sign' | 'rateLimit' | 'nonce' | 'spend' | 'verify' }
>;

const versions = new WeakMap<SlotRecord, string>();

/** Returns a random name for a record. Each save stores a new object, so the name stands for its content. */
function versionOf(record: SlotRecord | undefined): string {
  if (record === undefined) return '';
  const version = versions.get(record) ?? toHex(systemRandom(16));
  versions.set(record, version);
  return version;
}

export abstract class MemoryMember {
  counters = new Map<Id, Counters>();
  records = new Map<Id, SlotRecord>();
  seen = new Map<Id, bigint>();
  memory = new Map<Id, Signed>();
  sequence = 1n << 32n;

  protected abstract conditions(slot: Id): Pick<SlotState, 'membership' | 'sinceCountedMs' | 'hasRoom'>;
  protected abstract useToken(effect: TokenEffect): ResultOf<EffectKind>;

  run<T>(machine: Machine<T>): T {
    let step = machine.next();
    while (!step.done) step = machine.next(this.perform(step.value));
    return step.value;
  }

  protected perform(effect: Effect): ResultOf<EffectKind> {
    switch (effect.kind) {
      case 'load': {
        const record = this.records.get(effect.slot);
        const counters = withVote(this.counters.get(effect.slot) ?? NEW_COUNTERS, record ?? {});
        return { counters, record, sequence: this.sequence, ...this.conditions(effect.slot) };
      }
      case 'commit':
        this.counters.set(effect.slot, effect.counters);
        this.sequence += 1n;
        return this.sequence;
      case 'save':
        return void this.records.set(effect.slot, effect.record);
      case 'accounts':
        return [...this.records.values()].filter(
          ({ place }) => place.tenant === effect.tenant && place.method.kind === 'passcode',
        ).length;
      case 'mark':
        return BigInt.asUintN(64, BigInt(`0x${effect.element}`));
      case 'history':
        return this.records.get(effect.slot)?.history ?? [];
      case 'peek': {
        const stored = effect.slots.map((slot) => versionOf(this.records.get(slot)));
        return {
          counters: this.counters.get(effect.slot) ?? NEW_COUNTERS,
          records: hash(utf8(stored.join())),
        };
      }
      case 'lastSequence':
        return this.seen.get(effect.node) ?? 0n;
      case 'saveEvidence':
        for (const { node, sequence, by } of effect.evidence) {
          if (sequence <= (this.seen.get(node) ?? 0n)) continue;
          this.seen.set(node, sequence);
          this.memory.set(node, by);
        }
        return undefined;
      case 'memory':
        return [...this.memory.values()];
      default:
        return this.useToken(effect);
    }
  }
}
