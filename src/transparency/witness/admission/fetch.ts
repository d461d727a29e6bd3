/**
 * Fetches the evidence files that an entry names, with limits on size, time and number. It returns only
 * digests, and the bytes of attestations. Still, somebody who submits an otherwise valid entry learns whether
 * a web server answers at an address, with which status, and a file's digest. So it requests nothing inside
 * the witness's network (url-guard.ts). Redirects are followed only on the same host.
 */
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import { type Connector, HttpClient } from '#platform/http';
import { idFromBytes } from '#protocol/base';
import type { EvidenceFile, Fetched } from './evidence.ts';
import { isInternal, isSafeUrl, lookupPublicOnly } from './url-guard.ts';

export interface FetchLimits {
  /** Limits for all files together. */
  readonly bytesMax: number;
  readonly limitMs: number;
  /** For development: also allows fetching from this machine and its network. */
  readonly internal: boolean;
  /** A CA certificate for TLS, if the system's CAs do not suffice. */
  readonly authority?: string | undefined;
}

const CONCURRENCY = 4;
const REDIRECTS_MAX = 3;
/** Limit for attestations, which are kept in memory and read. */
const ATTESTATION_BYTES_MAX = 1_000_000;

/**
 * Returns the results by URL. A host's failure is returned as a result, never thrown.
 * @param connect opens every socket, for tests
 */
export async function fetchEvidence(
  files: readonly EvidenceFile[],
  limits: FetchLimits,
  connect?: Connector,
): Promise<ReadonlyMap<string, Fetched>> {
  const { authority, limitMs, bytesMax, internal } = limits;
  await using client = new HttpClient({
    tls: { ca: authority },
    lookup: internal ? undefined : lookupPublicOnly,
    connect,
  });
  const budget: Budget = { signal: AbortSignal.timeout(limitMs), left: bytesMax, limits };
  const fetched = new Map<string, Fetched>();
  // If two files have the same address, the attestation comes last and wins, because its bytes are needed.
  const ordered = files.toSorted((a, b) => Number(a.attests) - Number(b.attests));
  const waiting = [...new Map(ordered.map((file) => [file.url, file])).values()];
  const work = async (): Promise<void> => {
    for (let file = waiting.shift(); file !== undefined; file = waiting.shift())
      fetched.set(file.url, await fetchOne(file, budget, client));
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  return fetched;
}

interface Budget {
  readonly signal: AbortSignal;
  readonly limits: FetchLimits;
  left: number;
}

async function fetchOne(
  { url, attests }: EvidenceFile,
  budget: Budget,
  client: HttpClient,
): Promise<Fetched> {
  try {
    return await hashBody(await open(url, budget, client), attests, budget);
  } catch (error) {
    if (error instanceof FetchError) return { problem: error.message };
    const { name, code = name } = error as { name: string; code?: string };
    return {
      problem:
        name === 'TimeoutError'
          ? `the time was up: ${budget.limits.limitMs} ms for all files`
          : `the connection failed (${code})`,
    };
  }
}

class FetchError extends Error {}

async function open(
  url: string,
  { signal, limits }: Budget,
  client: HttpClient,
): Promise<AsyncIterable<Buffer>> {
  let current = url;
  for (let left = REDIRECTS_MAX; ; left -= 1) {
    if (!isSafeUrl(current)) throw new FetchError('expected an https URL, or http to this machine');
    if (!limits.internal && isInternalUrl(new URL(current)))
      throw new FetchError('expected an address outside of this network');
    const { status, headers, body } = await client.request(current, {
      signal,
      headers: { 'accept-encoding': 'identity' },
    });
    if (status === 200) return body;
    body.destroy();
    const location = status >= 300 && status < 400 ? headers['location'] : undefined;
    if (typeof location !== 'string' || !URL.canParse(location, current))
      throw new FetchError(`the host answered ${status}`);
    const next = new URL(location, current);
    if (next.host !== new URL(current).host || left === 0)
      throw new FetchError('the host redirects to another host, or too often');
    current = next.href;
  }
}

/** Checks only the URL itself. Host names are checked by their addresses when they are resolved. */
function isInternalUrl({ protocol, hostname }: URL): boolean {
  const host = hostname.replace(/^\[|\]$/g, '');
  return protocol === 'http:' || (isIP(host) !== 0 && isInternal(host));
}

async function hashBody(body: AsyncIterable<Buffer>, keep: boolean, budget: Budget): Promise<Fetched> {
  const digest = createHash('sha256');
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    budget.left -= chunk.length;
    if (budget.left < 0) throw new FetchError(`the evidence has more than ${budget.limits.bytesMax} bytes`);
    if (keep && bytes > ATTESTATION_BYTES_MAX)
      throw new FetchError(`an attestation has more than ${ATTESTATION_BYTES_MAX} bytes`);
    digest.update(chunk);
    if (keep) chunks.push(chunk);
  }
  return { digest: idFromBytes(digest.digest()), ...(keep && { bytes: Buffer.concat(chunks) }) };
}
