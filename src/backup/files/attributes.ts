/**
 * Extended attributes, access control lists and capabilities of files. Node has no API for them, so this runs
 * the programs of Linux's `attr` package, if they are installed, on many files at a time.
 *
 * The archive has all of them, for `tar --xattrs` and bsdtar. A restore sets those that give nobody new
 * rights, and capabilities only with owners and set-id bits (restore/metadata.ts).
 */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { text } from 'node:stream/consumers';
import type { Attributes } from '../format/tar/entry.ts';
import { decodeName, encodeName } from '../format/tar/names.ts';
import type { WalkEntry } from './walk.ts';

/**
 * The attributes to store. Labels of Linux security modules are skipped: every file has one, and it means
 * nothing on another machine.
 */
const STORED_NAMES = '^(user\\.|trusted\\.|system\\.posix_acl_|security\\.capability$)';
const ACL = 'system.posix_acl_';
/** Whether only root may set it. A capability lets a program do what only root may, as set-id bits do. */
export const isPrivileged = (name: string): boolean => /^(trusted\.|security\.capability$)/.test(name);
const OUTPUT_BYTES_MAX = 1 << 28;

export interface WalkEntryWithAttributes extends WalkEntry {
  readonly attributes?: Attributes | undefined;
}

const BATCH_SIZE = 500;

/**
 * Adds the attributes to what a walk finds.
 * @param onUnknown called for each file whose attributes are unknown, because a program is missing
 */
export async function* withAttributes(
  all: AsyncIterable<WalkEntry>,
  onUnknown: () => void,
): AsyncGenerator<WalkEntryWithAttributes> {
  let group: WalkEntry[] = [];
  async function* read(): AsyncGenerator<WalkEntryWithAttributes> {
    const attributes = await readAttributes(group.map(({ absolute }) => absolute));
    for (const one of group) {
      if (attributes === undefined) onUnknown();
      yield { ...one, attributes: attributes?.get(one.absolute) };
    }
    group = [];
  }
  for await (const one of all) {
    group.push(one);
    if (group.length === BATCH_SIZE) yield* read();
  }
  yield* read();
}

/** The error and exit codes of `xargs` for a program that is missing or does not start. */
const MISSING: readonly unknown[] = ['ENOENT', 126, 127];

/** @returns the attributes of the files, by path; undefined if the program is missing */
function readAttributes(paths: readonly string[]): Promise<ReadonlyMap<string, Attributes> | undefined> {
  // Node can pass only UTF-8 arguments. `xargs` passes any bytes, and stays within the system's length limit.
  const args = ['-0', 'getfattr', '-h', '-d', '-e', 'base64', '-m', STORED_NAMES, '--absolute-names', '--'];
  return new Promise((resolve) => {
    // getfattr fails if one file is gone, but still reports the others.
    const program = execFile(
      'xargs',
      args,
      { encoding: 'latin1', maxBuffer: OUTPUT_BYTES_MAX },
      (error, out) =>
        resolve(error !== null && MISSING.includes(error.code) ? undefined : parseGetfattr(out)),
    );
    program.stdin?.on('error', () => undefined);
    program.stdin?.end(Buffer.concat(paths.flatMap((path) => [encodeName(path), Buffer.alloc(1)])));
  });
}

/** Reads lines `# file: PATH` and `NAME=0sBASE64`. Special characters are escaped in octal. */
function parseGetfattr(output: string): ReadonlyMap<string, Attributes> {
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
 * @param privileged whether to set those too that only root may set
 * @returns why some attributes could not be set; undefined if all were set
 */
export async function writeAttributes(
  files: readonly { readonly path: string; readonly attributes: Attributes }[],
  privileged: boolean,
): Promise<string | undefined> {
  const wanted = files.flatMap(({ path, attributes }) => {
    const lines = [...attributes]
      .filter(
        ([name]) => name.startsWith('user.') || name.startsWith(ACL) || (privileged && isPrivileged(name)),
      )
      // An access list comes last, because it may take away the permission to set the others.
      .sort(([a], [b]) => Number(a.startsWith(ACL)) - Number(b.startsWith(ACL)))
      .map(([name, value]) => `${name}=0s${Buffer.from(value).toString('base64')}`);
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
  const reason = stderr.split('\n')[0]?.split(': ').at(-1);
  return (await ended) ? undefined : reason || 'the program setfattr is missing (Debian: apt install attr)';
}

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
