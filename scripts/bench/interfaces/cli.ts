/** Times the commands of a built CLI, each from its start to its exit. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { builtProgram } from '../built.ts';
import { type Job, type Times, timed } from './job.ts';

const run = promisify(execFile);

export async function inCli({ backend, user, data, folder }: Job): Promise<Times> {
  const main = await builtProgram(join(import.meta.dirname, '../../..'));
  writeFileSync(join(folder, 'old'), '830947\n');
  writeFileSync(join(folder, 'new'), '275108\n');
  const shell = ['-c', '"$@" --home home 3<old 4<new', 'sh', process.execPath, main];
  const holdfast = (...words: string[]) => timed(() => run('sh', [...shell, ...words], { cwd: folder }));
  const passcode = ['--passcode-fd', '3'];
  await holdfast('setup', '--profile', join(backend.fleet.folder, 'profile.json'), '--user', user);
  return {
    store: await holdfast('passcode', 'set', ...passcode),
    backup: await holdfast('backup', data, '--to', 'archives'),
    status: await holdfast('status'),
    recover: await holdfast('passcode', 'check', ...passcode),
    restore: await holdfast('restore', 'archives', '--to', 'restored', ...passcode),
    rotate: await holdfast('rotate', '--yes', '--new-passcode-fd', '4', ...passcode),
  };
}
