/**
 * Manages the folder of all evidence publications. Writes a publication to a temporary folder, renames that into
 * place, and then adds it to the index. Never changes a publication afterwards. Checks all older publications
 * before it adds another one, so that a change to one of them is not covered up.
 */

import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fail } from '#protocol/base';
import { type FleetEntry, parseEntry } from '#protocol/fleet';
import { hash } from '#protocol/statements';
import {
  BUNDLE_FILE,
  type Composed,
  changesBetween,
  INDEX_FILE,
  indexFiles,
  LIST_FILE,
  type Listed,
  parseIndex,
  parseList,
  tokenNoticeOf,
} from '#transparency/evidence';
import { readStylesheet } from './stylesheet.ts';

/** Prefix of the temporary folders. */
const STAGING_PREFIX = '.making-';
/** The modes are world-readable, because web servers read the files as another user. */
const MODES = { folder: 0o755, file: 0o644 } as const;

export class EvidenceArchive {
  readonly folder: string;
  readonly #listed: Listed[];

  /**
   * @param folder is made if missing
   * @throws `malformed` if the index is invalid; `alarm` naming a file that was changed
   */
  constructor(folder: string) {
    this.folder = folder;
    mkdirSync(folder, { recursive: true, mode: MODES.folder });
    for (const name of readdirSync(folder))
      if (name.startsWith(STAGING_PREFIX)) rmSync(join(folder, name), { recursive: true });
    const index = join(folder, INDEX_FILE);
    this.#listed = existsSync(index) ? [...parseIndex(readFileSync(index, 'utf8')).publications] : [];
    for (const publication of this.#listed) this.#requireUnchanged(publication);
  }

  get newest(): Listed | undefined {
    return this.#listed.at(-1);
  }

  listed(name: string): Listed | undefined {
    return this.#listed.find((publication) => publication.folder === name);
  }

  read(publication: Listed, path: string): string {
    return readFileSync(join(this.folder, publication.folder, path), 'utf8');
  }

  /** Returns the bundle of a publication, to tell whether a new one is identical. */
  bundleOf(publication: Listed): string {
    return this.read(publication, BUNDLE_FILE).trimEnd();
  }

  /** Writes a publication and adds it to the index. */
  add({ files, listed }: Composed): void {
    const target = join(this.folder, listed.folder);
    const staging = mkdtempSync(join(this.folder, STAGING_PREFIX));
    for (const [path, bytes] of files) {
      mkdirSync(dirname(join(staging, path)), { recursive: true, mode: MODES.folder });
      writeFileSync(join(staging, path), bytes, { mode: MODES.file, flush: true });
    }
    // Make all files readable for the web server. A temporary folder is private, and a timer's umask makes
    // its content private too.
    for (const path of ['.', ...readdirSync(staging, { recursive: true, encoding: 'utf8' })])
      chmodSync(join(staging, path), files.has(path) ? MODES.file : MODES.folder);
    // Remove a leftover folder. An interruption between the renaming and the index update leaves a complete
    // folder that the index does not list.
    if (existsSync(target)) rmSync(target, { recursive: true });
    renameSync(staging, target);
    this.#listed.push(listed);
    for (const [name, text] of indexFiles(this.#withChanges(), readStylesheet())) this.#write(name, text);
  }

  #withChanges() {
    const entries = this.#listed.map((publication) => parseEntry(this.read(publication, 'entry.json')));
    return this.#listed.map((publication, i) => ({
      ...publication,
      changes: changesBetween(entries[i - 1], entries[i] as FleetEntry),
      notice: tokenNoticeOf(entries[i] as FleetEntry),
    }));
  }

  #write(name: string, text: string): void {
    const file = join(this.folder, name);
    writeFileSync(`${file}.new`, text, { mode: MODES.file, flush: true });
    chmodSync(`${file}.new`, MODES.file);
    renameSync(`${file}.new`, file);
  }

  #requireUnchanged({ folder, list }: Listed): void {
    const target = join(this.folder, folder);
    const listBytes = readIfFile(join(target, LIST_FILE));
    if (listBytes === undefined || hash(listBytes) !== list) failChanged(`${folder}/${LIST_FILE}`);
    for (const [path, digest] of parseList(Buffer.from(listBytes).toString('utf8'))) {
      const bytes = readIfFile(join(target, path));
      if (bytes === undefined || hash(bytes) !== digest) failChanged(`${folder}/${path}`);
    }
  }
}

function readIfFile(file: string): Uint8Array | undefined {
  return statSync(file, { throwIfNoEntry: false })?.isFile() ? new Uint8Array(readFileSync(file)) : undefined;
}

function failChanged(file: string): never {
  return fail('alarm', 'a published file was changed or removed since. Nothing new was published', { file });
}
