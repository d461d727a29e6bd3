/**
 * Selects the version that a key opens, and accounts for every newer one. The header file of a version is
 * only a hint: its record or its archive shows which key it has. The web client runs this file too.
 */

import { isEncryptedFor } from '../../format/age-header.ts';
import { ARCHIVE_FILE } from '../../format/header.ts';
import { type BackupKey, recipientsOf } from '../../format/key.ts';
import { type BackupRecord, RECORD_FILE, recordKeyOf } from '../../format/record.ts';
import { describeFault, inBatches, loadRecord, type Version } from '../../storage/versions.ts';
import { shortRecipient } from '../format.ts';

export interface OpenedBackup {
  readonly version: Version;
  readonly key: BackupKey;
  /** Set if the account has replaced that key. Whoever stole it can make such a backup, with a genuine record. */
  readonly hasEarlierKey?: true;
  /** Undefined for a backup of an earlier release, or if the record is not genuine. */
  readonly record: BackupRecord | undefined;
  /** The newer versions. Of another device with another key, only its newest. */
  readonly skipped: readonly SkippedVersion[];
  /** Other folders and devices whose backups are here too, each with its newest version. */
  readonly others: readonly { readonly version: Version; readonly record: BackupRecord }[];
}

export interface SkippedVersion {
  readonly name: string;
  readonly why: string;
  /**
   * Whether it may hold newer data of the owner. One that was never finished, or is somebody else's, does
   * not.
   */
  readonly isLoss: boolean;
}

interface Candidate {
  readonly version: Version;
  readonly record: BackupRecord | undefined;
  readonly hasKey: boolean;
}

/**
 * Takes the newest version with a genuine record. (Attack: the storage presents an old backup under a new
 * name.) If none has one, takes the newest with this key.
 * @param versions newest first
 * @returns undefined if none has this key
 */
export async function selectVersion(
  versions: readonly Version[],
  key: BackupKey,
): Promise<OpenedBackup | undefined> {
  const recordKey = recordKeyOf(key);
  const recipients = await recipientsOf(key);
  const all = await inBatches(versions, async (version): Promise<Candidate> => {
    const record = await loadRecord(version, recordKey);
    const { header } = version;
    return {
      version,
      record,
      hasKey: record !== undefined || (header ? recipients.has(header.recipient) : await opens(key, version)),
    };
  });
  const genuine = all.filter(
    (candidate): candidate is Candidate & { record: BackupRecord } => candidate.record !== undefined,
  );
  const chosen = genuine[0] ?? all.find(({ hasKey }) => hasKey);
  if (chosen === undefined) return undefined;
  const newest = new Map<string, (typeof genuine)[number]>();
  for (const candidate of genuine.toReversed())
    newest.set(JSON.stringify([candidate.record.device, candidate.record.folder]), candidate);
  const devices = new Set(all.filter(({ hasKey }) => hasKey).map(({ version }) => version.device));
  const isForeign = ({ version }: Candidate) => version.header !== undefined && !devices.has(version.device);
  const newer = all
    .slice(0, all.indexOf(chosen))
    .filter(
      (candidate) =>
        !isForeign(candidate) ||
        all.find(({ version }) => version.device === candidate.version.device) === candidate,
    );
  const skipped = await inBatches(newer, async (candidate) => ({
    name: candidate.version.name,
    ...(await explain(candidate, isForeign(candidate))),
  }));
  return {
    version: chosen.version,
    record: chosen.record,
    key,
    skipped,
    others: [...newest.values()].filter((candidate) => candidate !== chosen),
  };
}

/**
 * Selects a version of the latest key that has any, whatever the dates say. (Attack: a thief makes the
 * newest backup with a key that was rotated out.)
 * @param keys earlier keys, the newest first
 */
export async function selectEarlierVersion(
  versions: readonly Version[],
  keys: readonly BackupKey[],
): Promise<OpenedBackup | undefined> {
  for await (const key of likelyFirst(versions, keys)) {
    const backup = await selectVersion(versions, key);
    if (backup !== undefined) return { ...backup, hasEarlierKey: true };
  }
  return undefined;
}

/** Puts off the keys that no header names, because trying a key reads all records. */
async function* likelyFirst(
  versions: readonly Version[],
  keys: readonly BackupKey[],
): AsyncGenerator<BackupKey> {
  const unnamed: BackupKey[] = [];
  for (const key of keys) {
    const recipients = await recipientsOf(key);
    if (versions.some(({ header }) => header === undefined || recipients.has(header.recipient))) yield key;
    else unnamed.push(key);
  }
  yield* unnamed;
}

function opens(key: BackupKey, { at }: Version): Promise<boolean> {
  return isEncryptedFor(key, at.read(ARCHIVE_FILE)).catch((error: unknown) => {
    describeFault(error);
    return false;
  });
}

async function explain(
  { version: { name, header, damage, at }, hasKey }: Candidate,
  isForeign: boolean,
): Promise<Omit<SkippedVersion, 'name'>> {
  if (!hasKey) {
    if (header === undefined) return { why: `${damage}, and this key does not open it`, isLoss: true };
    const maker = isForeign ? 'another device' : 'the same device';
    return {
      why: `${maker} made it with another backup key (${shortRecipient(header.recipient)})`,
      isLoss: !isForeign,
    };
  }
  const hasRecord = (await at.stat(RECORD_FILE)) !== undefined;
  const why = hasRecord
    ? 'its record is damaged or forged'
    : 'it has no record: it was not finished, or an earlier release made it';
  return {
    why: `${why}. To try it all the same: --version ${name}`,
    isLoss: hasRecord || damage !== undefined,
  };
}
