/**
 * Syncs the files of SoftHSM's tokens, which SoftHSM does not do. The node calls it before it tells others that it
 * started. Otherwise a power cut could erase the record of a start that others remember (docs/design.md, "Rollback", *A
 * lost start*). Later votes are not synced one by one, because others remember them, and rule 1 detects their loss.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sync } from '../host/files/files.ts';

/**
 * @param env names SoftHSM's configuration in SOFTHSM2_CONF
 * @returns the number of synced files and folders; 0 if there is no such folder, because other modules store their
 *   tokens themselves
 * @throws errors of the file system
 */
export function syncTokens(env: NodeJS.ProcessEnv): number {
  const conf = env['SOFTHSM2_CONF'];
  const folder = conf && /^\s*directories\.tokendir\s*=\s*(.*?)\s*$/m.exec(readFileSync(conf, 'utf8'))?.[1];
  if (!folder) return 0;
  const paths = [folder, ...readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name))];
  for (const path of paths) sync(path);
  return paths.length;
}
