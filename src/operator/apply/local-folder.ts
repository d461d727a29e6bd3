/** Reads the machines' folders on this computer, in the deployment's folder or in an admin's. */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type Checksums, currentChecksums, RELEASE_FILE } from '../deployment/machines/checksums.ts';
import { isTokenFile } from '../deployment/machines/delivered-tokens.ts';
import type { Inventory, Target } from '../deployment/machines/inventory.ts';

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
}

export class LocalFolders {
  readonly #source: SourceFolder;
  /** The checksums of releases, by inode. All machines' folders link to one large archive. */
  readonly #releases = new Map<bigint, string>();

  constructor(source: SourceFolder) {
    this.#source = source;
  }

  async read(target: Target): Promise<LocalFolder> {
    const source = this.#source;
    const folder = join(source.folder, target.folder);
    const release = target.release ? join(source.folder, target.release) : join(folder, RELEASE_FILE);
    const withholdsToken = source.isDelivered(target);
    const files = new Map(
      [...currentChecksums(folder)].filter(([path]) => !(withholdsToken && isTokenFile(path))),
    );
    if (existsSync(release)) files.set(RELEASE_FILE, await this.#checksumOfRelease(release));
    return { files, pathOf: (path) => (path === RELEASE_FILE ? release : join(folder, path)) };
  }

  async #checksumOfRelease(file: string): Promise<string> {
    const { ino } = statSync(file, { bigint: true });
    const known = this.#releases.get(ino);
    if (known !== undefined) return known;
    const hash = createHash('sha256');
    await pipeline(createReadStream(file), hash);
    const checksum = hash.digest('hex');
    this.#releases.set(ino, checksum);
    return checksum;
  }
}
