/** A token in memory, and beside it a real SQLite database in memory, which outlives a power cut. */
import { DatabaseSync } from 'node:sqlite';
import type { CounterStore } from '../../../../src/hsm/counters/counter-store.ts';
import type { OpenOptions } from '../../../../src/hsm/counters/pages/open-pages.ts';
import { Disk, type Row } from '../../../../src/hsm/counters/tree/disk.ts';
import { openTree } from '../../../../src/hsm/counters/tree/open-tree.ts';
import { Interrupted, type MemoryStorage } from '../memory.ts';
import { newBank } from '../small.ts';

/** Its power fails with that of the token. A write is there as a whole or not at all. */
class CutDisk extends Disk {
  readonly #storage: MemoryStorage;

  constructor(database: DatabaseSync, storage: MemoryStorage) {
    super(database);
    this.#storage = storage;
  }

  override append(row: Row, after: Uint8Array): void {
    this.#cut(() => super.append(row, after));
  }

  override flush(nodes: ReadonlyMap<number, Uint8Array>, sealed: Uint8Array): void {
    this.#cut(() => super.flush(nodes, sealed));
  }

  override clear(): void {
    this.#cut(() => super.clear());
  }

  #cut(write: () => void): void {
    this.#storage.fuse -= 1;
    const isCut = this.#storage.fuse < 0;
    if (!isCut || this.#storage.torn > 0.5) write();
    if (isCut) throw new Interrupted();
  }
}

export class TreeSite {
  readonly storage: MemoryStorage;
  readonly database: DatabaseSync;

  constructor(storage = newBank(), database = new DatabaseSync(':memory:')) {
    this.storage = storage;
    this.database = database;
  }

  open(options: OpenOptions = {}): CounterStore {
    return openTree(this.storage, new CutDisk(this.database, this.storage), options);
  }

  copy(): TreeSite {
    return new TreeSite(this.storage.copy(), copyOf(this.database));
  }
}

export function copyOf(database: DatabaseSync): DatabaseSync {
  const copy = new DatabaseSync(':memory:');
  new Disk(copy);
  for (const table of ['nodes', 'log', 'base']) {
    for (const row of database.prepare(`SELECT * FROM ${table}`).all()) {
      const values = Object.values(row);
      copy.prepare(`INSERT INTO ${table} VALUES (${values.map(() => '?').join(', ')})`).run(...values);
    }
  }
  return copy;
}
