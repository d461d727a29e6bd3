/**
 * Where backups are stored: a folder (folder.ts) or an S3-compatible store (s3/target.ts). Both guarantee
 * that whatever can be read under a name was written completely, so an interrupted backup leaves the previous
 * one unchanged. test/backup/target.test.ts checks this.
 */

export interface ObjectInfo {
  readonly bytes: number;
  /** When it was stored, by the clock of the disk or store. */
  readonly atMs: number;
}

export interface Target {
  /**
   * The absolute path of the outermost folder, if the target is one. A backup of a folder that contains it
   * skips it.
   */
  readonly folder?: string;
  /** Checks what a write needs of this machine, such as credentials. @throws `configuration` */
  check?(): Promise<void>;
  /**
   * Stores the object, or replaces it, when all of `bytes` is stored. If `bytes` or the store fails, nothing
   * changes.
   * @param bytes each chunk is valid only until the next one is requested
   * @param stored called with the number of bytes stored so far; if it throws, the write fails
   */
  write(name: string, bytes: AsyncIterable<Uint8Array>, stored?: (bytes: number) => void): Promise<void>;
  /**
   * Each chunk is valid only until the next one is requested.
   * @param from the first byte to read
   * @param uncached avoids the cache of this device, as far as its system can
   * @throws `path`
   */
  read(name: string, from?: number, uncached?: 'uncached'): AsyncIterable<Uint8Array>;
  /**
   * Returns the metadata of an object.
   * @returns undefined if there is no such object
   */
  stat(name: string): Promise<ObjectInfo | undefined>;
  /**
   * Returns the same target with new objects locked against deletion and change until `untilMs`. Absent if
   * unsupported.
   */
  locked?(untilMs: number): Target;
  /**
   * Returns the same target, ready for an object of about this size. Absent if it need not know. If the size
   * is too much, this or the write throws `too-large`, before anything is stored.
   */
  sized?(bytes: number): Target;
  /** Returns a subfolder or prefix, for the objects of one version (version-name.ts). */
  subfolder(child: string): Target;
  /** The names of the subfolders. */
  listFolders(): Promise<readonly string[]>;
  /**
   * Removes a subfolder. Deletes the object `first` before the others.
   * @returns `hidden` if the store keeps the data, and bills for it, as a bucket with versioning does
   */
  remove(child: string, first: string): Promise<'hidden' | undefined>;
}
