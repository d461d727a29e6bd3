import type { TokenCounters } from '#hsm/token';
import type { Id } from '#protocol/base';
import type { Counters } from '#protocol/votes';

/** Passes every call on to other counters. A decorator extends it, and overrides the calls that it guards. */
export class ForwardingCounters implements TokenCounters {
  readonly #inner: TokenCounters;

  constructor(inner: TokenCounters) {
    this.#inner = inner;
  }

  get sequence(): bigint {
    return this.#inner.sequence;
  }

  get foundSequence(): bigint {
    return this.#inner.foundSequence;
  }

  get vouchedSequence(): bigint {
    return this.#inner.vouchedSequence;
  }

  get quarantined(): boolean {
    return this.#inner.quarantined;
  }

  get readmitted(): number {
    return this.#inner.readmitted;
  }

  get hasRoom(): boolean {
    return this.#inner.hasRoom;
  }

  get fillRatio(): number | undefined {
    return this.#inner.fillRatio;
  }

  get slots(): number {
    return this.#inner.slots;
  }

  read(slot: Id): Promise<Counters> {
    return this.#inner.read(slot);
  }

  commit(slot: Id, next: Counters): Promise<bigint> {
    return this.#inner.commit(slot, next);
  }

  vouch(): Promise<void> {
    return this.#inner.vouch();
  }

  quarantine(): Promise<void> {
    return this.#inner.quarantine();
  }

  endQuarantine(): Promise<void> {
    return this.#inner.endQuarantine();
  }

  beginCensus(census: Id): Promise<void> {
    return this.#inner.beginCensus(census);
  }

  list(census: Id, slots: readonly Id[]): Promise<readonly Counters[]> {
    return this.#inner.list(census, slots);
  }

  unlisted(census: Id): ReturnType<TokenCounters['unlisted']> {
    return this.#inner.unlisted(census);
  }

  readmit(entry: number, lifts: boolean): Promise<void> {
    return this.#inner.readmit(entry, lifts);
  }

  restart(above: bigint): Promise<bigint> {
    return this.#inner.restart(above);
  }
}
