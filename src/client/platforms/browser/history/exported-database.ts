/**
 * Makes data that the app exports and imports itself, as from IndexedDB, available to `Backups`. A snapshot holds the
 * export, then the data's marks as JSON, and then the length of that JSON in four bytes.
 */
import { concatBytes, fail, fromUtf8, toHex, utf8 } from '#protocol/base';
import { u32 } from '#protocol/fields';
import { newMark } from '../../../backups/local/app-data.ts';
import type { CopiedData, LocalDatabase, MarkedData } from '../../../backups/local/database.ts';
import type { DatabaseFile } from '../../../backups/local/layout.ts';
import { readJsonLines, writeJsonLines } from '../../../backups/local/text-files.ts';
import type { FileInfo } from '../../../history/files/file-system.ts';
import { requireRoomForCopy } from '../../../history/files/room.ts';
import { type BrowserDatabase, HostedDatabase, type HostSetup } from './hosted-database.ts';
import { piecesOf } from './opfs.ts';

/** Options of `exportedDatabase`. */
export interface ExportedDatabaseOptions {
  /** The export's name in the backups, such as `notes.json`. */
  readonly name: string;
  /** Returns one consistent state of all the data. Unchanged data should give the same bytes. */
  export(): Blob | Promise<Blob>;
  /** Replaces all the data with an export. If your app cannot use it, throw: the restore is then undone. */
  import(data: Blob): unknown;
  /** Tells whether the person has no data yet. A restore then proposes another device's backup before this one's. */
  isEmpty?(): boolean | Promise<boolean>;
}

const LENGTH_BYTES = 4;
const INTACT = { damage: 0, findings: [] };

const bytesOf = async (blob: Blob): Promise<Uint8Array> => new Uint8Array(await blob.arrayBuffer());

function withMarks(data: Blob, marks: readonly string[]): Blob {
  const json = utf8(JSON.stringify(marks));
  return new Blob([data, concatBytes(json, u32.write(json.length)) as BufferSource]);
}

/** Reverses `withMarks`. @throws for any other content */
async function splitMarks(content: Blob): Promise<{ readonly data: Blob; readonly marks: string[] }> {
  const length = new DataView(await content.slice(-LENGTH_BYTES).arrayBuffer()).getUint32(0);
  const end = content.size - LENGTH_BYTES - length;
  const marks = JSON.parse(fromUtf8(await bytesOf(content.slice(end, -LENGTH_BYTES))));
  return { data: content.slice(0, end), marks: marks.map(String) };
}

async function digestOf(data: Blob): Promise<string> {
  const sha256 = async (bytes: Uint8Array): Promise<Uint8Array> =>
    new Uint8Array(await crypto.subtle.digest('SHA-256', bytes as BufferSource));
  const digests: Uint8Array[] = [];
  for await (const piece of piecesOf(data)) digests.push(await sha256(piece));
  return toHex(await sha256(concatBytes(...digests)));
}

async function askApp<T>(name: string, ask: () => T): Promise<Awaited<T>> {
  try {
    return await ask();
  } catch (error) {
    return fail('store-unavailable', `the app's "${name}" has failed: ${String(error)}`, {}, error);
  }
}

class HostedExport extends HostedDatabase {
  readonly #options: ExportedDatabaseOptions;
  /** The size of the last export. Until there is one, the data counts as present, so that a restore asks first. */
  #bytes = 1;
  protected isConnected = false;
  /** IndexedDB keeps the old data until the import has committed. */
  protected readonly bytesFreedByOverwrite = 0;

  constructor(setup: HostSetup, options: ExportedDatabaseOptions) {
    super(setup);
    this.#options = options;
  }

