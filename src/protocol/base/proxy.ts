/**
 * Chooses the HTTP proxy from environment variables, for the CLI and the SDK in Node
 * (docs/integrate/desktop.md#proxies).
 */
import { fail } from './errors.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface HttpProxy {
  /** The variable that names the proxy. Errors quote this, because the address may have a password. */
  readonly variable: string;
  readonly url: URL;
}

/** The variables in their order of precedence. A URL with `http:` uses only the last two. */
const VARIABLES = ['https_proxy', 'HTTPS_PROXY', 'http_proxy', 'HTTP_PROXY'];
/** Loopback hosts bypass the proxy, which would reach its own loopback interface instead of this machine's. */
const LOOPBACK = /^((.+\.)?localhost|127(\.\d+){3}|\[::1\])$/;

/** Whether the environment names any proxy. */
export const namesProxy = (environment: Environment): boolean => VARIABLES.some((name) => environment[name]);

/**
 * Chooses the proxy for a request. An address without a scheme is that of an HTTP proxy, as in curl.
 * @returns undefined if the request goes directly
 * @throws `configuration` for any other kind of proxy, such as SOCKS, instead of bypassing it
 */
export function proxyFor(target: URL, environment: Environment): HttpProxy | undefined {
  const variable = VARIABLES.slice(target.protocol === 'https:' ? 0 : 2).find((name) => environment[name]);
  if (variable === undefined || isExempt(target, environment)) return undefined;
  const address = environment[variable] ?? '';
  const url = URL.parse(address.includes('://') ? address : `http://${address}`);
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return { variable, url };
  return fail('configuration', `${variable} must be an address that begins with http:// or https://`);
}

/** Whether the host is loopback, or in NO_PROXY. An entry there includes its subdomains, and may have a port. */
function isExempt({ hostname, port, protocol }: URL, environment: Environment): boolean {
  const host = hostname.replace(/\.$/, '');
  const hostAndPort = `${host}:${port || (protocol === 'https:' ? 443 : 80)}`;
  const list = environment['no_proxy'] || environment['NO_PROXY'] || '';
  const matches = (entry: string): boolean =>
    entry === '*' ||
    host === `[${entry}]` ||
    [host, hostAndPort].some((name) => `.${name}`.endsWith(`.${entry.replace(/^\*?\./, '')}`));
  return LOOPBACK.test(host) || (list.toLowerCase().match(/[^,\s]+/g) ?? []).some(matches);
}

/** The failure of a request through a proxy. The fault may be the proxy's or the server's. */
export class ProxyError extends Error {
  readonly code: string | undefined;

  constructor({ variable }: HttpProxy, cause: Error & { readonly code?: string }) {
    // Strip the user name and password from the proxy's URL, which Node's error message quotes.
    const why = cause.message.replace(/\/\/[^/\s]*@/g, '//') || cause.code;
    super(`${why} (through the proxy in ${variable})`, { cause });
    this.code = cause.code;
  }
}
