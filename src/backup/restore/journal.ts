/**
 * Lets an interrupted restore resume (restore.ts). The journal is next to the folder with the unpacked files,
 * and lists the restored entries. From time to time it gets a checkpoint: all entries before the checkpoint
 * are on disk, and the checkpoint says where to resume in the archive.
 *
 *   journal = line for what is restored, line ...     each in JSON
 *   line    = entry | {"from": offset in the archive's stream, "entries": how many lines count, "refused"}
 *
 * Only somebody who can change the restored files can change the journal. It gets no checkpoints once the
 * disk has refused an entry: such a restore starts over.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { fromBase64url, toBase64url } from '#protocol/base';
import type { Entry } from '../format/tar/entry.ts';
import { requireNoWriteFailure, syncFileSystem } from './sync.ts';

/** The minimum number of archive bytes between two checkpoints. */
const CHECKPOINT_BYTES = 32 << 20;

interface Checkpoint {
  readonly from: number;
  readonly entries: number;
  /** The number of entries whose permissions or times the file system refused. */
  readonly refused: number;
}

const START: Checkpoint = { from: 0, entries: 0, refused: 0 };

export class RestoreJournal {
  /** The entries that an earlier restore has already written. */
  readonly done: readonly Entry[];
  readonly #path: string;
  readonly #checkpointBytes: number;
  #checkpoint: Checkpoint;
  #entries: number;
  #lines: string[];
  #flushing: Promise<void> | undefined;
  /** The kernel reports a failed write only once, so no later sync vouches for the files. */
  #writeFailure: string | undefined;

  /**
   * @param path the journal's file, which is created with the first checkpoint
   * @param restoreId identifies the restore; a journal of another restore is ignored
   */
  constructor(path: string, restoreId: string, checkpointBytes = CHECKPOINT_BYTES) {
    this.#path = path;
    this.#checkpointBytes = checkpointBytes;
    const { lines, checkpoint } = readJournal(path, restoreId);
    this.#checkpoint = checkpoint;
    this.#entries = lines.length;
    this.done = lines.map(parseEntry);
    this.#lines = checkpoint === START ? [restoreId] : [];
    // Drop the lines after the last checkpoint, so that they are never read again.
    if (checkpoint !== START)
      writeFileSync(path, [restoreId, ...lines, JSON.stringify(checkpoint), ''].join('\n'), { mode: 0o600 });
  }

  get checkpoint(): Checkpoint {
    return this.#checkpoint;
  }

  append(entry: Entry): void {
    this.#lines.push(serializeEntry(entry));
    this.#entries += 1;
  }

  /**
   * Adds a checkpoint if the last one is far enough behind. It writes the checkpoint only after the file
   * system has synced.
   * @throws as `requireWritten`
   */
  checkpointAt(from: number, refused: number): void {
    this.requireWritten();
    if (this.#flushing !== undefined || from - this.#checkpoint.from < this.#checkpointBytes) return;
    this.#write();
    const checkpoint = { from, entries: this.#entries, refused };
    this.#flushing = syncFileSystem(this.#path).then(({ isSynced, writeFailure }) => {
      this.#writeFailure = writeFailure;
      if (isSynced) {
        this.#checkpoint = checkpoint;
        this.#lines.push(JSON.stringify(checkpoint));
        this.#write();
      }
      this.#flushing = undefined;
    });
  }

  /** Waits for a checkpoint that is being made. */
  async close(): Promise<void> {
    await this.#flushing;
  }

  /**
   * Checks that no checkpoint has found a write failure.
   * @throws `path` if a checkpoint has found that the disk did not take all that was written
   */
  requireWritten(): void {
    requireNoWriteFailure(this.#writeFailure);
  }

  #write(): void {
    appendFileSync(this.#path, this.#lines.map((line) => `${line}\n`).join(''), { mode: 0o600 });
    this.#lines = [];
  }
}

/** Returns the last checkpoint, and the lines that it covers. */
function readJournal(
  path: string,
  restoreId: string,
): { readonly lines: readonly string[]; readonly checkpoint: Checkpoint } {
  const [first, ...all] = textOf(path).split('\n');
  const lines: string[] = [];
  let checkpoint = START;
  // Skip the last line, which may be incomplete.
  for (const line of first === restoreId ? all.slice(0, -1) : []) {
    if (line.startsWith('{"from"')) checkpoint = JSON.parse(line) as Checkpoint;
    else lines.push(line);
  }
  return { lines: lines.slice(0, checkpoint.entries), checkpoint };
}

/** Whether there is a journal from which the restore `restoreId` can resume. */
export function canResume(path: string, restoreId: string): boolean {
  return readJournal(path, restoreId).checkpoint !== START;
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

const serializeEntry = ({ mtimeNs, attributes, ...entry }: Entry): string =>
  JSON.stringify({
    ...entry,
    mtimeNs: String(mtimeNs),
    ...(attributes && { attributes: [...attributes].map(([name, value]) => [name, toBase64url(value)]) }),
  });

function parseEntry(line: string): Entry {
  const { mtimeNs, attributes, ...entry } = JSON.parse(line);
  const found = attributes as [string, string][] | undefined;
  return {
    ...entry,
    mtimeNs: BigInt(mtimeNs),
    ...(found && { attributes: new Map(found.map(([name, value]) => [name, fromBase64url(value)])) }),
  };
}
