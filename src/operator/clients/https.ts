/**
 * The operator's HTTPS client for the witness and the nodes. It rethrows a server's error with the server's code,
 * and throws `unreachable` with the address if there is no valid answer. Callers verify the contents of answers. It
 * uses the proxy that the environment names.
 */
import { HttpClient } from '#platform/http';
import { connectorOver } from '#platform/tls';
import { refusalIn } from '#protocol/api';
import { fail, HoldfastError } from '#protocol/base';

export interface WebOptions {
  /** The CA certificates in PEM. By default the system's authorities. */
  readonly authority?: string | undefined;
  /** The TLS certificate and key for servers that require them. */
  readonly credentials?: { readonly cert: string; readonly key: string; readonly isInToken?: true };
  readonly limitMs?: number;
  /** The server's name, for the error message if it does not answer. */
  readonly who?: string;
}

const LIMIT_MS = 30_000;

export class Web {
  readonly #client: HttpClient;
  readonly #who: string | undefined;

  constructor({ authority, credentials, limitMs = LIMIT_MS, who }: WebOptions) {
    this.#who = who;
    const { isInToken, ...identity } = credentials ?? {};
    const tls = { ...identity, ...(authority !== undefined && { ca: authority }) };
    // With a key in a token, connect directly: such a key signs only for the TLS thread, which supports no
    // proxies.
    const route = isInToken ? { connect: connectorOver(() => tls, { limitMs }) } : { tls, proxy: true };
    this.#client = new HttpClient({ ...route, timeoutMs: limitMs });
  }

  /**
   * Sends a GET request.
   * @returns undefined for status 404
   * @throws `unreachable`, and the server's refusal
   */
  async get(url: string): Promise<Uint8Array | undefined> {
    const { status, bytes } = await this.#ask('GET', url);
    if (status === 404) return undefined;
    return status === 200 ? bytes : refused(url, status, bytes);
  }

  /**
   * Sends a POST request.
   * @throws `unreachable`, and the server's refusal
   */
  async post(url: string, type: string, body: string): Promise<Uint8Array> {
    const { status, bytes } = await this.#ask('POST', url, { type, body });
    return status === 200 ? bytes : refused(url, status, bytes);
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #ask(method: 'GET' | 'POST', url: string, sent?: { readonly type: string; readonly body: string }) {
    try {
      const { status, body } = await this.#client.read(url, {
        method,
        ...(sent && { body: sent.body, headers: { 'content-type': sent.type } }),
      });
      return { status, bytes: new Uint8Array(body) };
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'configuration') throw error;
      const { name, code = name, message } = error as { name: string; code?: string; message: string };
      const server = this.#who === undefined ? url : `${this.#who} (${url})`;
      return fail('unreachable', `${server} cannot be reached: ${message || code}`, { cause: code }, error);
    }
  }
}

function refused(url: string, status: number, bytes: Uint8Array): never {
  const text = new TextDecoder().decode(bytes.subarray(0, 4096));
  const refusal = refusalIn(text);
  if (refusal === undefined)
    return fail('unreachable', `${url} answers with status ${status}: ${text.slice(0, 200)}`, { status });
  const { code, message, evidence } = refusal;
  return fail(code, `${url}: ${message}`, evidence);
}

/** Returns the host of a URL, or of host:port. */
export const hostOf = (url: string): string =>
  new URL(url.includes('://') ? url : `https://${url}`).hostname.replace(/^\[(.*)\]$/, '$1');

/** Whether a host name is reserved for documentation (RFC 2606, sections 2 and 3). Such hosts are never contacted. */
export const isExample = (host: string): boolean =>
  /(^|\.)(example\.(com|net|org)|example|invalid|test)\.?$/i.test(host);
