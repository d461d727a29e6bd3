/**
 * An entry of a backup's tar stream (POSIX.1-2001, "pax Interchange Format"). Browsers run this folder too.
 */
import { fail } from '#protocol/base';

export const BLOCK_BYTES = 512;
/** A stream ends with two empty blocks. */
export const END_BYTES = 2 * BLOCK_BYTES;
/** The prefix of bsdtar's pax records for extended attributes. Names are URL-encoded, values Base64. */
export const XATTR_PREFIX = 'LIBARCHIVE.xattr.';

export type EntryKind = 'file' | 'directory' | 'symlink' | 'link';

/** Extended attributes, by name. */
export type Attributes = ReadonlyMap<string, Uint8Array>;

export interface Entry {
  readonly kind: EntryKind;
  /** The path as the archive has it, such as "./a/b". Folders end with a slash. */
  readonly path: string;
  /** For a symbolic link its target, for a hard link the path of an earlier entry. */
  readonly linkPath?: string;
  /** Permissions with set-id and sticky bits. */
  readonly mode: number;
  readonly mtimeNs: bigint;
  /** Length of the content in bytes; 0 for everything but files. */
  readonly size: number;
  readonly attributes?: Attributes | undefined;
  readonly uid: number;
  readonly gid: number;
}

/** Rounds up to whole blocks. */
export const paddedSize = (bytes: number): number => Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;

/** Splits the path of an entry into its names. @throws `malformed` if it leaves the folder */
export function splitPath(path: string): string[] {
  const names = path.split('/').filter((name) => name !== '' && name !== '.');
  if (path.startsWith('/') || names.includes('..'))
    fail('malformed', 'a path in the backup leaves the folder', { path });
  return names;
}

const NS_PER_SECOND = 1_000_000_000n;

/** A time in a pax record is seconds since 1970, perhaps with a fraction or a sign. */
export function formatPaxTime(ns: bigint): string {
  const size = ns < 0n ? -ns : ns;
  return `${ns < 0n ? '-' : ''}${size / NS_PER_SECOND}.${String(size % NS_PER_SECOND).padStart(9, '0')}`;
}

/**
 * Parses a time in a pax header.
 * @returns nanoseconds; further digits are dropped
 * @throws `malformed`
 */
export function parsePaxTime(text: string): bigint {
  const match = /^(-?)(\d{1,15})(?:\.(\d{1,9})\d*)?$/.exec(text);
  if (match === null) return fail('malformed', 'a timestamp in the backup is invalid');
  const size = BigInt(match[2] as string) * NS_PER_SECOND + BigInt((match[3] ?? '').padEnd(9, '0'));
  return match[1] === '-' ? -size : size;
}
