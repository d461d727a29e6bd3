/**
 * Extended attributes, access control lists and capabilities of files. Node has no API for them, so this runs
 * the programs of Linux's `attr` package, if they are installed, on many files at a time.
 *
 * The archive has all of them but the host's labels, also for `tar --xattrs` and bsdtar. A restore sets the
 * privileged ones only with owners and set-id bits, and otherwise names them (restore/attributes.ts).
 */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { text } from 'node:stream/consumers';
import type { Attributes } from '../format/tar/entry.ts';
import { decodeName, encodeName } from '../format/tar/names.ts';
import type { ListedEntry } from './walk.ts';

/**
 * Labels that a kernel's security module gives to every file, by the policy and keys of its own host. A backup
 * names them instead of storing them: a restored file gets new ones, and a foreign one can make it unreadable.
 */
const HOST_LABELS = ['security.selinux', 'security.SMACK64', 'security.ima', 'security.evm'] as const;

/** `attributes` are all of a file's, because getfattr is missing. */
export type OmittedAttributes =
  'attributes' | 'unreadableAttributes' | `${(typeof HOST_LABELS)[number]} attributes`;

const ACL = 'system.posix_acl_';
/** Whether only root may set it. A capability lets a program do what only root may, as set-id bits do. */
export const isPrivileged = (name: string): boolean => /^(trusted|security)\./.test(name);
const OUTPUT_BYTES_MAX = 1 << 28;

export interface EntryWithAttributes extends ListedEntry {
  readonly attributes?: Attributes | undefined;
}

/** Starting the program takes as long as storing a hundred small files. */
const BATCH_SIZE = 1000;

/**
 * Adds the attributes to what a walk finds. The program reads one batch while the caller works on the one before.
 * @param onOmitted called for each file, with each kind of attributes that it loses
 */
export async function* withAttributes(
  all: AsyncIterable<ListedEntry>,
  onOmitted: (kind: OmittedAttributes) => void,
): AsyncGenerator<EntryWithAttributes> {
  const entries = all[Symbol.asyncIterator]();
  for (let batch = await startBatch(entries); batch !== undefined;) {
    const next = await startBatch(entries);
    const listing = await batch.listing;
    for (const one of batch.entries) {
      if (listing === undefined) onOmitted('attributes');
      else if (listing.isIncomplete(one.absolute)) onOmitted('unreadableAttributes');
      const attributes = listing?.byPath.get(one.absolute);
      for (const label of HOST_LABELS) if (attributes?.delete(label)) onOmitted(`${label} attributes`);
      yield attributes === undefined ? one : { ...one, attributes };
    }
    batch = next;
  }
}

interface Batch {
  readonly entries: readonly ListedEntry[];
  readonly listing: Promise<Listing | undefined>;
}

/** Takes the next entries, and begins to read their attributes. @returns undefined if there are no more */
async function startBatch(all: AsyncIterator<ListedEntry>): Promise<Batch | undefined> {
  const entries: ListedEntry[] = [];
  while (entries.length < BATCH_SIZE) {
    const { done, value } = await all.next();
    if (done) break;
    entries.push(value);
  }
  if (entries.length === 0) return undefined;
  return { entries, listing: readAttributes(entries.map(({ absolute }) => absolute)) };
}

/** The error and exit codes of `xargs` for a program that is missing or does not start. */
const MISSING: readonly unknown[] = ['ENOENT', 126, 127];

/** The exit code of `xargs` if getfattr failed for some files, and still reported the others. */
const SOME_FAILED = 123;
/** Errors by which nothing is lost: the file or attribute is gone, or the file system has no attributes. */
const NOTHING_TO_READ =
  /: (No such file or directory|Not a directory|No such attribute|Operation not supported)$/;

interface Listing {
  readonly byPath: ReadonlyMap<string, Map<string, Uint8Array>>;
  isIncomplete(path: string): boolean;
}

/**
 * Reads the extended attributes of these files with getfattr.
 * @returns undefined if the program is missing
 */
function readAttributes(paths: readonly string[]): Promise<Listing | undefined> {
  // Node can pass only UTF-8 arguments. `xargs` passes any bytes, and stays within the system's length limit.
  const args = ['-0', 'getfattr', '-h', '-d', '-e', 'base64', '-m', '-', '--absolute-names', '--'];
  return new Promise((resolve) => {
    const program = execFile(
      'xargs',
      args,
      { encoding: 'latin1', maxBuffer: OUTPUT_BYTES_MAX, env: { ...process.env, LC_ALL: 'C' } },
      (error, out, errors) => {
        if (error === null || error.code === SOME_FAILED) resolve(completeListing(out, errors));
        else resolve(MISSING.includes(error.code) ? undefined : truncatedListing(out));
      },
    );
    program.stdin?.on('error', () => undefined);
    program.stdin?.end(encodeName(paths.map((path) => `${path}\0`).join('')));
  });
}

