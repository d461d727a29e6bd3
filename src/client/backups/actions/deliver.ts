/** Fetches the files that a restore has yet to bring. */
import { restoreFiles } from '../../history/files/restore-files.ts';
import type { Snapshot } from '../../history/snapshot.ts';
import type { Call } from '../call.ts';
import { withDeliveryJournal } from '../local/delivered.ts';
import { removePartialFiles } from '../local/settle.ts';
import { snapshotsFor } from '../remote/sources.ts';
import type { Awaited, AwaitedFile } from '../state/record.ts';

const isOpen =
  (id: string) =>
  (group: Awaited): boolean =>
    group.snapshot === id && !group.hasEnded;

const awaitedFrom = ({ record }: Call, id: string): AwaitedFile[] =>
  record.awaited.filter(isOpen(id)).flatMap(({ files }) => files);

/** Lists the files of a snapshot that belong into the folder. */
export function plainFilesOf({ layout }: Call, { items }: Snapshot): AwaitedFile[] {
  return items
    .filter(({ name }) => name !== layout.main.name && layout.isPlainFile(layout.pathOf(name)))
    .map(({ name, bytes }) => ({ name, bytes }));
}

async function deliverFrom(call: Call, snapshot: Snapshot, awaited: readonly AwaitedFile[]): Promise<void> {
  const byName = new Map(awaited.map((file) => [file.name, file]));
  await withDeliveryJournal(call, (onPlaced) =>
    restoreFiles(call.files, snapshot, call.layout.folder, {
      ...call.control,
      // Compare the size too, because another snapshot may have another file under this name.
      only: ({ name, bytes }) => byName.get(name)?.bytes === bytes,
      placement: {
        isWanted: (name) => !call.isDeleted(name),
        mayOverwrite: (name, { bytes, stamp }) => bytes === 0 || stamp === byName.get(name)?.overwrites,
        onPlaced,
      },
    }),
  );
}

/**
 * Fetches the awaited files, until each has arrived or has proved to be damaged. An outage or a full disk
 * leaves the rest awaited.
 */
export async function deliverAwaited(call: Call): Promise<void> {
  const ids = new Set(
    call.record.awaited.filter(({ hasEnded }) => !hasEnded).map(({ snapshot }) => snapshot),
  );
  for (const id of ids) {
    for await (const snapshot of snapshotsFor(call, id)) {
      await deliverFrom(call, snapshot, awaitedFrom(call, id));
      if (awaitedFrom(call, id).length === 0) break;
    }
    await call.update(({ awaited }) => ({
      awaited: awaited.map((group) => (isOpen(id)(group) ? { ...group, hasEnded: true } : group)),
    }));
    removePartialFiles(call);
  }
}
