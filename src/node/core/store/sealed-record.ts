/**
 * Seals a slot's record as the columns of its row (row.ts). A recovery saves a record three times, and changes
 * only a few parts. It writes these alone, compressed, to the column `guesses`, where they replace those of
 * `proof` and `own`.
 *
 * `guesses` is sealed for exactly one `proof` and `own`. So a server can withhold it, which makes the row an
 * older one, but cannot join it to another row.
 */
import { createHash } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { fromUtf8, type Id, idFromBytes, toHex } from '#protocol/base';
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
/**
 * Compression options for texts of a few kilobytes. Clearing zlib's default tables would take longer than
 * compressing such a text.
 */
const SMALL = { level: 1, windowBits: 13, memLevel: 6, chunkSize: 2048 };

export class RecordSealer {
  readonly #sealer: Sealer;
  /** For each record that was read or sealed here: the context that names its `proof` and `own`. */
  readonly #contexts = new WeakMap<SlotRecord, string>();

  constructor(sealer: Sealer) {
    this.#sealer = sealer;
  }

  /**
   * Seals a record as the columns of its row.
   * @param stored the record that the slot's row holds now, if it is known
   * @returns the columns; `proof` and `own` are empty if the stored ones stay unchanged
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

  /**
   * Unseals the `guesses` column, and ignores it if that fails. An earlier release leaves this column
   * unchanged when it writes the others, and then it no longer matches them.
   */
  #guesses(slot: Id, row: SealedRecord): Partial<SlotRecord> {
    const { guesses } = row;
    const opened = guesses && tryVerify(() => this.#sealer.open(contextOf(slot, row), guesses));
    return opened ? decodeGuesses(fromUtf8(inflateRawSync(opened))) : {};
  }
}

/** Hashes rows without opening them. Each column goes in with its length, so different rows never give one input. */
export function digestOfRows(rows: readonly (SealedRecord | undefined)[]): Id {
  const digest = createHash('sha256');
  for (const [position, row] of rows.entries()) {
    if (row === undefined) continue;
    for (const column of [row.proof, row.own, row.guesses ?? KEEP])
      digest.update(`${position} ${column.length} `).update(column);
  }
  return idFromBytes(digest.digest());
}

/**
 * Returns the sealing context that binds `guesses` to one `proof` and `own`. It contains their MACs, with
 * which sealed values begin.
 */
const contextOf = (slot: Id, { proof, own }: SealedRecord): string =>
  `guesses ${slot} ${toHex(proof.subarray(0, IV_BYTES))} ${toHex(own.subarray(0, IV_BYTES))}`;
