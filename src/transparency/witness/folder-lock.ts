/**
 * Makes sure that only one process uses a data folder, because two processes with one log would sign two
 * trees. It opens a socket in Linux's abstract namespace, named after the folder's inode. The kernel closes
 * it however the process ends. Containers that share a folder but not a network namespace do not see each
 * other's socket.
 */
import { statSync } from 'node:fs';
import { createServer } from 'node:net';
import { fail } from '#protocol/base';

export interface FolderLock {
  release(): Promise<void>;
}

/** @throws `configuration` while another process of this machine uses the folder */
export async function lockDataFolder(folder: string): Promise<FolderLock> {
  const { dev, ino } = statSync(folder);
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject).listen(`\0holdfast-witness-${dev}-${ino}`, resolve);
  }).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EADDRINUSE') throw error;
    return fail('configuration', `dataDir: another process works in ${folder}: stop it first`);
  });
  server.unref();
  return { release: () => new Promise((resolve) => void server.close(() => resolve())) };
}
