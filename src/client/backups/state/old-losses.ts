/** Migrates the losses in a record of release 0.8 or 0.9, which listed vanished files beside the loss of a database. Pure. */
import type { SizedItem } from '../../history/format/record.ts';
import type { ReportedLoss } from '../../history/writer/policy.ts';
import { type BackupRecord, withReleased } from './record.ts';

interface OldLoss extends ReportedLoss {
  readonly files: readonly SizedItem[];
  readonly needsRollback: boolean;
}

const isOld = (loss: ReportedLoss): loss is OldLoss => 'files' in loss;

/** The next backup carries the files, and so releases the snapshots that were protected only for them. */
export function withVanishedFilesApart(record: BackupRecord): BackupRecord {
  const old = record.losses.filter(isOld);
  if (old.length === 0) return record;
  const losses = old
    .filter(({ needsRollback }) => needsRollback)
    .map(({ snapshot, timeMs, held, isCorruption }) => ({ snapshot, timeMs, held, isCorruption }));
  const vanished = old.flatMap(({ snapshot, files }) =>
    files.map(({ name, bytes }) => ({ name, bytes, snapshot, item: name })),
  );
  const migrated = { ...record, losses, vanished };
  return {
    ...migrated,
    ...withReleased(
      migrated,
      old.flatMap(({ held }) => held),
    ),
  };
}
