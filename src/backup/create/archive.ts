/**
 * Backs a folder up. The archive is an age file of a tar stream, so `age -d -i KEY backup.tar.age | tar x`
 * opens it without this program. Only the current chunks are in memory, whatever the size:
 *
 *   walk -> pack -> writeTar -> (compress) -> encrypt -> Target.write, and then commitVersion
 */

import { realpath, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { fail, systemClock, systemRandom } from '#protocol/base';
import type { FileProblem } from '../files/walk.ts';
import { encrypt } from '../format/age.ts';
import { ArchiveDigest, type Checksum } from '../format/digest.ts';
import { ThreadedSha256 } from '../format/hash-thread.ts';
import { ARCHIVE_FILE, type BackupHeader } from '../format/header.ts';
import { freedAfterUse } from '../format/payload.ts';
import { type BackupRecord, type RecordKey, summarizeProblems } from '../format/record.ts';
import { tap } from '../format/streams.ts';
import { Subfolders } from '../retention/subfolders.ts';
import { openTarget } from '../storage/open-target.ts';
import type { Target } from '../storage/target.ts';
import { newVersionName } from '../storage/version-name.ts';
import { commitVersion } from '../storage/versions.ts';
import { type ContentTotals, type PackOptions, pack } from './pack.ts';
import type { OmittedKind } from './pack-file.ts';

export interface ArchiveResult extends ContentTotals {
  /** Length of the age file in bytes. */
  readonly bytes: number;
  readonly digest: BackupRecord['archive'];
  readonly checksum?: Checksum | undefined;
  readonly subfolders: Subfolders;
  /** Files of the folder that are missing from the backup, with the reason. */
  readonly leftOut: readonly FileProblem[];
  /** The number of entries left out on purpose, by kind. */
  readonly notKept: Readonly<Partial<Record<OmittedKind, number>>>;
  /** Files that are in the backup, but changed while they were read. */
  readonly changed: readonly FileProblem[];
}

/** Which device makes a version, and the key for its record, if the device has it. */
export interface VersionAuthor {
  /** The time of its last version. The next one is later, even if somebody set the clock back. */
  readonly lastMs?: number | undefined;
  readonly device: string;
  readonly recordKey: RecordKey | undefined;
  /** Called with the name of the version before anything of it is stored. */
  onStart?(version: string): void;
}

export interface NewVersion extends ArchiveResult {
  readonly version: string;
  readonly record: BackupRecord;
}

/**
 * Backs a folder up as a new version. If this fails, nothing of the version remains.
 * @throws errors of `archive` and `commitVersion`
 */
export async function writeVersion(
  folder: string,
  target: Target,
  header: BackupHeader,
  { device, recordKey, lastMs = 0, onStart }: VersionAuthor,
  progress: (stored: number, produced: number) => void,
  packing?: PackOptions,
): Promise<NewVersion> {
  const version = newVersionName(Math.max(systemClock(), lastMs + 1), device, systemRandom);
  onStart?.(version);
  const { checksum, ...result } = await archive(
    folder,
    header.recipient,
    target.subfolder(version),
    progress,
    packing,
  );
  const record = {
    device: hostname(),
    folder,
    files: result.files,
    bytes: result.contentBytes,
    archive: result.digest,
    subfolders: result.subfolders.watched(),
    leftOut: summarizeProblems(result.leftOut),
    changed: summarizeProblems(result.changed),
    notKept: result.notKept,
  };
  await commitVersion(target, { version, header, record, recordKey, checksum }, () =>
    progress(result.bytes, result.bytes),
  );
  return { ...result, version, record };
}

/**
 * Writes `backup.tar.age` to `target`. An existing one is replaced only when the new one is complete and
 * stored.
 * @param recipient "age1..."
 * @param target a path, `s3://BUCKET/PREFIX`, or an open target
 * @param progress called with the bytes stored and the bytes made so far; if it throws, the backup ends
 * @throws `path`; errors of the system if the folder cannot be read
 */
export async function archive(
  folder: string,
  recipient: string,
  target: string | Target,
  progress: (stored: number, produced: number) => void,
  packing?: PackOptions,
): Promise<ArchiveResult> {
  const { storage, root, except } = await checkBackupPaths(folder, target);
  const leftOut: FileProblem[] = [];
  const changed: FileProblem[] = [];
  const notKept: Partial<Record<OmittedKind, number>> = {};
  const totals: { -readonly [name in keyof ContentTotals]: number } = { files: 0, contentBytes: 0 };
  const subfolders = new Subfolders();
  const tar = pack(
    root,
    except,
    {
      leftOut: (problem) => leftOut.push(problem),
      changed: (problem) => changed.push(problem),
      notKept(kind) {
        notKept[kind] = (notKept[kind] ?? 0) + 1;
      },
      folder: (names, device) => subfolders.enter(names, device),
      file(path, size) {
        subfolders.addFile(path.split('/'), size);
        totals.files += 1;
        totals.contentBytes += size;
      },
    },
    packing,
  );
  const { digest, checksum } = await storeArchive(storage, freedAfterUse(encrypt(recipient, tar)), progress);
  return { bytes: digest.bytes, digest, checksum, ...totals, subfolders, leftOut, changed, notKept };
}

async function storeArchive(
  storage: Target,
  ciphertext: AsyncIterable<Uint8Array>,
  progress: (stored: number, produced: number) => void,
): Promise<Pick<ArchiveResult, 'digest' | 'checksum'>> {
  await using hash = new ThreadedSha256({ withChecksum: true });
  const digest = new ArchiveDigest(hash);
  let stored = 0;
  const chunks = tap(digest.through(ciphertext), () => progress(stored, digest.bytes));
  await storage.write(ARCHIVE_FILE, chunks, (total) => {
    stored = total;
    progress(stored, digest.bytes);
  });
  return { digest: await digest.finish(), checksum: hash.checksum };
}

export interface BackupPaths {
  readonly storage: Target;
  /** The folder to back up, as an absolute path without links. */
  readonly root: string;
  /** The target, if it is a folder. The backup skips it. */
  readonly except: string | undefined;
}

/**
 * Checks folder and target before anybody is asked for a passcode.
 * @throws `path`; `configuration` if there are no credentials for S3
 */
export async function checkBackupPaths(folder: string, target: string | Target): Promise<BackupPaths> {
  const storage = typeof target === 'string' ? openTarget(target) : target;
  const root = await realpath(folder).catch(() => fail('path', `${folder} does not exist`));
  if (!(await stat(root)).isDirectory()) fail('path', `${folder} is not a folder`);
  const except =
    storage.folder === undefined ? undefined : await realpath(storage.folder).catch(() => storage.folder);
  if (except === root) fail('path', 'the backup of a folder cannot go into the folder itself');
  await storage.check?.();
  return { storage, root, except };
}