/**
 * Builds the listing from getfattr's output and its errors.
 * @param errors lines of `getfattr: PATH: REASON` or `PATH: NAME: REASON`
 */
function completeListing(output: string, errors: string): Listing {
  const failures = errors
    .split('\n')
    .filter((line) => !NOTHING_TO_READ.test(line))
    .map((line) => unescapeOctal(line.replace(/^getfattr: /, '')));
  return {
    byPath: parseGetfattr(output),
    isIncomplete: (path) => failures.some((line) => line.startsWith(`${path}: `)),
  };
}

/** If getfattr was killed, only the files up to its last empty line are complete. */
function truncatedListing(output: string): Listing {
  const byPath = parseGetfattr(output.slice(0, output.lastIndexOf('\n\n') + 1));
  return { byPath, isIncomplete: (path) => !byPath.has(path) };
}

/** Reads lines `# file: PATH` and `NAME=0sBASE64`. Special characters are escaped in octal. */
function parseGetfattr(output: string): Listing['byPath'] {
  const found = new Map<string, Map<string, Uint8Array>>();
  let current = new Map<string, Uint8Array>();
  for (const line of output.split('\n')) {
    const path = /^# file: (.*)$/.exec(line)?.[1];
    const [, name, value = ''] = /^([^#=][^=]*)=0s(.*)$/.exec(line) ?? [];
    if (path !== undefined) {
      current = new Map();
      found.set(unescapeOctal(path), current);
    } else if (name !== undefined) current.set(attributeName(name), Buffer.from(value, 'base64'));
  }
  return found;
}

/** Decodes a path in which Linux or one of its programs wrote special bytes as `\ooo`. */
export const unescapeOctal = (latin1: string): string =>
  fromLatin1(
    latin1.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8))),
  );

/** A pax record needs a name in UTF-8, so other bytes are escaped too. `setfattr` reads them back. */
const attributeName = (latin1: string): string => fromLatin1(latin1).replace(/[\udc80-\udcff]/gu, escapePath);

const fromLatin1 = (latin1: string): string => decodeName(Buffer.from(latin1, 'latin1'));

/**
 * Sets the extended attributes of these files with setfattr.
 * @returns why some attributes could not be set; undefined if all were set
 */
export async function writeAttributes(
  files: readonly { readonly path: string; readonly attributes: Attributes }[],
): Promise<string | undefined> {
  const wanted = files.flatMap(({ path, attributes }) => {
    const lines = [...attributes]
      // An access list comes last, because it may take away the permission to set the others.
      .sort(([a], [b]) => Number(a.startsWith(ACL)) - Number(b.startsWith(ACL)))
      .map(([name, value]) => `${name}=${encodeValue(value)}`);
    return lines.length === 0 ? [] : [`# file: ${escapePath(path)}\n${lines.join('\n')}\n\n`];
  });
  if (wanted.length === 0) return undefined;
  const program = spawn('setfattr', ['-h', '--restore=-'], { stdio: ['pipe', 'ignore', 'pipe'] });
  const ended = new Promise<boolean>((resolve) => {
    program.once('error', () => resolve(false));
    program.once('close', (code) => resolve(code === 0));
  });
  program.stdin.on('error', () => undefined);
  program.stdin.end(wanted.join(''));
  const stderr = await text(program.stderr);
  // Keep only the reason: the message begins with a path in the temporary folder.
  const reason = /^setfattr: .*: (.+)$/m.exec(stderr)?.[1];
  // setfattr's exit code covers only the last attribute, so an error message counts even after a success.
  if (await ended) return reason;
  return reason ?? (stderr.trim() || 'the program setfattr is missing (Debian: apt install attr)');
}

/** setfattr fails on an empty value in Base64, although getfattr prints one so. */
const encodeValue = (value: Uint8Array): string => (value.length === 0 ? '""' : `0s${value.toBase64()}`);

/** Removes the access lists that a new folder got from its parent, and would pass on to every file. */
export function removeInheritedAcls(folder: string): void {
  if (spawnSync('setfacl', ['-b', '-k', '--', folder]).error === undefined) return;
  for (const kind of ['access', 'default']) spawnSync('setfattr', ['-x', ACL + kind, '--', folder]);
}

/** Escapes special bytes as `getfattr` does. */
function escapePath(path: string): string {
  return [...encodeName(path)]
    .map((byte) =>
      byte > 0x20 && byte < 0x7f && byte !== 0x5c
        ? String.fromCharCode(byte)
        : `\\${byte.toString(8).padStart(3, '0')}`,
    )
    .join('');
}
