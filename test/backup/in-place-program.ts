/**
 * Restores into the current folder, and is killed when it has moved so many entries there.
 *
 *   node in-place-program.ts BACKUP MOVES
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { restore } from '../../src/backup/restore/restore.ts';
import { Secret } from '../../src/protocol/base/secret.ts';

const [from = '', moves] = process.argv.slice(2);
const { renameSync } = fs;
let left = Number(moves);
fs.renameSync = (...paths) => {
  if (left > 0) renameSync(...paths);
  left -= 1;
  if (left <= 0) process.kill(process.pid, 'SIGKILL');
};
syncBuiltinESMExports();
await restore({ from, key: new Secret(new Uint8Array(32)), record: undefined }, '.', () => undefined);
