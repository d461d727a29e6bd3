/**
 * Reads a publication from a folder or an address, without trusting it. If the location has an index of
 * publications, it reads the newest. For the older ones it compares the digest of their checksum list with the
 * index and with the next publication.
 */

import { fail, fromUtf8, HoldfastError } from '#protocol/base';
import { hash } from '#protocol/statements';
import { errorFinding, type LogSource, readOptional, readWhole, Unreadable } from '../audit/log-source.ts';
import { type Finding, finding } from '../audit/report.ts';
import { parseList } from './checksums.ts';
import type { Files } from './derived.ts';
import { ABOUT_FILE, BUNDLE_FILE, folderName, LIST_FILE, LIST_NOTE_FILE, parseAbout } from './publication.ts';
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
  /** Findings about the index and the earlier publications. */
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
  if (bundle !== undefined) return { bundle: fromUtf8(bundle), files: await filesIn(source), findings: [] };
  const bytes = await readOptional(source, INDEX_FILE);
  if (bytes === undefined) return undefined;
  const index = parseIndex(fromUtf8(bytes));
  const newest = index.publications.at(-1) ?? fail('alarm', 'an index without a publication was read');
  const read = await readPublication(subfolder(source, newest.folder));
  if (read === undefined)
    throw new Unreadable(`${source.name}: ${INDEX_FILE} lists ${newest.folder}, and it is not there`);
  return {
    ...read,
    findings: [...(await checkIndexPages(source, index)), ...(await checkChain(source, index))],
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
    ...(list === undefined ? [] : [...listedIn(list), LIST_NOTE_FILE]),
  ]);
  const files = new Map<string, Uint8Array>();
  for (const path of paths) {
    const bytes = await readOptional(source, path);
    if (bytes !== undefined) files.set(path, bytes);
  }
  if (list !== undefined) files.set(LIST_FILE, list);
  return files;
}

async function namesIn({ list }: PublicationSource): Promise<readonly string[]> {
  return list === undefined ? [] : await list();
}

/** Returns the paths in a checksum list, or none if the list is invalid. The audit reports that. */
function listedIn(list: Uint8Array): readonly string[] {
  try {
    return [...parseList(fromUtf8(list)).keys()];
  } catch (error) {
    if (error instanceof HoldfastError) return [];
    throw error;
  }
}

/** Checks the pages beside the index. */
async function checkIndexPages(source: PublicationSource, { files }: Index): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const [name, expected] of Object.entries(files)) {
    const bytes = await readOptional(source, name);
    const got = bytes === undefined ? 'nothing' : hash(bytes);
    if (got !== expected)
      findings.push(
        finding(`file ${name}`, 'bad', 'Is not the file that the index names: it was changed or removed.', {
          expected,
          got,
        }),
      );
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
  if (hash(await readWhole(source, LIST_FILE)) !== listed.list)
    return `Its ${LIST_FILE} is not the one that the index names: it, or the index, was changed.`;
  const { previous, published, namespace, sequence, entry, development } = parseAbout(
    await readWhole(source, ABOUT_FILE),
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
