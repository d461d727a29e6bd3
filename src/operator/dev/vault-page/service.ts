/**
 * Serves the web client of a development fleet: the built files, and a `vault.json` derived from the fleet's
 * profile. In a real deployment any web server does this, and an operator writes that file.
 *
 *   GET      /...                         share/vault, as `npm run vault-page` builds it
 *   GET      /vault.json                  which fleet, and where people sign in
 *   GET/POST /relay/127.0.0.1:PORT/...    a node: browsers do not know the authority of its TLS certificate
 *
 * The relay is no less safe than the network: whoever controls it can deny service.
 */
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { extname, join, normalize } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { HttpClient, listen } from '#platform/http';
import * as v from '#protocol/schema';

export interface VaultPageOptions {
  readonly host: string;
  readonly port: number;
  /** The fleet's profile, which people use to set up their devices. */
  readonly profileFile: string;
  /** The only address to which the server relays requests. */
  readonly nodesHost?: string | undefined;
}

const FILES = join(import.meta.dirname, '../../../../share/vault');
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
  '.wasm': 'application/wasm',
  '.woff2': 'font/woff2',
  '.json': 'application/json',
  '.webmanifest': 'application/manifest+json',
};
const NOT_BUILT = 'The web client is not built. Run: npm run vault-page\n';
const CLIENT_ID = 'holdfast-vault-page';
const RELAY = /^\/relay\/([\d.]+):(\d{1,5})(\/.*)$/;

const profileFields = v.looseObject({
  accounts: v.string(),
  tenant: v.string(),
  caFile: v.string(),
  entryFile: v.optional(v.string()),
  rootFile: v.optional(v.string()),
  urls: v.optional(v.array(v.string())),
});

/**
 * Starts the server of the web client.
 * @returns a function that stops the server
 * @throws `configuration` when the port is taken
 */
export async function startVaultPage({
  host,
  port,
  profileFile,
  nodesHost = '127.0.0.1',
}: VaultPageOptions): Promise<() => Promise<void>> {
  const clients = new Map<string, HttpClient>();
  const profile = () => v.parse(profileFields, JSON.parse(readFileSync(profileFile, 'utf8')));
  const handle = (request: IncomingMessage, response: ServerResponse): void => {
    const { pathname, search } = new URL(request.url ?? '/', 'http://localhost');
    const [, address, node, path] = RELAY.exec(pathname) ?? [];
    if (address === nodesHost) {
      // Read the CA file again each time, because the profile may name another authority later.
      const ca = readFileSync(profile().caFile, 'utf8');
      const client = clients.get(ca) ?? new HttpClient({ tls: { ca } });
      clients.set(ca, client);
      void relay(request, response, client, new URL(`https://${nodesHost}:${node}${path}${search}`));
    } else if (pathname === '/vault.json')
      send(response, 200, '.json', JSON.stringify(settingsOf(profile())));
    else void sendFile(response, pathname === '/' ? '/index.html' : pathname);
  };
  const server = createServer((request, response) => {
    // Catch errors of the handler. (Attack: any page that this browser visits asks for "//" or port 99999,
    // and an exception here would end the process.)
    try {
      handle(request, response);
    } catch (error) {
      send(
        response,
        400,
        '.txt',
        `This request cannot be answered: ${error instanceof Error ? error.message : 'unknown'}\n`,
      );
    }
  });
  const listener = await listen(server, { host, port });
  return async () => {
    for (const client of clients.values()) await client.close();
    await listener.close(0);
  };
}

/** Returns the settings in the format that src/backup/web/settings.ts reads. */
function settingsOf({ accounts, tenant, entryFile, rootFile, urls }: v.Output<typeof profileFields>): object {
  const keys =
    rootFile === undefined
      ? { entry: readFileSync(entryFile ?? '', 'utf8') }
      : { root: readFileSync(rootFile, 'utf8'), urls };
  return { ...keys, tenant, issuer: accounts, clientId: CLIENT_ID, allowSimulated: true, relay: 'relay/' };
}

function send(response: ServerResponse, status: number, extension: string, body: string | Uint8Array): void {
  response.writeHead(status, {
    'content-type': TYPES[extension] ?? 'text/plain',
    'cache-control': 'no-cache',
    'content-security-policy': "frame-ancestors 'none'",
    'x-content-type-options': 'nosniff',
  });
  response.end(body);
}

async function sendFile(response: ServerResponse, pathname: string): Promise<void> {
  const body = await readFile(join(FILES, normalize(pathname))).catch(() => undefined);
  if (body !== undefined) send(response, 200, extname(pathname), body);
  else if (pathname === '/index.html') send(response, 503, '.txt', NOT_BUILT);
  else send(response, 404, '.txt', 'There is no such page.\n');
}

async function relay(
  request: IncomingMessage,
  response: ServerResponse,
  client: HttpClient,
  to: URL,
): Promise<void> {
  // The header `origin` goes along, so the node decides which other pages may read its answer.
  const { host: _, ...headers } = request.headers;
  const closed = new AbortController();
  response.on('close', () => closed.abort());
  try {
    const answer = await client.request(to.href, {
      method: request.method,
      headers,
      body: request,
      signal: closed.signal,
    });
    await pipeline(answer.body, response.writeHead(answer.status, answer.headers));
  } catch {
    if (!response.headersSent) send(response, 502, '.txt', 'The node does not answer.\n');
  }
}
