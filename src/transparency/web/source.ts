/** Fetches a bundle from an address, with any evidence and roots that are published beside it. */
import { fromUtf8, readAtMost } from '#protocol/base';
import { type LogSource, Unreadable } from '../audit/log-source.ts';
import type { Finding } from '../audit/report.ts';
import type { Files } from '../evidence/derived.ts';
import { ABOUT_FILE, BUNDLE_FILE } from '../evidence/publication.ts';
import { readPublication } from '../evidence/read.ts';
import { INDEX_FILE } from '../evidence/site-index.ts';

const BYTES_MAX = 17 * 1024 * 1024;
const LIMIT_MS = 20_000;

export interface Found {
  readonly bundle: string;
  /** The files of published evidence. Empty if the address serves only a bundle. */
  readonly files: Files;
  readonly findings: readonly Finding[];
  /** The paths that the server neither sent nor declared missing. */
  readonly unfetched?: readonly string[];
}

/** Evidence is published at the address, but a file is missing without which nothing can be checked. */
export class MissingFile extends Error {
  readonly path: string;

  constructor(path: string) {
    super(`${path} is missing`);
    this.path = path;
  }
}

/** @throws if the address has no bundle, or the server does not let web pages read it */
export async function fetchFrom(address: string): Promise<Found> {
  const alone = (bundle: string): Found => ({ bundle, files: new Map(), findings: [] });
  if (address.endsWith('.json')) return alone(await readText(address));
  const failures = new Map<string, unknown>();
  const source = tolerant(sourceAt(address), failures);
  const served = await source.read('v1/bundle');
  if (served !== undefined) return alone(fromUtf8(served));
  const published = await readPublication(source).catch((error: unknown) => {
    // The index names a publication that has no bundle.
    throw error instanceof Unreadable && error.cause === undefined ? new MissingFile(BUNDLE_FILE) : error;
  });
  if (published !== undefined) return { ...published, unfetched: [...failures.keys()] };
  if (await source.read(ABOUT_FILE)) throw new MissingFile(BUNDLE_FILE);
  if (await source.read('feed.xml')) throw new MissingFile(INDEX_FILE);
  throw failures.get(BUNDLE_FILE) ?? new Error('there is neither published evidence nor a node');
}

/**
 * Treats a file that cannot be fetched as absent, which never gives a good verdict for a listed file. For a missing
 * file, many servers answer with status 403, or with a 404 that they do not let other pages read.
 * @param failures gets the error of each such file
 */
function tolerant({ name, read }: LogSource, failures: Map<string, unknown>): LogSource {
  const noteFailure = (path: string) => (error: unknown) => {
    // Do not wait for each further file of a server that hangs.
    if (error instanceof DOMException && error.name === 'TimeoutError') throw error;
    failures.set(path, error);
    return undefined;
  };
  return { name, read: (path) => read(path).catch(noteFailure(path)) };
}

export function sourceAt(address: string): LogSource {
  const base = address.replace(/\/$/, '');
  return { name: address, read: (path) => fetchBytes(`${base}/${path}`) };
}

/** @throws also for a 404 */
export async function readText(url: string): Promise<string> {
  const bytes = await fetchBytes(url);
  if (bytes === undefined) throw new Error(`${url} is not there`);
  return fromUtf8(bytes);
}

/**
 * Fetches a URL with limits on size and time. Returns undefined for a 404.
 * @throws unless the answer is 200 or 404
 */
async function fetchBytes(url: string): Promise<Uint8Array | undefined> {
  const response = await fetch(url, {
    redirect: 'error',
    credentials: 'omit',
    cache: 'no-store',
    signal: AbortSignal.timeout(LIMIT_MS),
  });
  if (response.status === 404) return undefined;
  if (!response.ok) throw new Error(`${url} answers with status ${response.status}`);
  return readAtMost(response, BYTES_MAX);
}
