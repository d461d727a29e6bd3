/** Recognises a place where an app keeps its history (docs/spec/history.md). */
import { openTarget } from './open-target.ts';
import { parseVersionName } from './version-name.ts';

/** A place that also has backups of the CLI counts as the CLI's. */
export async function holdsHistory(from: string): Promise<boolean> {
  const folders = await openTarget(from).listFolders();
  const hasVersions = folders.some((name) => parseVersionName(name) !== undefined);
  return folders.includes('snapshots') && folders.includes('manifests') && !hasVersions;
}
