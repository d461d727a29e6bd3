/** Fetches a bundle from an address, with any evidence and roots that are published beside it. */
import { fromUtf8, readAtMost } from '#protocol/base';
import type { LogSource } from '../audit/log-source.ts';
import type { Finding } from '../audit/report.ts';
import type { Files } from '../evidence/derived.ts';
import { readPublication } from '../evidence/read.ts';

const BYTES_MAX = 17 * 1024 * 1024;
const LIMIT_MS = 20_000;

export interface Found {
  readonly bundle: string;
  /** The files of published evidence. Empty if the address serves only a bundle. */
  readonly files: Files;
  readonly findings: readonly Finding[];
}

/** @throws if the address has no bundle, or the server does not let web pages read it */
export async function fetchFrom(address: string): Promise<Found> {
  const alone = (bundle: string): Found => ({ bundle, files: new Map(), findings: [] });
  if (address.endsWith('.json')) return alone(await readText(address));
  const source = sourceAt(address);
  const served = await source.read('v1/bundle').catch(() => undefined);
  if (served !== undefined) return alone(fromUtf8(served));
  const published = await readPublication(source);
  if (published === undefined) throw new Error('there is neither published evidence nor a node');
  return published;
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
