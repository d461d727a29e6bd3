/**
 * Reads a log (c2sp.org/tlog-tiles) from a web server, a mirror or a folder. The caller compares everything
 * with a signed root.
 */

import { fromUtf8, HoldfastError, sentence } from '#protocol/base';
import { type Note, signaturesOf, type Vkey } from '#protocol/notes';
import { openCheckpoint, type SignedCheckpoint } from '#protocol/tlog';
import { leavesOf, tilePath } from '../tiles/tile.ts';
import { type Finding, finding } from './report.ts';

/** Where a log's files are read from: an address or a folder. */
export interface LogSource {
  /** The address or folder, for messages. */
  readonly name: string;
  /**
   * Reads one file.
   * @param path a path below the log's root, such as `checkpoint` or `tile/...`
   * @returns the bytes; undefined if there is no such file
   * @throws if it cannot be read
   * @example
   * const checkpoint = await source.read('checkpoint');
   */
  read(path: string): Promise<Uint8Array | undefined>;
}

/** Thrown if a file is missing or cannot be read. The audit's result is then `unknown`. */
export class Unreadable extends Error {
  override readonly name = 'Unreadable';
}

/**
 * Reports an error of reading: `unknown` if a file is unreadable, `bad` if it is invalid. Rethrows others.
 */
export function errorFinding(name: string, error: unknown): Finding {
  if (error instanceof Unreadable) return finding(name, 'unknown', sentence(error.message));
  if (error instanceof HoldfastError) return finding(name, 'bad', sentence(error.message), error.evidence);
  throw error;
}

/**
 * Reports an error of reading a log. A file that does not parse proves nothing, because a copy, an editor or a proxy
 * may have damaged it.
 */
export function readingFinding(name: string, error: unknown): Finding {
  const found = errorFinding(name, error);
  const isDamaged = error instanceof HoldfastError && error.code !== 'not-signed';
  return isDamaged ? { ...found, result: 'unknown' } : found;
}

export async function readOptional(source: LogSource, path: string): Promise<Uint8Array | undefined> {
  try {
    return await source.read(path);
  } catch (error) {
    throw new Unreadable(
      `${source.name}: ${path} cannot be read: ${error instanceof Error ? error.message : 'unknown'}`,
      { cause: error },
    );
  }
}

export async function readWhole(source: LogSource, path: string): Promise<Uint8Array> {
  const bytes = await readOptional(source, path);
  if (bytes === undefined) throw new Unreadable(`${source.name}: there is no ${path}`);
  return bytes;
}

export const ROOT_MAY_BE_MISSING = 'A root that names the key may be missing here.';

/** @throws `malformed`; `Unreadable`, also if this key did not sign the checkpoint */
export async function readCheckpoint(source: LogSource, log: Vkey): Promise<SignedCheckpoint> {
  const text = fromUtf8(await readWhole(source, 'checkpoint'));
  try {
    return openCheckpoint(text, log);
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code !== 'not-signed') throw error;
    throw new Unreadable(`${source.name}: ${error.message}. ${ROOT_MAY_BE_MISSING}`, { cause: error });
  }
}

/** Counts the signatures of a note that name none of these keys. */
export function unknownSignatures(note: Note, known: readonly Vkey[]): number {
  return note.signatures.length - new Set(known.flatMap((vkey) => signaturesOf(note, vkey))).size;
}

/** Yields all leaves of a tree of this size, in order. @throws `malformed`; `Unreadable` */
export function readLeaves(source: LogSource, size: number): AsyncGenerator<Uint8Array> {
  return leavesOf(size, (tile) => readWhole(source, tilePath(tile)));
}
