/** Reads files for an audit from web servers and folders, with a maximum size and a timeout. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fetchWith } from '#client/node';
import { HttpClient } from '#platform/http';
import { readText } from '#platform/system';
import { propertiesOf, readAtMost, whyFetchFailed } from '#protocol/base';
import type { LogSource } from '../audit/log-source.ts';

/** Maximum size of an answer: an entry bundle with 256 leaves of 65,535 bytes fits. */
const BYTES_MAX = 17 * 1024 * 1024;
const LIMIT_MS = 20_000;

export interface Web {
  /**
   * @returns undefined for a 404
   * @throws for any other status but 200, and if the answer is too long
   */
  get(url: string): Promise<Uint8Array | undefined>;
  /** @throws also for a 404 */
  text(url: string): Promise<string>;
  close(): Promise<void>;
}

/** @param caFile PEM file with a certificate authority that the system does not trust, for development */
export async function openWeb(caFile: string | undefined): Promise<Web & AsyncDisposable> {
  const ca = caFile === undefined ? undefined : readText(caFile, { key: '--ca' });
  const { fetch, close } = fetchWith(ca);
  const get = async (url: string): Promise<Uint8Array | undefined> => {
    const response = await fetch(url, { redirect: 'error', signal: AbortSignal.timeout(LIMIT_MS) }).catch(
      throwCause,
    );
    if (response.status === 404) return undefined;
    if (!response.ok) throw new Error(`${url} answers with status ${response.status}`);
    return readAtMost(response, BYTES_MAX);
  };
  const text = async (url: string): Promise<string> =>
    Buffer.from((await get(url)) ?? throwNotFound(url)).toString('utf8');
  return { get, text, close, [Symbol.asyncDispose]: close };
}

/**
 * Fetches from an appliance's agent. It accepts any TLS certificate, because a quote has its own signature.
 */
export async function fetchFromAgent(url: string): Promise<string> {
  const client = new HttpClient({
    tls: { rejectUnauthorized: false },
    proxy: true,
    timeoutMs: LIMIT_MS,
    bytesMax: BYTES_MAX,
  });
  const { status, body } = await client.read(url).finally(() => client.close());
  if (status !== 200) throw new Error(`${url} answers with status ${status}`);
  return body.toString('utf8');
}

/** OpenSSL's codes for a chain that ends at no trusted authority. */
const UNKNOWN_AUTHORITY = /SELF_SIGNED_CERT|^UNABLE_TO_(GET_ISSUER_CERT|VERIFY_LEAF_SIGNATURE)/;

/** Rethrows a failure of `fetch` with its cause, because its own message is only "fetch failed". */
function throwCause(error: unknown): never {
  const why = UNKNOWN_AUTHORITY.test(String(propertiesOf(propertiesOf(error)['cause'])['code']))
    ? "this computer does not know the authority of its TLS certificate: name that with --ca FILE, such as a development fleet's ca.pem"
    : whyFetchFailed(error);
  throw new Error(why, { cause: error });
}

function throwNotFound(url: string): never {
  throw new Error(`${url} is not there`);
}

export function isUrl(location: string): boolean {
  return /^https?:\/\//.test(location);
}

/** @param location a URL or a folder */
export function logSource(location: string, web: Web): LogSource {
  const base = location.replace(/\/$/, '');
  if (isUrl(location)) return { name: location, read: (path) => web.get(`${base}/${path}`) };
  return {
    name: location,
    read: async (path) => {
      try {
        return new Uint8Array(await readFile(join(base, path)));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
        throw error;
      }
    },
  };
}