  localDatabase(file: DatabaseFile): LocalDatabase {
    return {
      file,
      mark: async () => (await this.#markAndExport()).marked,
      markAndCopy: () => this.#markAndCopy(file),
      stamp: async () => (this.hasIncoming ? (this.describe()?.stamp ?? '') : digestOf(await this.#export())),
      requireReadable: () => askApp('import', () => this.open()),
      // The data has no place for its owner's name, no free pages, and no other files.
      claim: async () => true,
      vacuum: async () => 1,
      openedPaths: async () => [],
      whenChecked: async () => undefined,
    };
  }

  withConnection(): Promise<void> {
    return fail('configuration', `${this.path} takes no SQL`);
  }

  protected async connect(): Promise<void> {
    this.isConnected = true;
  }

  protected disconnect(): void {
    this.isConnected = false;
  }

  protected describeContent(): FileInfo {
    return { kind: 'file', bytes: this.#bytes, changedMs: 0, stamp: this.path };
  }

  protected stampOf(content: Blob): Promise<string> {
    return splitMarks(content).then(
      ({ data }) => digestOf(data),
      () => '',
    );
  }

  protected async stampIfWritable(): Promise<string> {
    return digestOf(await this.#export());
  }

  protected async *readContent(): AsyncGenerator<Uint8Array> {
    yield* piecesOf(withMarks(await this.#export(), await this.#readMarks()));
  }

  protected async overwrite(content: Blob): Promise<void> {
    // The app has no function that deletes its data. So that stays, and begins a line of its own.
    if (content.size === 0) return this.#writeMarks([]);
    const { data, marks } = await splitMarks(content);
    await this.#options.import(data);
    await this.#writeMarks(marks);
  }

  async #export(): Promise<Blob> {
    const data = await askApp('export', () => this.#options.export());
    if (!(data instanceof Blob)) fail('configuration', '"export" must return a Blob');
    this.#bytes = Math.max(1, data.size);
    return data;
  }

  async #readMarks(): Promise<string[]> {
    return (await readJsonLines(this.files, `${this.stem}.marks`)).map(String);
  }

  #writeMarks(marks: readonly string[]): Promise<void> {
    return writeJsonLines(this.files, `${this.stem}.marks`, marks);
  }

  async #markAndExport(): Promise<{ readonly marked: MarkedData; readonly data: Blob }> {
    await askApp('import', () => this.open());
    const marks = [...(await this.#readMarks()), newMark()];
    await this.#writeMarks(marks);
    const data = await this.#export();
    const hasRows = !(await askApp('isEmpty', () => this.#options.isEmpty?.()));
    return {
      data,
      marked: { ...INTACT, marks, usedBytes: data.size, hasRows, isExport: true, hasCipher: false },
    };
  }

  async #markAndCopy(file: DatabaseFile): Promise<CopiedData> {
    const { marked, data } = await this.#markAndExport();
    await this.files.removeLarge(file.copy);
    requireRoomForCopy(this.files, file.temporary, data.size);
    await this.files.write(file.copy, 0, piecesOf(withMarks(data, marked.marks)));
    const stamp = await digestOf(data);
    return { ...marked, integrity: Promise.resolve(INTACT), stampBeforeMark: stamp, stamp };
  }
}

/**
 * Makes the option `database` of `openBackups` for data that is not in SQLite, as in IndexedDB.
 * @param options a name, and the functions that export and import all the data
 * @returns the value for the option `database`
 * @throws `configuration` if an option is missing
 * @example
 * let notes = '[]';
 * const exported = exportedDatabase({
 *   name: 'notes.json',
 *   export: () => new Blob([notes]),
 *   import: async (data) => (notes = await data.text()),
 * });
 */
export function exportedDatabase(options: ExportedDatabaseOptions): BrowserDatabase {
  const hasFunctions = typeof options?.export === 'function' && typeof options.import === 'function';
  if (!hasFunctions || typeof options.name !== 'string')
    fail('configuration', 'pass "name", and the functions "export" and "import"');
  return { path: options.name, host: (setup) => new HostedExport(setup, options) };
}
