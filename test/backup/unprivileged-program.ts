/**
 * Gives up the rights of root, restores, and prints what is not as it was.
 *
 *   node unprivileged-program.ts BACKUP TARGET UID
 */
import { restore } from '../../src/backup/restore/restore.ts';
import { Secret } from '../../src/protocol/base/secret.ts';

const [from = '', target = '', uid] = process.argv.slice(2);
process.setgroups?.([]);
process.setgid?.(Number(uid));
process.setuid?.(Number(uid));
const notRestored = await restore({ from, key: new Secret(new Uint8Array(32)) }, target, () => undefined);
process.stdout.write(JSON.stringify(notRestored));
