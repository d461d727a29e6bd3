/**
 * Syncs the files of SoftHSM's tokens, which SoftHSM does not do. The node calls it before it tells others
 * that it started. Otherwise a power cut could erase the record of a start that others remember
 * (docs/spec/protocol.md, "Rollback", *A lost start*). Later votes are not synced one by one, because others
 * remember them, and rule 1 detects their loss.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { tokensFolder } from '#hsm/config';
import { sync } from '#platform/system';

/**
 * @param env names SoftHSM's configuration in SOFTHSM2_CONF
 * @returns the number of synced files and folders; 0 if there is no such folder, because other modules store
 *   their tokens themselves
 * @throws errors of the file system, after it has synced all that it can
 */
export function syncTokens(env: NodeJS.ProcessEnv): number {
  const folder = tokensFolder(env);
  if (folder === undefined) return 0;
  const paths = [
    folder,
    ...readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)),
  ];
  const failures = paths.flatMap((path) => failureToSync(path) ?? []);
  // Ignore missing files: SoftHSM may remove those of destroyed objects during the sync.
  const failure = failures.find(({ code }) => code !== 'ENOENT');
  if (failure !== undefined) throw failure;
  return paths.length - failures.length;
}

function failureToSync(path: string): NodeJS.ErrnoException | undefined {
  try {
    sync(path);
    return undefined;
  } catch (error) {
    return error as NodeJS.ErrnoException;
  }
}
