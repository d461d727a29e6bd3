/** Encrypts the chosen files and stores them as a new version, in the format of the CLI (src/backup). */
import { Encrypter } from 'age-encryption';
import type { BackupAccount } from '#client';
import { toHex } from '#protocol/base';
import { ArchiveDigest } from '../../format/digest.ts';
import { ARCHIVE_FILE } from '../../format/header.ts';
import { recordKeyOfOwner, summarizeProblems } from '../../format/record.ts';
import { tap } from '../../format/streams.ts';
import { type EntryToWrite, writeTar } from '../../format/tar/write.ts';
import { downloadName, packDownload, type ReadableFile, readOnlyTarget } from '../../storage/download.ts';
import type { Target } from '../../storage/target.ts';
import { commitVersion } from '../../storage/versions.ts';
import { now } from '../clock.ts';
import { UserError } from '../components/task.tsx';
import { errorOfProblem } from '../results.ts';
import { texts } from '../texts.ts';
import { BackgroundSha256 } from './background-sha256.ts';
import { BlockChecksum } from './block-checksum.ts';
import { bytesIn, type ChosenFile, countFiles } from './chosen.ts';
import { type Download, downloadTar, openStage } from './downloads.ts';
import { chooseFolder, directoryTarget } from './folders.ts';
import { secretOf } from './keys.ts';
import { readFiles } from './read-files.ts';
import { explainStoreErrors, nameOfStore, openStore, type Store } from './store.ts';
import { chunksOf, coalesce, readable, streamOf } from './streams.ts';
import { newVersion } from './version.ts';

export interface BackupJob {
  readonly files: readonly ChosenFile[];
  readonly account: BackupAccount;
  /** Called with the length of each chunk that is read from the files. */
  readonly onRead: (bytes: number) => void;
  readonly signal: AbortSignal;
}

export interface Saved {
  /** The public owner key of the backup's key. */
  readonly owner: string;
  readonly place: string;
  readonly bytes: number;
  /** Set if the backup is saved only if the browser accepts this download. */
  readonly download?: Download;
}

/** Saves into a folder that the person chooses, or among the downloads if the browser has no such choice. */
export async function saveToDisk(job: BackupJob): Promise<Saved> {
  const folder = await chooseFolder();
  if (folder === undefined) return saveAsDownload(job);
  const { bytes, owner } = await writeVersion(
    directoryTarget(async () => folder, job.signal),
    job,
  );
  return { place: folder.name, bytes, owner };
}

export async function saveAsDownload(job: BackupJob): Promise<Saved> {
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
  const { version, bytes, owner } = await writeVersion(staged(''), job);
  const place = downloadName(version);
  const download = downloadTar(
    place,
    packDownload(version, (path) => blobs.get(path) as Blob, now()),
  );
  return { place, bytes, owner, download };
}

/** Saves into an S3-compatible store. @throws UserError */
export function saveToStore(job: BackupJob, store: Store): Promise<Saved> {
  return explainStoreErrors(async () => {
    const target = openStore(store, job.signal);
    const { bytes, owner } = await writeVersion(target.sized?.(bytesIn(job.files)) ?? target, job);
    return { place: nameOfStore(store), bytes, owner };
  }, job.signal);
}

/** Asks the vault first, so that no backup has a key that was replaced. During an outage, the last answer counts. */
async function keysForBackup(account: BackupAccount) {
  const { problem } = await account.refresh();
  // A user who rotates the key ends all logins first, so an ended login must not be treated as an outage.
  if (problem?.code === 'pass-refused') throw errorOfProblem(problem);
  const { ownerKey, place } = await account.prepareBackup({ skipRefresh: true });
  if (ownerKey?.recipient === undefined || place === undefined) throw new UserError(texts.backUp.notSaved);
  const { owner, ownerScalar, recipient } = ownerKey;
  return { owner, header: { ...place, recipient }, recordKey: recordKeyOfOwner(secretOf(ownerScalar)) };
}

async function writeVersion(target: Target, job: BackupJob) {
  const { files, signal } = job;
  // Do this after the picker, which opens only right after a click.
  const { owner, header, recordKey } = await keysForBackup(job.account);
  const version = newVersion();
  const { archive, checksum } = await writeArchive(target.subfolder(version), header.recipient, job);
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
  await commitVersion(target, { version, header, record, recordKey, checksum }, () =>
    signal.throwIfAborted(),
  );
  return { version, bytes: archive.bytes, owner };
}

/** A file that is gone or has changed ends the backup: the browser refuses to read it. */
async function writeArchive(at: Target, recipient: string, { files, onRead, signal }: BackupJob) {
  const encrypter = new Encrypter();
  encrypter.addRecipient(recipient);
  const ciphertext = chunksOf(await encrypter.encrypt(streamOf(writeTar(entriesOf(files, onRead)))));
  const hash = new BackgroundSha256();
  const digest = new ArchiveDigest(hash);
  const written = new BlockChecksum();
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const chunk of digest.through(coalesce(ciphertext))) {
      await written.update(chunk);
      yield chunk;
    }
  }
  try {
    await at.write(ARCHIVE_FILE, chunks(), () => signal.throwIfAborted());
    const checksum = { create: () => new BlockChecksum(), hex: toHex(await written.digest()) };
    return { archive: await digest.finish(), checksum };
  } finally {
    await hash.close();
  }
}

/** Yields each folder before what it holds. A browser knows no owners and no permissions. */
async function* entriesOf(
  files: readonly ChosenFile[],
  onRead: BackupJob['onRead'],
): AsyncGenerator<EntryToWrite> {
  const common = (ms: number) => ({ mtimeNs: BigInt(Math.round(ms)) * 1_000_000n, uid: 0, gid: 0 });
  const folders = new Set<string>();
  for await (const { path, file, content } of readFiles(files)) {
    const names = path.split('/');
    for (let depth = 1; depth <= names.length - (file ? 1 : 0); depth += 1) {
      const folder = `./${names.slice(0, depth).join('/')}/`;
      if (!folders.has(folder))
        yield { kind: 'directory', path: folder, mode: 0o755, size: 0, ...common(Date.now()) };
      folders.add(folder);
    }
    if (file === undefined) continue;
    yield {
      kind: 'file',
      path: `./${path}`,
      mode: 0o644,
      size: file.size,
      content: tap(content, (chunk) => onRead(chunk.length)),
      ...common(file.lastModified),
    };
  }
}
