import { once } from 'node:events';
import { chmodSync, lstatSync, rmSync } from 'node:fs';
import { connect, type Server } from 'node:net';
import { fail } from '#protocol/base';

/**
 * Listens at a Unix socket, replacing a stale one that a killed program left.
 * @throws `configuration` with the message `inUse` if another program listens there
 */
export async function listenAtPath(server: Server, path: string, mode: number, inUse: string): Promise<void> {
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found !== undefined) {
    if (!found.isSocket()) fail('configuration', `${path} exists, and is not a socket`);
    const probe = connect(path);
    const answers = await once(probe, 'connect').catch(() => false);
    probe.destroy();
    if (answers) fail('configuration', `${inUse} at ${path}`);
    rmSync(path);
  }
  // Set the umask, so that nobody else can connect in the moment before chmod.
  const umask = process.umask(0o777 & ~mode);
  server.listen(path);
  process.umask(umask);
  await once(server, 'listening');
  chmodSync(path, mode);
}
