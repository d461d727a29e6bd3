/** Keeps a host's copy of a SoftHSM readable for its node. */
import { existsSync, lchownSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Gives the files that a ceremony has made as root to the owner of their token's folder. A node in a container cannot
 * do that. The folder above may belong to root, so its owner says nothing.
 * @param folder has the node's softhsm2.conf
 */
export function restoreTokenOwner(folder: string): void {
  const tokens = join(folder, 'tokens');
  if (process.getuid?.() !== 0 || !existsSync(tokens)) return;
  for (const name of readdirSync(tokens)) {
    const token = join(tokens, name);
    const owner = lstatSync(token);
    if (!owner.isDirectory()) continue;
    for (const file of readdirSync(token).map((entry) => join(token, entry)))
      if (lstatSync(file).uid === 0) lchownSync(file, owner.uid, owner.gid);
  }
}
