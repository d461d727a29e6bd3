/**
 * Reads a publication from a folder or an address, without trusting it. If the location has an index of
 * publications, it reads the newest. For the older ones it compares the digest of their checksum list with the
 * index and with the next publication.
 */

import { equalBytes, fail, fromUtf8, type Id } from '#protocol/base';
import { hash, tryVerify } from '#protocol/statements';
import { errorFinding, type LogSource, readOptional, readWhole, Unreadable } from '../audit/log-source.ts';
import { type Finding, finding } from '../audit/report.ts';
import { parseList } from './checksums.ts';
import type { Files } from './derived.ts';
import { ABOUT_FILE, BUNDLE_FILE, folderName, LIST_FILE, LIST_NOTE_FILE, parseAbout } from './publication.ts';
import { asWritten, mismatchFinding, originalOf, resavedFinding } from './resaved.ts';
import { INDEX_FILE, type Index, type Listed, parseIndex } from './site-index.ts';

/**
 * Where a publication is read from. A folder can list its files, so that added files are found. A web server
 * cannot.
 */
export interface PublicationSource extends LogSource {
  /**
   * Lists the paths of all files, if possible. Files that are not in the publication's list are then found.
   */
  readonly list?: () => Promise<readonly string[]>;
}

export interface PublicationFiles {
  readonly bundle: string;
  readonly files: Files;
  /** Findings about the index, the earlier publications, and files that were saved again. */
  readonly findings: readonly Finding[];
}

/**
 * Reads a publication, for `auditPublication`.
 * @param source a folder or an address
 * @returns the bundle and the files; undefined if there is no publication
 * @throws `malformed`; `Unreadable` if a file cannot be read
 * @example
 * const read = await readPublication(source);
 * if (read !== undefined) console.log([...read.files.keys()]);
 */
export async function readPublication(source: PublicationSource): Promise<PublicationFiles | undefined> {
  const bundle = await readOptional(source, BUNDLE_FILE);
  if (bundle !== undefined) {
    const { files, findings } = withOriginals(await filesIn(source));
    return { bundle: fromUtf8(files.get(BUNDLE_FILE) ?? bundle), files, findings };
  }
  const bytes = await readOptional(source, INDEX_FILE);
  if (bytes === undefined) return undefined;
  const index = parseIndex(fromUtf8(bytes));
  const newest = index.publications.at(-1) ?? fail('alarm', 'an index without a publication was read');
  const read = await readPublication(subfolder(source, newest.folder));
  if (read === undefined)
    throw new Unreadable(`${source.name}: ${INDEX_FILE} lists ${newest.folder}, and it is not there`);
  return {
    ...read,
    findings: [
      ...read.findings,
      ...(await checkIndexPages(source, index)),
      ...(await checkChain(source, index)),
    ],
  };
}

function subfolder({ name, read, list }: PublicationSource, folder: string): PublicationSource {
  return {
    name: `${name.replace(/\/$/, '')}/${folder}`,
    read: (path) => read(`${folder}/${path}`),
    ...(list !== undefined && {
      list: async () =>
        (await list())
          .filter((path) => path.startsWith(`${folder}/`))
          .map((path) => path.slice(folder.length + 1)),
    }),
  };
}

async function filesIn(source: PublicationSource): Promise<Files> {
  const list = await readOptional(source, LIST_FILE);
  const paths = new Set([
    ...(await namesIn(source)),
    ...(list === undefined ? [ABOUT_FILE] : listedIn(list).keys()),
    LIST_NOTE_FILE,
  ]);
  const files = new Map<string, Uint8Array>();
  for (const path of paths) {
    const bytes = await readOptional(source, path);
    if (bytes !== undefined) files.set(path, bytes);
  }
  if (list !== undefined) files.set(LIST_FILE, list);
  return files;
}

/**
 * Puts the published bytes in the place of each file that was saved again, and reports it. So all other checks still
 * give their true result.
 */
function withOriginals(found: Files): Pick<PublicationFiles, 'files' | 'findings'> {
  const listed = listedIn(found.get(LIST_FILE) ?? new Uint8Array());
  const files = new Map(found);
  const findings: Finding[] = [];
  for (const [path, bytes] of found) {
    const digest = listed.get(path);
    const isListOrNote = path === LIST_FILE || path === LIST_NOTE_FILE;
    const original = isListOrNote ? asWritten(bytes) : digest && originalOf(bytes, digest);
    if (!original || equalBytes(original, bytes)) continue;
    files.set(path, original);
    findings.push(resavedFinding(`file ${path}`));
  }
  return { files, findings };
}

async function namesIn({ list }: PublicationSource): Promise<readonly string[]> {
  return list === undefined ? [] : await list();
}

/** Returns the digests in a checksum list by path, or none if the list is invalid. The audit reports that. */
function listedIn(list: Uint8Array): ReadonlyMap<string, Id> {
  return tryVerify(() => parseList(fromUtf8(asWritten(list)))) ?? new Map();
}

/** Checks the pages beside the index. */
async function checkIndexPages(source: PublicationSource, { files }: Index): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const [name, expected] of Object.entries(files)) {
    const bytes = await readOptional(source, name);
    if (bytes === undefined)
      findings.push(finding(`file ${name}`, 'unknown', 'Is in the index, but missing.'));
    else if (hash(bytes) !== expected)
      findings.push(mismatchFinding(`file ${name}`, bytes, expected, 'the index'));
  }
  return findings;
}

/** Checks each publication: its digest in the index, its list, and that it follows the previous one. */
async function checkChain(source: PublicationSource, { publications }: Index): Promise<readonly Finding[]> {
  const wrong: Finding[] = [];
  for (const [i, one] of publications.entries()) {
    const name = `publication ${one.folder}`;
    try {
      const message = await faultOf(subfolder(source, one.folder), one, publications[i - 1]);
      if (message !== undefined) wrong.push(finding(name, 'bad', message, { expected: one.list }));
    } catch (error) {
      wrong.push(errorFinding(name, error));
    }
  }
  if (wrong.length > 0) return wrong;
  const { length } = publications;
  const message =
    length === 1
      ? 'It is the first publication.'
      : `All ${length} publications follow one another, each naming the list of the one before. The newest is looked at.`;
  return [finding('publications', 'good', message, { publications: length })];
}

async function faultOf(
  source: PublicationSource,
  listed: Listed,
  before: Listed | undefined,
): Promise<string | undefined> {
  if (originalOf(await readWhole(source, LIST_FILE), listed.list) === undefined)
    return `Its ${LIST_FILE} is not the one that the index names: it, or the index, was changed.`;
  const { previous, published, namespace, sequence, entry, development } = parseAbout(
    asWritten(await readWhole(source, ABOUT_FILE)),
  );
  const described = JSON.stringify({
    folder: folderName(published, sequence),
    published,
    namespace,
    sequence,
    entry,
    list: listed.list,
    development,
  });
  if (described !== JSON.stringify(listed))
    return `Its ${ABOUT_FILE} does not say what the index says of it.`;
  if (previous?.folder === before?.folder && previous?.list === before?.list) return undefined;
  return 'Does not follow the publication before it: one was changed, left out or put in.';
}
