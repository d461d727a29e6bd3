/** Keeps a host's copy of a SoftHSM readable for its node. */
import { existsSync, lchownSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Gives the files that a ceremony has made as root to the owner of the tokens. A node in a container cannot do that.
 * @param folder has the node's softhsm2.conf
 */
export function restoreTokenOwner(folder: string): void {
  const tokens = join(folder, 'tokens');
  if (process.getuid?.() !== 0 || !existsSync(tokens)) return;
  const { uid, gid } = lstatSync(tokens);
  for (const { parentPath, name } of readdirSync(tokens, { recursive: true, withFileTypes: true })) {
    const path = join(parentPath, name);
    if (lstatSync(path).uid !== uid) lchownSync(path, uid, gid);
  }
}
