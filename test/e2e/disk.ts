/** The disk of a running node, as seen by somebody with its token and PIN. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { promisify } from 'node:util';
import { encodeRow } from '../../src/node/core/store/row.ts';
import { RecordSealer } from '../../src/node/core/store/sealed-record.ts';
import { Sealer } from '../../src/node/core/store/sealer.ts';
import type { SlotRow } from '../../src/node/core/store/tables.ts';
import { type Id, toHex } from '../../src/protocol/base/bytes.ts';
import type { SlotEvent } from '../../src/protocol/quorum/record.ts';

export interface DiskRow {
  readonly proof: string;
  readonly own: string;
  readonly due: boolean;
  /** Rises with every slot whose proof changes. */
  readonly changed: number;
  readonly history: readonly SlotEvent[];
}

export class Disk {
  readonly #sealer: Sealer;
  readonly #file: string;

  private constructor(sealer: Sealer, file: string) {
    this.#sealer = sealer;
    this.#file = file;
  }

  /** @param folder the node's folder, as `holdfast dev up` makes it */
  static async of(folder: string): Promise<Disk> {
    const { token } = JSON.parse(readFileSync(join(folder, 'node.json'), 'utf8')) as {
      token: { module: string; label: string; pinFile: string };
    };
    const pin = readFileSync(join(folder, token.pinFile), 'utf8').trim();
    const env = { ...process.env, SOFTHSM2_CONF: join(folder, 'softhsm2.conf') };
    const sealer = await Sealer.by(async (text) => {
      const asked = [join(import.meta.dirname, 'tag.ts'), token.module, token.label, pin, toHex(text)];
      return Buffer.from((await promisify(execFile)(process.execPath, asked, { env })).stdout, 'hex');
    });
    return new Disk(sealer, join(folder, 'data', 'holdfast.db'));
  }

  row(slot: Id): DiskRow {
    const database = new DatabaseSync(this.#file, { readOnly: true });
    const row = database
      .prepare('SELECT proof, own, guesses, due, changed FROM slots WHERE name = ?')
      .get(this.#sealer.nameOf(slot)) as SlotRow | undefined;
    database.close();
    const record = row && new RecordSealer(this.#sealer).open(slot, row);
    return {
      ...(record ? encodeRow(record) : { proof: '{}', own: '{}' }),
      due: (row?.due ?? null) !== null,
      changed: row?.changed ?? 0,
      history: record?.history ?? [],
    };
  }
}
