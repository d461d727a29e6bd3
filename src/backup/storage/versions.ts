/** Completes the versions of a backup (version-name.ts), and lists them. Browsers run this file too. */
import { concatBytes, fail, fromUtf8, HoldfastError, toHex, utf8 } from '#protocol/base';
import { type Checksum, createSha256 } from '../format/digest.ts';
import {
  ARCHIVE_FILE,
  type BackupHeader,
  HEADER_FILE,
  parseHeader,
  serializeHeader,
} from '../format/header.ts';
import { type BackupRecord, openRecord, RECORD_FILE, type RecordKey, sealRecord } from '../format/record.ts';
import { once } from '../format/streams.ts';
import type { Target } from './target.ts';
import { parseVersionName, UNDATED, type VersionName } from './version-name.ts';

const HEADER_BYTES_MAX = 16_384;
const RECORD_BYTES_MAX = 16 << 20;
/** The number of versions to read concurrently. */
const BATCH_SIZE = 8;

export interface Version extends Partial<VersionName> {
  readonly name: string;
  readonly at: Target;
  /** The version's header. Undefined if it is damaged. */
  readonly header: BackupHeader | undefined;
  /** What is wrong with the header file. */
  readonly damage?: string;
}

/** What completes a version whose archive is stored. */
export interface Commit {
  readonly version: string;
  readonly header: BackupHeader;
  readonly record: BackupRecord;
  /** The key for the version's record. Without it, the version gets no record. */
  readonly recordKey: RecordKey | undefined;
  /** The checksum that the read-back must match. By default the SHA-256 in the record. */
  readonly checksum?: Checksum | undefined;
}

/**
 * Writes the header, reads the archive back, and writes the record. So an interrupted backup does not look
 * like a backup, and only a verified one has a record. If this fails, nothing of the version remains.
 * @param onProgress if it throws, the commit fails
 * @throws `storage-unfaithful`
 */
export async function commitVersion(
  target: Target,
  { version, header, record, recordKey, checksum }: Commit,
  onProgress: () => void,
): Promise<void> {
  const at = target.subfolder(version);
  try {
    await saveHeader(at, header);
    await readBack(at, record.archive, onProgress, checksum);
    if (recordKey !== undefined) await at.write(RECORD_FILE, once(sealRecord(recordKey, version, record)));
  } catch (error) {
    await target.remove(version, HEADER_FILE).catch(() => undefined);
    throw error;
  }
}

/**
 * Compares the stored archive with what was written, because a disk or store may accept a write and still
 * corrupt the data. Where the target cannot avoid a cache, this proves only what the system would return now.
 * It must not overlap the write: a drive that lies about its size overwrites the start of a file with its end.
 */
async function readBack(
  at: Target,
  written: BackupRecord['archive'],
  onProgress: () => void,
  checksum: Checksum = { create: createSha256, hex: written.sha256 },
): Promise<void> {
  const hash = checksum.create();
  let got = 0;
  for await (const chunk of at.read(ARCHIVE_FILE, 0, 'uncached')) {
    await hash.update(chunk);
    got += chunk.length;
    onProgress();
  }
  if (toHex(await hash.digest()) !== checksum.hex)
    fail(
      'storage-unfaithful',
      'the new backup was read back, and differs from what was written. The earlier backups are unchanged',
      { wrote: written.bytes, got },
    );
}

export function saveHeader(at: Target, header: BackupHeader): Promise<void> {
  return at.write(HEADER_FILE, once(utf8(serializeHeader(header))));
}

/**
 * Reads the header file of a version.
 * @throws `path`, `malformed`
 */
export async function loadHeader(at: Target): Promise<BackupHeader> {
  return parseHeader(fromUtf8(await readSmall(at, HEADER_FILE, HEADER_BYTES_MAX)));
}

/** Reads a whole object. @throws `path`; `malformed` if it is longer than `bytesMax` */
export async function readSmall(at: Target, name: string, bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of at.read(name)) {
    chunks.push(Uint8Array.from(chunk));
    bytes += chunk.length;
    if (bytes > bytesMax) fail('malformed', `${name} is too long to be a file that Holdfast wrote`);
  }
  return concatBytes(...chunks);
}

/** Returns the versions of all devices and keys, newest first. */
export async function listVersions(target: Target): Promise<readonly Version[]> {
  const named = (await target.listFolders()).map(parseVersionName).filter((version) => version !== undefined);
  const dated = named.toSorted((a, b) => b.startedMs - a.startedMs || (a.name < b.name ? 1 : -1));
  const locations = [
    ...dated.map((version) => ({ ...version, at: target.subfolder(version.name) })),
    { name: UNDATED, at: target },
  ];
  const found = await inBatches(locations, async (child) => {
    const header = await headerOf(child.at);
    return header && { ...child, ...header };
  });
  return found.filter((version) => version !== undefined);
}

/** Reads several versions at a time, because each request to a store takes a while. */
export async function inBatches<T, R>(all: readonly T[], read: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let i = 0; i < all.length; i += BATCH_SIZE)
    results.push(...(await Promise.all(all.slice(i, i + BATCH_SIZE).map(read))));
  return results;
}

/**
 * Reads the header of a version, or describes its damage.
 * @returns undefined if no version was finished there
 */
async function headerOf(at: Target): Promise<Pick<Version, 'header' | 'damage'> | undefined> {
  try {
    return { header: await loadHeader(at) };
  } catch (error) {
    const fault = describeFault(error);
    // The record is written after the header, so a version that has one has lost its header.
    if (fault === MISSING && !((await at.stat(RECORD_FILE)) && (await at.stat(ARCHIVE_FILE))))
      return undefined;
    return { header: undefined, damage: `its ${HEADER_FILE} ${fault}` };
  }
}

const MISSING = 'is missing';

/** Says what is wrong with one file. @throws the error if it concerns the whole storage */
export function describeFault(error: unknown): string {
  if (error instanceof HoldfastError) {
    if (error.code === 'path') return MISSING;
    if (error.code === 'malformed') return 'is damaged';
  } else if (error instanceof Error && 'syscall' in error && 'code' in error)
    return `cannot be read (${error.code})`;
  throw error;
}

/**
 * Reads and decrypts the record of a version.
 * @returns undefined if the version has no record, or one that none of these keys opens
 */
export async function loadRecord(
  { name, at }: Pick<Version, 'name' | 'at'>,
  ...keys: readonly RecordKey[]
): Promise<BackupRecord | undefined> {
  try {
    const sealed = await readSmall(at, RECORD_FILE, RECORD_BYTES_MAX);
    return keys.map((key) => openRecord(key, name, sealed)).find((record) => record !== undefined);
  } catch (error) {
    describeFault(error);
    return undefined;
  }
}
