/**
 * Records which entry comes next in a log. The record is on disk before any tile is written or any key signs. After
 * a crash the log continues from it, and an entry that was not recorded has left no trace. So no index ever has two
 * entries, and no size two trees.
 *   log/decided.json   {"size", "root", "entry"?}: the tree with its last entry; the empty tree has no entry
 */

import { alarm, fromBase64, toBase64 } from '#protocol/base';
import * as v from '#protocol/schema';
import type { TreeHead } from '#protocol/tlog';
import type { Files } from '../files.ts';

const FILE = 'log/decided.json';
const head = v.strictObject({ size: v.int(0), root: v.string(), entry: v.optional(v.string()) });

export interface LogHead extends TreeHead {
  /** The last leaf, which is a signed note. */
  readonly entry?: string;
}

export async function writeHead(files: Files, { size, root, entry }: LogHead): Promise<void> {
  const json: v.Input<typeof head> = {
    size,
    root: toBase64(root),
    ...(entry !== undefined && { entry }),
  };
  await files.write(FILE, `${JSON.stringify(json)}\n`);
}

/** @returns undefined if no log was begun @throws `alarm` if the record is damaged */
export async function readHead(files: Files): Promise<LogHead | undefined> {
  const bytes = await files.read(FILE);
  if (bytes === undefined) return undefined;
  try {
    const { size, root, entry } = v.parse(head, JSON.parse(bytes.toString('utf8')));
    return { size, root: fromBase64(root), ...(entry !== undefined && { entry }) };
  } catch {
    return alarm(`${FILE} is damaged`);
  }
}
