/** Writes files atomically: after a crash or a power cut, a file has its old content or its new content. */

import { mkdir, open, readdir, readFile, rename } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import { withFileLock } from './lock.ts';
import { whenUnlocked } from './short-locks.ts';

/**
 * Returns the system's folder for a user's application state. It touches no file.
 * @returns `XDG_STATE_HOME` or its default, `Application Support` on macOS, `LOCALAPPDATA` on Windows
 * @throws if the user has no home folder
 * @example
 * const storage = fileStorage(`${stateFolder()}/my-app`);
 */
export function stateFolder(): string {
  switch (process.platform) {
    case 'darwin':
      return join(homedir(), 'Library', 'Application Support');
    case 'win32':
      return process.env['LOCALAPPDATA'] || join(homedir(), 'AppData', 'Local');
    default:
      return process.env['XDG_STATE_HOME'] || join(homedir(), '.local', 'state');
  }
}

export const defaultFolder = (): string => join(stateFolder(), 'holdfast-client');

/** A `catch` handler that turns "no such file" into undefined. */
export function unlessAbsent(error: { readonly code?: string }): undefined {
  if (error.code !== 'ENOENT') throw error;
}

/**
 * Replaces a file through a temporary one. Only the user can read the file and the folders that are created
 * for it.
 */
export async function replaceFile(
  path: string,
  content: string | Uint8Array,
  temporary = `${path}.new`,
): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const file = await open(temporary, 'w', 0o600);
  try {
    const bytes = typeof content === 'string' ? Buffer.from(content) : content;
    // Write directly, because `writeFile` would wait for the event loop after every 512 KiB.
    for (let at = 0; at < bytes.length;) at += (await file.write(bytes, at)).bytesWritten;
    await file.sync();
  } catch (error) {
    // Add the path, because the system's error does not say which disk is full.
    throw Object.assign(error as NodeJS.ErrnoException, { path });
  } finally {
    await file.close();
  }
  await whenUnlocked(() => rename(temporary, path));
  await syncFolder(dirname(path));
}

/** Syncs a folder, to make new file names durable. Ignores errors: Windows and some file systems cannot do it. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path).catch(() => undefined);
  await folder?.sync().catch(() => undefined);
  await folder?.close();
}

/** The running writes, by file. A server connects for many people at once, and they share some files. */
const writes = new Map<string, Promise<void>>();

/** Files whose lock could not be taken for a running call, each with the function that refuses a write. */
const unlocked = new Map<string, () => never>();

/** Runs the work under the file's lock. If the lock is unavailable, the work may only read the file. */
function withLockOf<T>(file: string, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const onlyReading = async (refuse: () => never): Promise<T> => {
    unlocked.set(file, refuse);
    try {
      return await work();
    } finally {
      unlocked.delete(file);
    }
  };
  return withFileLock(`${file}.lock`, work, signal, onlyReading);
}

/**
 * Keeps strings as files that survive a power cut.
 * @param directory a folder that only the user can read; created if it is missing
 * @returns a storage for `connect`
 * @throws nothing: it touches no file before it is used
 * @example
 * const vault = await connect({ profile, login: () => login(), storage: fileStorage('state') });
 */
export function fileStorage(directory: string): TextStorage {
  return {
    getItem: (name) => readFile(join(directory, name), 'utf8').catch(unlessAbsent),
    setItem: async (name, text) => {
      const file = join(directory, name);
      unlocked.get(file)?.();
      const write = () => replaceFile(file, text);
      const written = (writes.get(file) ?? Promise.resolve()).then(write, write);
      writes.set(file, written);
      return written.finally(() => writes.get(file) === written && writes.delete(file));
    },
    names: async () => (await readdir(directory).catch(unlessAbsent)) ?? [],
    withLock: (name, work, signal) => withLockOf(join(directory, name), work, signal),
  };
}
