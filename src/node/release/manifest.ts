/**
 * The manifest lists every file of a release, and the measurement is its digest. docs/spec/formats.md draws both,
 * and test/node/release/golden pins them. scripts/release writes the manifest. The launcher and `holdfast release
 * verify` read it.
 *
 *   measurement = SHA-256( the bytes of manifest.json )
 *
 * This file uses no package, because the launcher checks the packages with it before it runs them. It accepts
 * only the canonical form, and refuses unknown members, paths that lead out of the release, and files out
 * of order.
 */
import { createHash } from 'node:crypto';
import { fail } from '#protocol/errors';

export const MANIFEST_TYPE = 'holdfast/release/v1';
/** The manifest is next to the files that it lists. Only its digest identifies it. */
export const MANIFEST_FILE = 'manifest.json';
/** Size limit of a manifest: five times its current size. */
export const MANIFEST_BYTES_MAX = 8 * 1024 * 1024;

export interface ReleaseFile {
  /** A relative path, with characters that all systems spell alike. */
  readonly path: string;
  /** `0755` for executables, `0644` for the rest. */
  readonly mode: string;
  readonly size: number;
  readonly sha256: string;
}

/** What a release states about itself, besides its files. */
export interface ReleaseFacts {
  readonly version: string;
  /** The git commit of the source. */
  readonly commit: string;
  readonly platform: string;
  /** The Node that runs the release: its version and its file. */
  readonly runtime: { readonly version: string; readonly file: string };
  /** The compiled addon, the digest of the Node headers for it, and the compiler. */
  readonly addon: { readonly file: string; readonly headers: string; readonly compiler: string };
  /** The file of the program. */
  readonly main: string;
}

export interface Manifest extends ReleaseFacts {
  /** Sorted by the bytes of their paths. */
  readonly files: readonly ReleaseFile[];
}

const PATH = /^(?!\/)(?!.*(?:^|\/)\.{1,2}(?:\/|$))(?!.*\/\/)[A-Za-z0-9@._+ /-]{1,512}(?<!\/)$/;
const WORD = /^[A-Za-z0-9.+-]{1,64}$/;
const DIGEST = /^[0-9a-f]{64}$/;

/** Writes a manifest in its canonical form. @throws `malformed` naming the wrong member */
export function formatManifest(manifest: Manifest): string {
  const { version, commit, platform, runtime, addon, main, files } = manifest;
  const word = (name: string, value: unknown) => text(name, value, WORD);
  const paths = new Set(files.map(({ path }) => path));
  const listed = (name: string, value: unknown) =>
    paths.has(value as string) ? value : malformed(name, 'expected one of the files');
  return `${JSON.stringify({
    type: MANIFEST_TYPE,
    version: word('version', version),
    commit: text('commit', commit, /^[0-9a-f]{40}$/),
    platform: word('platform', platform),
    runtime: {
      version: word('runtime.version', runtime?.version),
      file: listed('runtime.file', runtime?.file),
    },
    addon: {
      file: listed('addon.file', addon?.file),
      headers: text('addon.headers', addon?.headers, DIGEST),
      compiler: text('addon.compiler', addon?.compiler, /^[\x20-\x7e]{1,128}$/),
    },
    main: listed('main', main),
    files: files.map(formatFile),
  })}\n`;
}

function formatFile(
  { path, mode, size, sha256 }: ReleaseFile,
  i: number,
  files: readonly ReleaseFile[],
): ReleaseFile {
  const before = files[i - 1]?.path;
  text(`files: number ${i + 1}: path`, path, PATH);
  if (before !== undefined && !(before < path)) malformed('files', `${path} is out of order`);
  if (mode !== '0644' && mode !== '0755') malformed(`files: ${path}: mode`, 'expected 0644 or 0755');
  if (!Number.isSafeInteger(size) || size < 0)
    malformed(`files: ${path}: size`, 'expected a number of bytes');
  return { path, mode, size, sha256: text(`files: ${path}: sha256`, sha256, DIGEST) };
}

function text(name: string, value: unknown, form: RegExp): string {
  return typeof value === 'string' && form.test(value)
    ? value
    : malformed(name, 'it does not have the documented form');
}

function malformed(name: string, why: string): never {
  return fail('malformed', `${MANIFEST_FILE}: ${name}: ${why}`);
}

/** @throws `malformed` naming the wrong member, or if the form is not canonical */
export function parseManifest(bytes: Uint8Array): Manifest {
  if (bytes.length > MANIFEST_BYTES_MAX)
    return fail('too-large', `${MANIFEST_FILE} has at most ${MANIFEST_BYTES_MAX} bytes`);
  const encoded = Buffer.from(bytes).toString('utf8');
  const read = parseJson(encoded);
  const { type, ...manifest } = read as unknown as Manifest & { type: unknown };
  if (type !== MANIFEST_TYPE) return malformed('type', `expected ${MANIFEST_TYPE}`);
  const isFile = (value: unknown) => typeof value === 'object' && value !== null;
  if (!Array.isArray(manifest.files) || !manifest.files.every(isFile))
    return malformed('files', 'expected a list of files');
  if (formatManifest(manifest) !== encoded)
    return malformed('the text', 'it is not in canonical form: no other members, order or white space');
  return manifest;
}

function parseJson(encoded: string): object {
  try {
    const read: unknown = JSON.parse(encoded);
    if (typeof read === 'object' && read !== null) return read;
  } catch {
    // Fall through to the error below.
  }
  return malformed('the text', 'it is not a JSON object');
}

export function measure(manifest: Uint8Array): string {
  return createHash('sha256').update(manifest).digest('hex');
}
