/** Reads the machines' folders on this computer, in the deployment's folder or in an admin's. */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type Checksums, currentChecksums, RELEASE_FILE } from '../deployment/machines/checksums.ts';
import { isTokenFile } from '../deployment/machines/delivered-tokens.ts';
import type { Inventory, Target } from '../deployment/machines/inventory.ts';
import { PATCH_FILE, ReleaseArchive } from './release-patch.ts';
import type { RemoteReleases } from './remote-releases.ts';

/** The folder in which `holdfast deploy apply` runs. */
export interface SourceFolder {
  readonly folder: string;
  readonly inventory: Inventory;
  /** Whether a node's token, if its files are there, has gone to a host before. */
  isDelivered(target: Target): boolean;
  /** Makes sure that the token never leaves this folder again. */
  markDelivered(target: Target): void;
}

export interface LocalFolder {
  /** The files that may be sent. */
  readonly files: Checksums;
  pathOf(path: string): string;
  /** The files with the release that the machine can lose at any time, because this computer can send them again. */
  readonly archives: readonly string[];
}

export class LocalFolders {
  readonly #source: SourceFolder;
  /** By inode, because all machines' folders link to one large archive. */
  readonly #checksums = new Map<bigint, Promise<string>>();
  readonly #archives = new Map<string, ReleaseArchive>();

  constructor(source: SourceFolder) {
    this.#source = source;
  }

  /** Reads a machine's folder, with the whole archive of the release. */
  async read(target: Target): Promise<LocalFolder> {
    const source = this.#source;
    const folder = join(source.folder, target.folder);
    const release = target.release ? join(source.folder, target.release) : join(folder, RELEASE_FILE);
    const withholdsToken = source.isDelivered(target);
    const files = new Map(
      [...currentChecksums(folder)].filter(([path]) => !(withholdsToken && isTokenFile(path))),
    );
    if (existsSync(release)) files.set(RELEASE_FILE, await this.#checksumOfLargeFile(release));
    const takesPatches = target.releaseLink !== undefined && files.has(RELEASE_FILE);
    return {
      files,
      pathOf: (path) => (path === RELEASE_FILE ? release : join(folder, path)),
      archives: takesPatches ? [RELEASE_FILE, PATCH_FILE] : [],
    };
  }

  /** Replaces the archive with a patch if the machine has any release, or with nothing if it has this one. */
  async reduceRelease(folder: LocalFolder, installed: RemoteReleases): Promise<LocalFolder> {
    const checksum = folder.files.get(RELEASE_FILE);
    if (checksum === undefined || !(await installed.hasAny())) return folder;
    const archive = this.#archives.get(checksum) ?? (await ReleaseArchive.open(folder.pathOf(RELEASE_FILE)));
    this.#archives.set(checksum, archive);

    const files = new Map(folder.files);
    files.delete(RELEASE_FILE);
    if (await installed.hasIntact(archive.measurement)) return { ...folder, files };
    const patch = await archive.patchFor(await installed.checksums());
    files.set(PATCH_FILE, await this.#checksumOfLargeFile(patch));
    return { ...folder, files, pathOf: (path) => (path === PATCH_FILE ? patch : folder.pathOf(path)) };
  }

  [Symbol.dispose](): void {
    for (const archive of this.#archives.values()) archive[Symbol.dispose]();
  }

  #checksumOfLargeFile(file: string): Promise<string> {
    const { ino } = statSync(file, { bigint: true });
    return this.#checksums.getOrInsertComputed(ino, async () => {
      const hash = createHash('sha256');
      await pipeline(createReadStream(file), hash);
      return hash.digest('hex');
    });
  }
}
