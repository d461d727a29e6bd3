/** Packs the files of a release that a machine lacks. deploy/install-release.sh assembles the release from them. */
import { createReadStream, createWriteStream, type DisposableTempDir, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { filterArchive, type Manifest, measure, parseManifest, readArchive } from '#node/release';
import { checksumOf } from '#platform/installation';
import type { Checksums } from '../deployment/machines/checksums.ts';

export const PATCH_FILE = 'release-patch.tar.gz';

/** Lists the files of a release that another release lacks, or has with other content. */
function changedPaths({ files }: Pick<Manifest, 'files'>, installed: Checksums): string[] {
  return files.filter(({ path, sha256 }) => installed.get(path) !== sha256).map(({ path }) => path);
}

/** A release's archive on this computer, with the patches that were made from it. */
export class ReleaseArchive {
  readonly measurement: string;
  readonly #file: string;
  readonly #manifest: Manifest;
  /** The files of patches, by the checksum of their lists of paths. Most machines need the same patch. */
  readonly #patches = new Map<string, string>();
  /** Made for the first patch, because most runs need none, and a killed run leaves it behind. */
  #temporary: DisposableTempDir | undefined;

  private constructor(file: string, manifest: Uint8Array) {
    this.#file = file;
    this.#manifest = parseManifest(manifest);
    this.measurement = measure(manifest);
  }

  /** @throws `release-refused` if the file is no release */
  static async open(file: string): Promise<ReleaseArchive> {
    const { manifest } = await readArchive(createReadStream(file));
    return new ReleaseArchive(file, manifest);
  }

  /**
   * Writes a patch with the manifest and the changed files.
   * @param installed the checksums of the files that the machine's linked release really has
   * @returns the patch's file, which lasts until this object is disposed of
   */
  async patchFor(installed: Checksums): Promise<string> {
    const paths = changedPaths(this.#manifest, installed);
    const key = checksumOf(paths.join('\n'));
    const known = this.#patches.get(key);
    if (known !== undefined) return known;
    this.#temporary ??= mkdtempDisposableSync(join(tmpdir(), 'holdfast-patch-'));
    const file = join(this.#temporary.path, key);
    const archive = filterArchive(createReadStream(this.#file), new Set(paths));
    await pipeline(archive, createGzip(), createWriteStream(file));
    this.#patches.set(key, file);
    return file;
  }

  [Symbol.dispose](): void {
    this.#temporary?.remove();
  }
}
