/**
 * The notices that a tenant's service has not accepted yet (core/accounts/notices.ts). Each is written in one
 * transaction with the record that it is about, so a node that is killed forgets none.
 *
 * Each tenant has a ring buffer. When it is full, a new notice replaces the oldest, which counts as lost. A
 * notice that was accepted is overwritten at once.
 *
 * Each notice is sealed for its tenant and number. (Attack: somebody who can write to the disk redirects
 * notices about one tenant's users to another tenant's service.)
 */
import { fromUtf8, HoldfastError, utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { Sealer } from './sealer.ts';
import type { NoticeRow, Rows, Write } from './tables.ts';

/** About 30 MB for each tenant during a long outage of its service. */
const CAPACITY = 100_000;

export interface Notice {
  readonly tenant: string;
  /** JSON text. */
  readonly text: string;
}

export interface NumberedNotice {
  /** Rises with each notice of the tenant. */
  readonly number: number;
  readonly text: string;
}

interface Ring {
  /** The sealed name of the tenant. */
  readonly queue: Uint8Array;
  /** The prefix of the context for which its notices are sealed (sealer.ts). */
  readonly context: string;
  /** The number of the latest notice. */
  latest: number;
  /** The number of the latest notice that was written. */
  written: number;
  /** The number of the latest notice that was delivered or lost. */
  gone: number;
  lost: number;
}

export class Outbox {
  readonly #tables: Rows;
  readonly #sealer: Sealer;
  readonly #capacity: number;
  readonly #rings = new Map<string, Ring>();

  constructor(tables: Rows, sealer: Sealer, capacity = CAPACITY) {
    this.#tables = tables;
    this.#sealer = sealer;
    this.#capacity = capacity;
  }

  /** Loads the state of each tenant's ring from the tables. */
  async read(): Promise<void> {
    for (const ring of this.#rings.values()) Object.assign(ring, { latest: 0, written: 0, gone: 0 });
    for (const { queue, latest, waiting } of await this.#tables.rings()) {
      const tenant = this.#opened('queue', queue);
      if (tenant !== undefined)
        Object.assign(this.#ring(tenant), {
          latest,
          written: latest,
          gone: waiting === null ? latest : waiting - 1,
        });
    }
  }

  /** @returns what to write together with the record, and what to call when that is durable */
  add({ tenant, text }: Notice): { readonly write: Write; readonly written: () => void } {
    const ring = this.#ring(tenant);
    ring.latest += 1;
    const number = ring.latest;
    if (number - this.#capacity > ring.gone) {
      ring.gone += 1;
      ring.lost += 1;
    }
    const written = () => {
      ring.written = Math.max(ring.written, number);
    };
    return { write: this.#row(ring, number, this.#sealer.seal(sealedAt(ring, number), utf8(text))), written };
  }

  /** Adds a notice that belongs to no record. It is durable when the promise resolves. */
  async tell(notice: Notice): Promise<void> {
    const { write, written } = this.add(notice);
    await this.#tables.write([write]);
    written();
  }

  /** @returns the oldest pending notices, in order. Those that this token did not write are lost. */
  async next(tenant: string, limit: number): Promise<readonly NumberedNotice[]> {
    const ring = this.#ring(tenant);
    while (ring.written > ring.gone) {
      const rows = await this.#tables.notices(ring.queue, ring.gone, limit);
      const opened = rows.flatMap((row) => this.#open(ring, row) ?? []);
      if (opened.length > 0 || rows.length === 0) return opened;
      // Remove unreadable rows as lost. Otherwise they would block all later notices permanently.
      await this.remove(tenant, rows, true);
    }
    return [];
  }

  /** Removes notices, up to this number. @param isLost true if they were never delivered */
  async remove(
    tenant: string,
    notices: readonly Pick<NumberedNotice, 'number'>[],
    isLost = false,
  ): Promise<void> {
    const ring = this.#ring(tenant);
    await this.#tables.write(notices.map(({ number }) => this.#row(ring, number, null)));
    ring.gone = Math.max(ring.gone, notices.at(-1)?.number ?? 0);
    if (isLost) ring.lost += notices.length;
  }

  /** `lost` counts since this process started. */
  counts(tenant: string): { readonly waiting: number; readonly lost: number } {
    const { written, gone, lost } = this.#ring(tenant);
    return { waiting: Math.max(0, written - gone), lost };
  }

  #ring(tenant: string): Ring {
    const known = this.#rings.get(tenant);
    if (known !== undefined) return known;
    const queue = this.#sealer.seal('queue', utf8(tenant));
    const context = `notice ${hash(utf8(tenant))}`;
    const ring = { queue, context, latest: 0, written: 0, gone: 0, lost: 0 };
    this.#rings.set(tenant, ring);
    return ring;
  }

  #row({ queue }: Ring, number: number, notice: Uint8Array | null): Write {
    return { kind: 'notice', queue, place: number % this.#capacity, number, notice };
  }

  #open(ring: Ring, { number, notice }: NoticeRow): NumberedNotice | undefined {
    const text = this.#opened(sealedAt(ring, number), notice);
    return text === undefined ? undefined : { number, text };
  }

  /** @returns undefined if this token did not seal it */
  #opened(context: string, sealed: Uint8Array): string | undefined {
    try {
      return fromUtf8(this.#sealer.open(context, sealed));
    } catch (error) {
      if (error instanceof HoldfastError) return undefined;
      throw error;
    }
  }
}

/**
 * Binds a notice to its tenant and number. (Attack: somebody who can write to the disk redirects one tenant's
 * notices to another tenant's service.)
 */
const sealedAt = ({ context }: Ring, number: number): string => `${context} ${number}`;
