/** Encrypts the chosen files and stores them as a new version, in the format of the CLI (src/backup). */
import { Encrypter } from 'age-encryption';
import { ArchiveDigest } from '../../format/digest.ts';
import { ARCHIVE_FILE, type Deposit } from '../../format/header.ts';
import { type RecordKey, summarizeProblems } from '../../format/record.ts';
import { tap } from '../../format/streams.ts';
import { type EntryToWrite, writeTar } from '../../format/tar/write.ts';
import { downloadName, packDownload, type ReadableFile, readOnlyTarget } from '../../storage/download.ts';
import type { Target } from '../../storage/target.ts';
import { commitVersion } from '../../storage/versions.ts';
import { now } from '../clock.ts';
import { bytesIn, type ChosenFile, countFiles } from './chosen.ts';
import { downloadTar, openStage } from './downloads.ts';
import { chooseFolder, directoryTarget } from './folders.ts';
import { explainStoreErrors, nameOfStore, openStore, type Store } from './store.ts';
import { chunksOf, readable, streamOf } from './streams.ts';
import { newVersion } from './version.ts';

export interface BackupJob {
  readonly files: readonly ChosenFile[];
  readonly header: Deposit;
  readonly recordKey: RecordKey;
  /** Throws if the key must not be used. It runs after the picker, which opens only right after a click. */
  readonly checkKey: () => Promise<void>;
  /** Called with the length of each chunk that is read from the files. */
  readonly onRead: (bytes: number) => void;
  readonly signal: AbortSignal;
}

export interface Saved {
  readonly place: string;
  readonly bytes: number;
  /** The browser does not tell the page when it has saved a download. */
  readonly isDownload?: true;
}

/** Saves into a folder that the person chooses, or among the downloads. */
export async function saveToDisk(job: BackupJob): Promise<Saved> {
  const folder = await chooseFolder();
  if (folder === undefined) return saveAsDownload(job);
  const { bytes } = await writeVersion(
    directoryTarget(async () => folder, job.signal),
    job,
  );
  return { place: folder.name, bytes };
}

async function saveAsDownload(job: BackupJob): Promise<Saved> {
  const stage = await openStage();
  const blobs = new Map<string, Blob>();
  const files = new Map<string, ReadableFile>();
  const staged = (prefix: string): Target => ({
    ...readOnlyTarget(files, prefix),
    async write(name, content) {
      const blob = await stage(content, job.signal);
      blobs.set(prefix + name, blob);
      files.set(prefix + name, readable(blob));
    },
    subfolder: (child) => staged(`${prefix}${child}/`),
  });
  const { version, bytes } = await writeVersion(staged(''), job);
  const place = downloadName(version);
  downloadTar(
    place,
    packDownload(version, (path) => blobs.get(path) as Blob, now()),
  );
  return { place, bytes, isDownload: true };
}

/** Saves into an S3-compatible store. @throws UserError */
export function saveToStore(job: BackupJob, store: Store): Promise<Saved> {
  return explainStoreErrors(async () => {
    const target = openStore(store, job.signal);
    const { bytes } = await writeVersion(target.sized?.(bytesIn(job.files)) ?? target, job);
    return { place: nameOfStore(store), bytes };
  }, job.signal);
}

async function writeVersion(target: Target, job: BackupJob): Promise<{ version: string; bytes: number }> {
  const { files, header, recordKey, signal } = job;
  await job.checkKey();
  const version = newVersion();
  const archive = await writeArchive(target.subfolder(version), job);
  const record = {
    device: location.host,
    folder: '(chosen files)',
    files: countFiles(files),
    bytes: bytesIn(files),
    archive,
    leftOut: summarizeProblems([]),
    changed: summarizeProblems([]),
    notKept: {},
  };
  await commitVersion(target, { version, header, record, recordKey }, () => signal.throwIfAborted());
  return { version, bytes: archive.bytes };
}

/** A file that is gone or has changed ends the backup: the browser refuses to read it. */
async function writeArchive(at: Target, { files, header, onRead, signal }: BackupJob) {
  const encrypter = new Encrypter();
  encrypter.addRecipient(header.recipient);
  const ciphertext = chunksOf(await encrypter.encrypt(streamOf(writeTar(entriesOf(files, onRead)))));
  const digest = new ArchiveDigest();
  await at.write(ARCHIVE_FILE, digest.through(ciphertext), () => signal.throwIfAborted());
  return digest.finish();
}

/** Yields each folder before what it holds. A browser knows no owners and no permissions. */
function* entriesOf(files: readonly ChosenFile[], onRead: BackupJob['onRead']): Generator<EntryToWrite> {
  const common = (ms: number) => ({ mtimeNs: BigInt(Math.round(ms)) * 1_000_000n, uid: 0, gid: 0 });
  const folders = new Set<string>();
  for (const { path, file } of files) {
    const names = path.split('/');
    for (let depth = 1; depth <= names.length - (file ? 1 : 0); depth += 1) {
      const folder = `./${names.slice(0, depth).join('/')}/`;
      if (!folders.has(folder))
        yield { kind: 'directory', path: folder, mode: 0o755, size: 0, ...common(Date.now()) };
      folders.add(folder);
    }
    if (file === undefined) continue;
    const content = tap(chunksOf(file.stream()), (chunk) => onRead(chunk.length));
    yield {
      kind: 'file',
      path: `./${path}`,
      mode: 0o644,
      size: file.size,
      content,
      ...common(file.lastModified),
    };
  }
}
