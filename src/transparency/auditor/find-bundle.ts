/**
 * Finds bundles for `holdfast verify`: in a file, in an evidence folder, at a node or on an evidence page.
 */
import { readdir, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { readText } from '#platform/system';
import { type Finding, finding } from '../audit/report.ts';
import type { Files } from '../evidence/derived.ts';
import { type PublicationSource, readPublication } from '../evidence/read.ts';
import { isUrl, logSource, type Web } from './sources.ts';

export interface FoundBundle {
  readonly from: string;
  readonly text: string;
  /** All files of the evidence folder, if the bundle came from one. */
  readonly files?: Files;
  /** The findings about the other files of the folder. */
  readonly findings?: readonly Finding[];
}

/**
 * @returns the bundle, or a finding if there is none: an audit that found nothing to check must not say
 * "good"
 */
export async function findBundle(location: string, web: Web): Promise<FoundBundle | Finding> {
  try {
    return isUrl(location) ? await bundleAt(location, web) : await bundleIn(location, web);
  } catch (error) {
    return finding(`bundle ${location}`, 'unknown', 'No bundle was found here.', {
      why: error instanceof Error ? error.message : 'unknown',
    });
  }
}

/**
 * Reads the bundle at the address itself, at the node with this address, or on the evidence page with this
 * address.
 */
async function bundleAt(url: string, web: Web): Promise<FoundBundle> {
  if (/\/bundle\.json$|\/v1\/bundle$/.test(new URL(url).pathname))
    return { from: url, text: await web.text(url) };
  const base = url.replace(/\/(index\.html)?$/, '');
  const served = await web.get(`${base}/v1/bundle`);
  if (served !== undefined) return { from: url, text: Buffer.from(served).toString('utf8') };
  return published(url, logSource(base, web));
}

async function bundleIn(path: string, web: Web): Promise<FoundBundle> {
  if (!(await stat(path)).isDirectory()) return { from: path, text: readText(path).trim() };
  return published(path, { ...logSource(path, web), list: () => filesUnder(path) });
}

async function published(from: string, location: PublicationSource): Promise<FoundBundle> {
  const read = await readPublication(location);
  if (read === undefined) throw new Error(`neither a bundle nor published evidence is at ${from}`);
  return { from, text: read.bundle, files: read.files, findings: read.findings };
}

async function filesUnder(folder: string): Promise<readonly string[]> {
  const all = await readdir(folder, { recursive: true, withFileTypes: true });
  return all
    .filter((dirent) => !dirent.isDirectory())
    .map(({ parentPath, name }) => relative(folder, join(parentPath, name)));
}
