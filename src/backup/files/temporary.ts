/**
 * Names for temporary files that are renamed when they are complete (storage/folder.ts, restore/restore.ts). The name
 * says which process writes the file. So the next command can delete the files of a killed process at once,
 * before they fill the disk, and leaves those of a running process.
 *
 *   own name = MACHINE-PID-STARTED-RANDOM
 *   MACHINE  = 8 hex digits of SHA-256 over the boot's id and the process namespace, in which a pid is unique
 *   STARTED  = the process's start time, in ticks since boot, because pids are reused
 *
 * Some processes cannot be checked: those on another machine that uses the same share, in another container,
 * before a reboot, or on systems other than Linux. Their files count as abandoned after a day without
 * changes.
 */
import { readFileSync, readlinkSync } from 'node:fs';
import { chmod, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type Random, systemRandom, toHex } from '#protocol/base';
import { decodeName } from '../format/tar/names.ts';
import { fsPath } from './disk.ts';

const ABANDONED_MS = 24 * 3600_000;
const UNKNOWN_MACHINE = '0'.repeat(8);

export function tempName(random: Random = systemRandom): string {
  return `${machine()}-${process.pid}-${startOf(process.pid) ?? 0}-${toHex(random(8))}`;
}

/** Returns a name for leftovers that no process works on any more, but that the person may still want. */
export const leftoverName = (random: Random = systemRandom): string => `${machine()}-0-0-${toHex(random(8))}`;

export const isLeftover = (name: string): boolean => name.split('-')[1] === '0';

/**
 * Checks whether no process is still writing a temporary file.
 * @param name from `tempName` or `leftoverName`, or any other name
 * @param touchedMs when the file was last changed
 */
export function isAbandoned(name: string, touchedMs: number, nowMs: number): boolean {
  const [writtenOn, pid, started] = name.split('-');
  if (pid === '0') return true;
  if (writtenOn !== UNKNOWN_MACHINE && writtenOn === machine() && pid !== undefined)
    return !isRunning(Number(pid), started);
  return nowMs - touchedMs > ABANDONED_MS;
}

/** Removes a folder, even if it has folders whose permissions forbid it. */
export async function removeTree(path: string): Promise<void> {
  try {
    await rm(fsPath(path), { recursive: true, force: true });
  } catch (error) {
    if (!['EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    await openFolders(path);
    await rm(fsPath(path), { recursive: true, force: true });
  }
}

async function openFolders(path: string): Promise<void> {
  await chmod(fsPath(path), 0o700);
  for (const found of await readdir(fsPath(path), { withFileTypes: true, encoding: 'buffer' })) {
    if (found.isDirectory()) await openFolders(join(path, decodeName(found.name)));
  }
}

let cached: string | undefined;

function machine(): string {
  cached ??= identify();
  return cached;
}

function identify(): string {
  try {
    const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    // Load node:crypto on demand: every command loads this file, and node:crypto is slow to load.
    const { createHash } = process.getBuiltinModule('node:crypto');
    return createHash('sha256')
      .update(`${boot} ${readlinkSync('/proc/self/ns/pid')}`)
      .digest('hex')
      .slice(0, 8);
  } catch {
    return UNKNOWN_MACHINE;
  }
}

function isRunning(pid: number, started: string | undefined): boolean {
  if (!(pid > 0)) return false;
  try {
    process.kill(pid, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
  }
  const now = startOf(pid);
  return now === undefined || now === started;
}

/**
 * Returns "starttime", the 22nd field of /proc/PID/stat (proc(5)). The second field, the program's name in
 * brackets, may contain anything.
 */
function startOf(pid: number): string | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19];
  } catch {
    return undefined;
  }
}
