/** Reads an archive to its end: to restore it (restore.ts), to check it, or to list what it holds. */

import { decrypt, decryptFrom } from '../format/age.ts';
import { decompress, FRAME_BYTES } from '../format/compress.ts';
import { verifyArchive } from '../format/digest.ts';
import { ThreadedSha256 } from '../format/hash-thread.ts';
import { ARCHIVE_FILE, isCompressed } from '../format/header.ts';
import type { BackupKey } from '../format/key.ts';
import type { BackupRecord } from '../format/record.ts';
import { prepend, rechunk, tap } from '../format/streams.ts';
import type { Entry } from '../format/tar/entry.ts';
import { readTar } from '../format/tar/read.ts';
import { openTarget } from '../storage/open-target.ts';
import type { Target } from '../storage/target.ts';

/** An archive, and what is known about it. */
export interface ArchiveSource {
  /** A path, `s3://BUCKET/PREFIX`, or an open target. */
  readonly from: string | Target;
  readonly key: BackupKey;
  /** If given, the archive must be the one that its record names (record.ts). */
  readonly record?: BackupRecord | undefined;
}

/**
 * Decrypts the tar stream. It may throw only at the end, so nobody may rely on the stream before that.
 * @param progress called with the number of bytes of the age file read so far; if it throws, the work ends
 * @param begin the offset in the decrypted stream at which to resume, from `storedAt`; needs a record with
 *   `header`
 * @throws `malformed` if the file is incomplete, for another key, or not the one in the record
 */
export function openArchive(
  { from, key, record }: ArchiveSource,
  progress: (bytes: number) => void,
  begin = 0,
) {
  const source = typeof from === 'string' ? openTarget(from) : from;
  const readFrom = (offset: number) =>
    tap(source.read(ARCHIVE_FILE, offset), (_, total) => progress(offset + total));
  /** Where frames of a compressed stream end: in the tar stream, and in the compressed one. */
  let frames: Map<number, number> | undefined;
  async function* tar(): AsyncGenerator<Uint8Array> {
    const plaintext =
      begin === 0
        ? decrypt(key, verifyArchive(readFrom(0), record, new ThreadedSha256()), record)
        : decryptFrom(key, readFrom, begin, record);
    try {
      const { value: first = new Uint8Array(0) } = await plaintext.next();
      const whole = prepend(first, plaintext);
      if (!isCompressed(first)) return yield* whole;
      frames = new Map();
      yield* decompress(rechunk(whole, FRAME_BYTES), (plain, compressed) => frames?.set(plain, compressed));
    } finally {
      await plaintext.return(undefined);
    }
  }
  /**
   * Returns the offset at which a later `openArchive` can resume.
   * @param end the end of an entry in the tar stream; it must increase from call to call
   */
  const storedAt = (end: number): number | undefined => {
    if (frames === undefined) return begin + end;
    const found = frames.get(end);
    for (const before of frames.keys()) {
      if (before > end) break;
      frames.delete(before);
    }
    return found === undefined ? undefined : begin + found;
  };
  return { tar: tar(), storedAt };
}

/** Yields every entry, and reads its content without keeping it. @throws as `openArchive` */
export async function* listEntries(
  source: ArchiveSource,
  progress: (bytes: number) => void,
): AsyncGenerator<Entry> {
  for await (const { entry } of readTar(openArchive(source, progress).tar)) yield entry;
}
