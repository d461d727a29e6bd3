/** Begins to bring back the files that have vanished from the device. */
import type { VanishedFile } from '../../history/lineage/vanished.ts';
import type { BackupsContext } from '../context.ts';
import { stampOfFile } from '../local/app-data.ts';
import { findSource } from '../remote/sources.ts';
import { describeFiles } from '../state/messages.ts';
import { type Permission, requireConsent } from '../state/problems.ts';
import { type AwaitedFile, withAwaited } from '../state/record.ts';
import { asideOf } from './replace.ts';

/** Of several contents of one name it takes the longest, because the others may be what was left of it. */
function longestOfEach(files: readonly VanishedFile[], names: ReadonlySet<string>): VanishedFile[] {
  const longest = new Map<string, VanishedFile>();
  for (const file of files)
    if (names.has(file.name) && file.bytes >= (longest.get(file.name)?.bytes ?? 0))
      longest.set(file.name, file);
  return [...longest.values()];
}

/** Marks the files as awaited. It asks first if that replaces what the device has under their names. */
export async function awaitVanishedFiles(
  context: BackupsContext,
  names: readonly string[],
  { accept, requirePerson }: Permission,
): Promise<void> {
  const taken = names.filter((name) => stampOfFile(context, name) !== undefined);
  const message = `${describeFiles(taken)} on this device will be replaced with what had vanished. What is replaced stays in your backups for 30 days, and is then lost.`;
  if (taken.length > 0) requireConsent('device-data', message, accept);
  requirePerson();

  const bySnapshot = new Map<string, AwaitedFile[]>();
  for (const { name, bytes, item, snapshot } of longestOfEach(context.record.vanished, new Set(names))) {
    if (!bySnapshot.has(snapshot)) bySnapshot.set(snapshot, []);
    bySnapshot.get(snapshot)?.push({ name, bytes, item, overwrites: stampOfFile(context, name) });
  }
  const aside = taken.length > 0 ? [asideOf(context)] : [];
  const groups = [...bySnapshot].map(([snapshot, files]) => ({ snapshot, files, asideId: aside[0]?.id }));
  const source = await findSource(context, groups[0]?.snapshot ?? '');
  await context.update((record) => ({
    ...withAwaited(record, groups),
    aside: [...record.aside, ...aside],
    source: source?.info,
  }));
}
