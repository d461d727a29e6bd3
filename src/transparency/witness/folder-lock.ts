/** Makes sure that only one process uses a data folder, because two processes with one log would sign two trees. */
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { type Lock, tryLock } from '#platform/lock';
import { fail } from '#protocol/base';

/** @throws `configuration` while another process uses the folder */
export async function lockDataFolder(folder: string): Promise<Lock> {
  const refuse = (): never =>
    fail('configuration', `dataDir: another process works in ${folder}: stop it first`);
  const lock = tryLock(join(folder, 'witness.lock')) ?? refuse();
  // Also bind an abstract socket. Releases up to 0.5 use only that as their lock, and one may still run
  // during an upgrade.
  const { dev, ino } = statSync(folder);
  const server = createServer((socket) => socket.destroy()).unref();
  const release = (): void => {
    server.close();
    lock.release();
  };
  await once(server.listen(`\0holdfast-witness-${dev}-${ino}`), 'listening').catch((error) => {
    release();
    return error.code === 'EADDRINUSE' ? refuse() : Promise.reject(error);
  });
  return { release };
}
