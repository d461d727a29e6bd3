/**
 * The folder of a ceremony. Files are written completely or not at all, and only their owner can read them.
 */
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '#platform/system';
import { utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';

/** Called in a dry run for every action except PKCS#11 calls. */
export type ActionListener = (action: string) => void;

export class Folder {
  readonly folder: string;
  readonly onAction: ActionListener | undefined;

  /** @param folder an absolute path */
  constructor(folder: string, onAction?: ActionListener) {
    this.folder = folder;
    this.onAction = onAction;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
  }

  path(...parts: readonly string[]): string {
    return join(this.folder, ...parts);
  }

  /** Writes a file atomically, and syncs it to the disk, because a token may depend on it in the next step. */
  write(parts: readonly string[], text: string | Uint8Array): void {
    writeAtomically(this.path(...parts), text);
    this.onAction?.(`write ${parts.join('/')}`);
  }

  remove(...parts: readonly string[]): void {
    rmSync(this.path(...parts), { force: true });
    this.onAction?.(`remove ${parts.join('/')}`);
  }

  read(...parts: readonly string[]): string | undefined {
    const file = this.path(...parts);
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  }

  /** Returns SHA-256 of a file in hex; undefined if it does not exist. */
  digest(...parts: readonly string[]): string | undefined {
    const text = this.read(...parts);
    return text === undefined ? undefined : hash(utf8(text));
  }
}
