/**
 * Saves the state of the log that an audit saw, so that the next audit detects a log that was rolled back or
 * rewritten.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { fail, HoldfastError } from '#protocol/base';
import { formatSeen, parseSeen, type Seen } from '#protocol/trust';

/**
 * @returns undefined if the file does not exist yet
 * @throws `configuration` if the file holds something else
 */
export async function readSeen(file: string | undefined): Promise<Seen | undefined> {
  if (file === undefined) return undefined;
  try {
    return parseSeen((await readFile(file, 'utf8')).trimEnd());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    if (error instanceof HoldfastError) fail('configuration', `--seen: ${file}: ${error.message}`);
    throw error;
  }
}

export async function writeSeen(file: string | undefined, seen: Seen | undefined): Promise<void> {
  if (file === undefined || seen === undefined) return;
  await writeFile(`${file}.new`, `${formatSeen(seen)}\n`);
  await rename(`${file}.new`, file);
}
