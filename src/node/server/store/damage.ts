/**
 * What happens to a damaged SQLite file. SQLite finds damage when it opens the file or reaches a damaged
 * page. The node then ends, and does not start again from this file: a file named `damaged` says why. With
 * `--heal` it sets the file aside, and reads the records of the other nodes.
 *
 * SQLite silently drops the damaged end of its log. The store is then as it was a little earlier, and the
 * node learns the rest from its peers. All counters are in the token.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HoldfastError } from '#protocol/base';

/** Result codes of SQLite (sqlite.org/rescode.html). The higher bits hold the extended code. */
const CORRUPT = 11;
const NOT_A_DATABASE = 26;

export function isDamage(error: unknown): boolean {
  const code = error instanceof Error && 'errcode' in error ? Number(error.errcode) & 0xff : 0;
  return code === CORRUPT || code === NOT_A_DATABASE;
}

const fileIn = (folder: string): string => join(folder, 'damaged');

export function damaged(folder: string, why: string): HoldfastError {
  return new HoldfastError('store-damaged', `the store in ${folder} is damaged: ${why}`);
}

/** Makes the next start refuse the store. @returns the error to end with */
export function markDamaged(folder: string, why: string): HoldfastError {
  writeFileSync(fileIn(folder), why, { flush: true });
  return damaged(folder, why);
}

/** @throws `store-damaged` if the node found damage before */
export function requireUndamaged(folder: string): void {
  if (existsSync(fileIn(folder))) throw damaged(folder, readFileSync(fileIn(folder), 'utf8'));
}

/** Moves the store's files into a folder beside them, for later investigation. */
export function setAside(folder: string): void {
  const aside = join(folder, `damaged-${Date.now()}`);
  mkdirSync(aside, { mode: 0o700 });
  for (const name of readdirSync(folder)) {
    if (name.startsWith('holdfast.db') || name === 'damaged')
      renameSync(join(folder, name), join(aside, name));
  }
}
