/**
 * The public listener of a witness: everybody reads its log here, and other logs ask for cosignatures. It is
 * HTTPS, open to any web page, with the limits of http/https-server.ts. Everything that it serves is
 * self-authenticating. Whoever controls it can only withhold data or serve old data.
 *
 *   GET  /checkpoint  /tile/...                    c2sp.org/tlog-tiles; only if the witness keeps a log
 *   GET  /policy  /roots/<version>.root.json       the admission policy; the roots
 *   GET  /waiting                                  the images that the newest entry lists as waiting
 *   GET  /head/<change>/<nonce>                    the newest tree, signed for a host that is to accept that change
 *   GET  /heartbeat/<nonce>                        the newest root, signed for a cosigner that watches this witness
 *   POST /add-checkpoint  /sign-subtree            c2sp.org/tlog-witness
 *   GET  /<SHA-256 of an origin, hex>/checkpoint   the latest cosigned checkpoint of that log
 *   GET  /<the same>/silence/<witness>             what this cosigner has heard of that log's witness
 *   GET  /health  /ready
 *   GET  /installation                             what an installer has put on this host, for `holdfast doctor`
 *
 * The body of a POST has at most 128 KiB.
 */
import cors from 'cors';
import type { Express, Request, Response } from 'express';
import helmet from 'helmet';
import type { Listener } from '#platform/http';
import { INSTALLATION_PATH, readInstallation } from '#platform/installation';
import {
  createApp,
  errorHandler,
  type HttpsServerOptions,
  limitRate,
  notFoundHandler,
  serveHttps,
  textBody,
} from '#platform/server';
import { fail, toId } from '#protocol/base';
import { formatSignatureLine } from '#protocol/notes';
import { parseTilePath, TILE_WIDTH } from '../../tiles/tile.ts';
import type { CosignResponse, LogPort, WitnessPort } from './ports.ts';

/** Enough for 63 lines of proof and sixteen post-quantum signatures. */
const CHECKPOINT_BYTES_MAX = 128 * 1024;

const TEXT = 'text/plain; charset=utf-8';
/**
 * `forever` for full tiles, which never change. `shortly` for partial tiles, which a wider one replaces.
 * `never` for data that is soon outdated.
 */
const CACHE_CONTROL = {
  forever: 'public, max-age=31536000, immutable',
  shortly: 'public, max-age=60',
  never: 'no-cache',
} as const;

function send(
  response: Response,
  type: string,
  cached: keyof typeof CACHE_CONTROL,
  body: string | Uint8Array | undefined,
): void {
  if (body === undefined) fail('not-found', 'there is nothing on this path');
  response.setHeader('cache-control', CACHE_CONTROL[cached]);
  response.type(type).send(typeof body === 'string' ? body : Buffer.from(body ?? []));
}

function addLogRoutes(app: Express, log: LogPort): void {
  app.get('/checkpoint', async (_, response) => send(response, TEXT, 'never', await log.checkpoint()));
  app.get('/tile/{*path}', async ({ path }, response) => {
    const tile = parseTilePath(path.slice(1));
    send(
      response,
      'application/octet-stream',
      tile.width === TILE_WIDTH ? 'forever' : 'shortly',
      await log.tile(tile),
    );
  });
  app.get('/policy', (_, response) =>
    send(response, 'application/json', 'shortly', JSON.stringify(log.policy())),
  );
  app.get('/waiting', (_, response) =>
    send(response, 'application/json', 'never', JSON.stringify(log.metrics().waiting)),
  );
  app.get('/head/:change/:nonce', async ({ params }, response) =>
    send(response, TEXT, 'never', await log.head(toId(params.nonce), toId(params.change))),
  );
  app.get('/heartbeat/:nonce', async ({ params }, response) =>
    send(response, TEXT, 'never', await log.heartbeat(toId(params.nonce))),
  );
  app.get('/roots/:file', ({ params }, response) => {
    const [, version] = /^([1-9][0-9]{0,8})\.root\.json$/.exec(params.file) ?? [];
    send(
      response,
      'application/json',
      'shortly',
      version === undefined ? undefined : log.root(Number(version)),
    );
  });
}

function sendCosignatures(response: Response, cosigned: CosignResponse): void {
  response.setHeader('cache-control', CACHE_CONTROL.never);
  if ('lines' in cosigned)
    response.type(TEXT).send(cosigned.lines.map((line) => `${formatSignatureLine(line)}\n`).join(''));
  // Uses Node's own functions, because Express would add a character set, which this content type does not
  // have.
  else if (cosigned.status === 409)
    response.writeHead(409, { 'content-type': 'text/x.tlog.size' }).end(`${cosigned.size}\n`);
  else response.status(cosigned.status).type(TEXT).send(`${cosigned.why}\n`);
}

function addWitnessRoutes(app: Express, witness: WitnessPort): void {
  app.post(
    '/add-checkpoint',
    ...textBody(CHECKPOINT_BYTES_MAX),
    async ({ body }: Request, response: Response) => {
      sendCosignatures(response, await witness.addCheckpoint(body as string));
    },
  );
  app.post('/sign-subtree', ...textBody(CHECKPOINT_BYTES_MAX), ({ body }: Request, response: Response) => {
    sendCosignatures(response, witness.signSubtree(body as string));
  });
  app.get('/:origin/checkpoint', async ({ params }, response) => {
    send(response, TEXT, 'shortly', await witness.cosignedCheckpoint(toId(params.origin)));
  });
  app.get('/:origin/silence/:witness', async ({ params }, response) => {
    const report = await witness.silence(toId(params.origin), toId(params.witness));
    send(response, 'application/json', 'never', report && JSON.stringify(report));
  });
  app.get('/health', (_, response) => {
    const alive = witness.tokenState() !== 'dead';
    response.status(alive ? 200 : 503).json({ alive });
  });
  app.get('/ready', (_, response) => {
    const ready = witness.tokenState() === 'up';
    response.status(ready ? 200 : 503).json({ ready });
  });
}

/** @param log undefined if the witness keeps no log */
export function startWitnessListener(
  witness: WitnessPort,
  log: LogPort | undefined,
  options: HttpsServerOptions & { readonly configFile?: string | undefined },
): Promise<Listener> {
  const app = createApp(options);
  app.use(helmet({ crossOriginResourcePolicy: { policy: 'cross-origin' } }));
  app.use(
    cors({
      origin: '*',
      methods: ['GET', 'POST'],
      allowedHeaders: ['content-type'],
      exposedHeaders: ['x-request-id'],
      maxAge: 600,
    }),
  );
  app.use(limitRate(options.requestsPerMinute));
  if (log !== undefined) addLogRoutes(app, log);
  const { configFile } = options;
  if (configFile !== undefined)
    app.get(INSTALLATION_PATH, (_, response) =>
      send(
        response,
        'application/json',
        'never',
        JSON.stringify({ installed: readInstallation(configFile) }),
      ),
    );
  addWitnessRoutes(app, witness);
  app.use(notFoundHandler);
  app.use(errorHandler(options.logger));
  return serveHttps(app, options);
}
