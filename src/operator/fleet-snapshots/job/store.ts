/** Stores one fleet's snapshots in a folder or bucket, as NAME/info.json and NAME/fleet.snapshot. */
import { createReadStream } from 'node:fs';
import { stat, writeFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { decodeText } from '#protocol/api';
import { fail, jsonText, utf8 } from '#protocol/base';
import { tryVerify } from '#protocol/statements';
import { scanSnapshotBytes } from '../file.ts';
import { SNAPSHOT_NAME, type SnapshotInfo, snapshotInfo } from './info.ts';

/**
 * The storage operations that the snapshot store needs. backup/storage/target.ts defines their contract.
 * src/cli connects the two packages.
 */
export interface Storage {
  write(name: string, bytes: AsyncIterable<Uint8Array>): Promise<void>;
  read(name: string, from?: number, uncached?: 'uncached'): AsyncIterable<Uint8Array>;
  stat(name: string): Promise<{ readonly bytes: number } | undefined>;
  sized?(bytes: number): Storage;
  subfolder(child: string): Storage;
  listFolders(): Promise<readonly string[]>;
  remove(child: string, first: string): Promise<'hidden' | undefined>;
}

export type OpenStorage = (folderOrUrl: string) => Promise<Storage>;

const INFO_FILE = 'info.json';
const SNAPSHOT_FILE = 'fleet.snapshot';
const INFO_BYTES_MAX = 1 << 20;

export interface Listing {
  /** All snapshots, oldest first, including those in `unfinished`. */
  readonly all: readonly SnapshotInfo[];
  /** The snapshots whose file is still being written, or whose run was interrupted. */
  readonly unfinished: ReadonlySet<SnapshotInfo>;
  /** The names of snapshots whose info.json is missing, damaged, or belongs to another snapshot. */
  readonly unknown: readonly string[];
}

/** Verifies a whole snapshot file, and returns its digest. */
type Scan = (bytes: AsyncIterable<Uint8Array>) => Promise<{ readonly digest: string }>;

export class SnapshotStore {
  readonly #storage: Storage;
  readonly #fleet: string;
  readonly #scan: Scan;

  /** @param storage the fleet's own folder or prefix */
  constructor(storage: Storage, fleet: string, scan: Scan = scanSnapshotBytes) {
    this.#storage = storage;
    this.#fleet = fleet;
    this.#scan = scan;
  }

  async list(): Promise<Listing> {
    const all: SnapshotInfo[] = [];
    const unfinished = new Set<SnapshotInfo>();
    const unknown: string[] = [];
    const names = (await this.#storage.listFolders()).filter((name) => SNAPSHOT_NAME.test(name));
    for (const name of names.sort()) {
      const hasFile = await this.hasFile(name);
      const info = await this.#readInfo(name);
      if (info !== undefined) all.push(info);
      if (info !== undefined && !hasFile) unfinished.add(info);
      if (info === undefined && hasFile) unknown.push(name);
    }
    return { all, unfinished, unknown };
  }

  async hasFile(name: string): Promise<boolean> {
    return (await this.#storage.subfolder(name).stat(SNAPSHOT_FILE)) !== undefined;
  }

  /** Stores a snapshot. Its info is written first, so that the retention finds whatever a killed run leaves. */
  async add(info: SnapshotInfo, file: string): Promise<void> {
    const folder = this.#storage.subfolder(info.name);
    const sized = folder.sized?.((await stat(file)).size) ?? folder;
    try {
      await folder.write(INFO_FILE, Readable.from([utf8(jsonText(info))]));
      await sized.write(SNAPSHOT_FILE, chunksOf(file));
    } catch (error) {
      // Keep the file if it was stored despite the error, because another run may rely on it already.
      const isThere = await this.hasFile(info.name).catch(() => true);
      if (!isThere) await this.remove(info.name).catch(() => undefined);
      throw error;
    }
    await this.verify(info);
  }

  /**
   * Downloads a snapshot to the new file `out`.
   * @throws unless it is the snapshot that the nodes signed
   */
  async download(info: SnapshotInfo, out: string): Promise<void> {
    await writeFile(out, this.#read(info), { mode: 0o600 });
    await this.#check(info, chunksOf(out));
  }

  /**
   * Verifies a stored snapshot. It writes nothing, so it works on a full disk.
   * @throws as `download`
   */
  async verify(info: SnapshotInfo): Promise<void> {
    await this.#check(info, this.#read(info));
  }

  /**
   * Deletes a snapshot.
   * @returns a warning if the store keeps the data
   */
  async remove(name: string): Promise<string | undefined> {
    const outcome = await this.#storage.remove(name, SNAPSHOT_FILE);
    return outcome && `the bucket keeps ${name} as an old version, until a lifecycle rule expires that`;
  }

  #read({ name }: SnapshotInfo): AsyncIterable<Uint8Array> {
    return this.#storage.subfolder(name).read(SNAPSHOT_FILE, 0, 'uncached');
  }

  async #check({ name, digest }: SnapshotInfo, bytes: AsyncIterable<Uint8Array>): Promise<void> {
    if ((await this.#scan(bytes)).digest !== digest)
      fail('malformed', `${name} holds another snapshot than its ${INFO_FILE} names`);
  }

  async #readInfo(name: string): Promise<SnapshotInfo | undefined> {
    const folder = this.#storage.subfolder(name);
    const found = await folder.stat(INFO_FILE);
    if (found === undefined || found.bytes > INFO_BYTES_MAX) return undefined;
    const json = await text(folder.read(INFO_FILE));
    const info = tryVerify(() => decodeText(snapshotInfo, json, INFO_FILE));
    return info?.name === name && info.fleet === this.#fleet ? info : undefined;
  }
}

/** Opens the file lazily, because the storage may reject the write before it reads any data. */
async function* chunksOf(file: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(file, { highWaterMark: 1 << 20 });
}
