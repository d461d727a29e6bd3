/**
 * Seals a slot's record as the columns of its row (row.ts). A recovery saves a record three times, and changes
 * only a few parts. It writes these alone, compressed, to the column `guesses`, where they replace those of
 * `proof` and `own`.
 *
 * `guesses` is sealed for exactly one `proof` and `own`. So a server can withhold it, which makes the row an
 * older one, but cannot join it to another row. Earlier releases do not read it, and see that older row too.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { fromUtf8, type Id, toHex } from '#protocol/base';
import type { Proof, SlotRecord } from '#protocol/member';
import { tryVerify } from '#protocol/statements';
import {
  decodeGuesses,
  decodeProof,
  decodeRow,
  differsOnlyInGuesses,
  encodeGuesses,
  encodeRow,
  proofOf,
} from './row.ts';
import { IV_BYTES, type Sealer } from './sealer.ts';
import type { SealedRecord } from './tables.ts';

const KEEP = new Uint8Array();
/** The texts have a few kilobytes. zlib's default tables take longer to clear than these take to compress. */
const SMALL = { level: 1, windowBits: 13, memLevel: 6, chunkSize: 2048 };

export class RecordSealer {
  readonly #sealer: Sealer;
  /** For each record that was read or sealed here: the context that names its `proof` and `own`. */
  readonly #contexts = new WeakMap<SlotRecord, string>();

  constructor(sealer: Sealer) {
    this.#sealer = sealer;
  }

  /**
   * @param stored the record that the slot's row holds now, if it is known
   * @returns an empty `proof` and `own` if the row keeps them
   */
  seal(slot: Id, record: SlotRecord, stored: SlotRecord | undefined): SealedRecord {
    const context = stored && differsOnlyInGuesses(stored, record) ? this.#contexts.get(stored) : undefined;
    if (context?.includes(slot)) {
      this.#contexts.set(record, context);
      const guesses = this.#sealer.seal(context, deflateRawSync(encodeGuesses(record), SMALL));
      return { proof: KEEP, own: KEEP, guesses };
    }
    const { proof, own } = encodeRow(record);
    const row = {
      proof: this.#sealer.seal(`proof ${slot}`, Buffer.from(proof)),
      own: this.#sealer.seal(`own ${slot}`, Buffer.from(own)),
    };
    this.#contexts.set(record, contextOf(slot, row));
    return row;
  }

  /** @throws `malformed` */
  open(slot: Id, row: SealedRecord): SlotRecord {
    const texts = { proof: this.#text('proof', slot, row.proof), own: this.#text('own', slot, row.own) };
    const record = { ...decodeRow(texts), ...this.#guesses(slot, row) };
    this.#contexts.set(record, contextOf(slot, row));
    return record;
  }

  /** @throws `malformed` */
  openProof(slot: Id, row: SealedRecord): Proof {
    return { ...decodeProof(this.#text('proof', slot, row.proof)), ...proofOf(this.#guesses(slot, row)) };
  }

  #text(column: string, slot: Id, sealed: Uint8Array): string {
    return fromUtf8(this.#sealer.open(`${column} ${slot}`, sealed));
  }

  /** An earlier release leaves the column as it is when it writes the others. It then does not open. */
  #guesses(slot: Id, row: SealedRecord): Partial<SlotRecord> {
    const { guesses } = row;
    const opened = guesses && tryVerify(() => this.#sealer.open(contextOf(slot, row), guesses));
    return opened ? decodeGuesses(fromUtf8(inflateRawSync(opened))) : {};
  }
}

/** A sealed value begins with its MAC. */
const contextOf = (slot: Id, { proof, own }: SealedRecord): string =>
  `guesses ${slot} ${toHex(proof.subarray(0, IV_BYTES))} ${toHex(own.subarray(0, IV_BYTES))}`;
