/** Reads a tar stream one entry at a time, with the tar-stream package. The stream may be an attacker's. */
import { base64nopad } from '@scure/base';
import { type Extract, extract, type Header } from 'tar-stream';
import { fail, HoldfastError } from '#protocol/base';
import {
  type Attributes,
  BLOCK_BYTES,
  END_BYTES,
  type Entry,
  paddedSize,
  parsePaxTime,
  XATTR_PREFIX,
} from './entry.ts';
import { decodeName } from './names.ts';
import { expandSparse, parseSparseRecords } from './sparse.ts';

export interface ReadEntry {
  readonly entry: Entry;
  readonly content: AsyncIterable<Uint8Array>;
  /** Where the next entry begins in the stream. */
  readonly end: number;
}

type PaxRecords = Readonly<Record<string, string>>;

/**
 * Yields the entries with their content. Content that the caller does not read is skipped. It reads to the
 * very end, because only then does the cipher know that the file was complete.
 * @param chunks must not be changed afterwards
 * @throws `malformed` for entries other than the four kinds, for an excessive header, and for an incomplete
 *   stream; errors of `chunks`
 */
export async function* readTar(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<ReadEntry> {
  // With latin1, names outside pax headers keep their raw bytes.
  const tar = extract({ filenameEncoding: 'latin1' } as Parameters<typeof extract>[0]);
  let inputError: unknown;
  const fed = feed(tar, chunks).catch((error: Error) => {
    inputError = error;
    tar.destroy(error);
    return 0;
  });
  const rethrow = (error: unknown): never => {
    if (inputError !== undefined || error instanceof HoldfastError) throw inputError ?? error;
    return fail('malformed', 'the backup is not a complete tar archive', {}, error);
  };
  let end = 0;
  try {
    for await (const body of tar) {
      const { isSparse, ...entry } = parseEntry(body.header);
      end = body.offset + BLOCK_BYTES + paddedSize(entry.kind === 'file' ? (body.header.size ?? 0) : 0);
      const reader = (body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
      // This iterator has no `return`, so a caller that stops early does not destroy the whole stream.
      const content = { [Symbol.asyncIterator]: () => ({ next: () => reader.next().catch(rethrow) }) };
      yield { entry, content: isSparse ? expandSparse(content, entry.size) : content, end };
      if (entry.kind === 'file') for await (const _ of content);
    }
    // tar-stream does not require the end marker.
    if ((await fed) < end + END_BYTES) fail('malformed', 'the backup is truncated');
  } catch (error) {
    rethrow(error);
  } finally {
    tar.destroy();
    await fed;
  }
}

/**
 * Writes the chunks into the tar parser.
 * @returns the number of bytes written
 */
async function feed(tar: Extract, chunks: AsyncIterable<Uint8Array>): Promise<number> {
  let resume = (): void => undefined;
  tar.on('drain', () => resume()).on('close', () => resume());
  let bytes = 0;
  for await (const chunk of chunks) {
    if (tar.destroying) return bytes;
    bytes += chunk.length;
    if (tar.write(chunk)) continue;
    await new Promise<void>((resolve) => {
      resume = resolve;
    });
  }
  tar.end(undefined);
  return bytes;
}

function parseEntry(header: Header): Entry & { readonly isSparse: boolean } {
  const { type, name, linkname, mode, mtime, size = 0, uid = 0, gid = 0 } = header;
  if (type !== 'file' && type !== 'directory' && type !== 'symlink' && type !== 'link')
    return fail('malformed', 'the backup holds an entry that is neither file, folder nor link', {
      type: String(type),
    });
  if (name.includes('\0') || linkname?.includes('\0'))
    fail('malformed', 'a name in the backup contains a NUL byte');
  const isLink = type === 'symlink' || type === 'link';
  if (isLink && size > 0) fail('malformed', 'a link in the backup has content');
  const pax = (header.pax ?? {}) as PaxRecords;
  const sparse = type === 'file' ? parseSparseRecords(pax) : undefined;
  return {
    kind: type,
    path: sparse?.path ?? pax['path'] ?? fromLatin1(name),
    ...(isLink && { linkPath: pax['linkpath'] ?? fromLatin1(linkname ?? '') }),
    mode: mode & 0o7777,
    mtimeNs: pax['mtime'] === undefined ? BigInt(mtime.getTime()) * 1_000_000n : parsePaxTime(pax['mtime']),
    size: type === 'file' ? (sparse?.size ?? size) : 0,
    uid: parseOwner(pax['uid']) ?? uid,
    gid: parseOwner(pax['gid']) ?? gid,
    attributes: parseAttributes(pax),
    isSparse: sparse !== undefined,
  };
}

const fromLatin1 = (text: string): string =>
  decodeName(Uint8Array.from(text, (character) => character.charCodeAt(0)));

function parseOwner(digits: string | undefined): number | undefined {
  if (digits === undefined) return undefined;
  return /^\d{1,10}$/.test(digits)
    ? Number(digits)
    : fail('malformed', 'an owner in the backup is not a number');
}

function parseAttributes(pax: PaxRecords): Attributes | undefined {
  const attributes = Object.entries(pax)
    .filter(([name]) => name.startsWith(XATTR_PREFIX))
    .map(([name, value]): [string, Uint8Array] => [
      decodeURIComponent(name.slice(XATTR_PREFIX.length)),
      base64nopad.decode(value.replace(/={1,2}$/, '')),
    ]);
  return attributes.length === 0 ? undefined : new Map(attributes);
}
