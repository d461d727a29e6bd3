/** Turns a file into a backup item, on any platform. */
import { toBase64url } from '#protocol/base';
import { sleep } from '../../vault/transport/abort.ts';
import { storableDate } from '../format/manifest.ts';
import type { Item } from '../types.ts';
import type { FileInfo, FileSystem } from './file-system.ts';

const TICK_MS = { fine: 20, coarse: 2000 };

/**
 * Waits until the file system's clock has ticked since a file's last change. A write in the same tick would
 * leave the fingerprint unchanged.
 */
export async function waitForNextTick(changedMs: number): Promise<void> {
  const tickMs = changedMs % 1000 === 0 ? TICK_MS.coarse : TICK_MS.fine;
  const ageMs = Date.now() - changedMs;
  if (Math.abs(ageMs) < tickMs) await sleep(tickMs - ageMs, undefined);
}

async function* read(
  files: FileSystem,
  name: string,
  path: string,
  changedMs: number | undefined,
): AsyncGenerator<Uint8Array> {
  try {
    await waitForNextTick(changedMs ?? files.stat(path).changedMs);
    yield* files.read(path);
  } catch (error) {
    throw Object.assign(error as Error, { evidence: { item: name } });
  }
}

/** A pipe has no fingerprint, because its metadata says nothing about its content. */
const fingerprintOf = (files: FileSystem, { kind, stamp }: FileInfo): string =>
  kind === 'file' ? toBase64url(files.sha256(stamp).subarray(0, 9)).slice(0, 11) : '';

/** The settings that all files below one folder share. */
export interface Origin {
  readonly files: FileSystem;
  readonly inPlace: boolean;
  readonly compress: boolean;
  pathOf(name: string): string;
}

/** A file that a listing has found. It is a class, because closures would take several times the memory. */
export class ListedFile implements Item {
  readonly name: string;
  readonly size: number;
  readonly onlyIfStored: boolean;
  readonly inode: number | undefined;
  modifiedMs: number | undefined;
  readonly #origin: Origin;
  /** The fingerprint from the listing, kept until its first use to save a system call. */
  #listed: string | undefined;
  /** The time of change in the latest fingerprint. */
  #changedMs: number;

  constructor(origin: Origin, name: string, info: FileInfo, onlyIfStored: boolean) {
    this.name = name;
    this.size = info.bytes;
    this.onlyIfStored = onlyIfStored;
    this.inode = info.inode;
    this.modifiedMs = storableDate(info.modifiedMs);
    this.#origin = origin;
    this.#listed = fingerprintOf(origin.files, info);
    this.#changedMs = info.changedMs;
  }

  get inPlace(): boolean {
    return this.#origin.inPlace;
  }

  get compress(): boolean {
    return this.#origin.compress;
  }

  /**
   * Files have a constant version, so that the fingerprint decides whether to read them. A database has none, because a
   * write through a memory map can leave its times unchanged.
   */
  get version(): string | undefined {
    return this.inPlace ? undefined : '1';
  }

  data(): AsyncGenerator<Uint8Array> {
    return read(this.#origin.files, this.name, this.#origin.pathOf(this.name), this.#changedMs);
  }

  async fingerprint(): Promise<string> {
    const { files, pathOf } = this.#origin;
    await files.yieldToEventLoop();
    const listed = this.#listed;
    this.#listed = undefined;
    if (listed !== undefined) return listed;
    await files.refresh?.(pathOf(this.name));
    const info = files.stat(pathOf(this.name));
    this.#changedMs = info.changedMs;
    this.modifiedMs = storableDate(info.modifiedMs);
    return fingerprintOf(files, info);
  }
}

export function itemOfFile(files: FileSystem, name: string, path: string): Item {
  return {
    name,
    data: () => read(files, name, path, undefined),
    fingerprint: () => fingerprintOf(files, files.stat(path)),
    size: () => files.stat(path).bytes,
  };
}
