/** All that an app talks to: a logged fleet, MinIO, and the app's own server. That also plays the passkey. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { HistoryHandler } from '../../src/client/platforms/backend/history/index.ts';
import { type ObjectStore, startStore } from '../backup/s3/object-store.ts';
import { handlerFor } from '../client/history/metered.ts';
import { passkeyCallbacks } from '../compat/embedded/passkeys.ts';
import { TestFleet, withTenant } from '../e2e/fleet.ts';
import { Gate } from './gate.ts';

/** An app is started as `COMMAND STEP FILE`, where the file has this JSON. It prints its result as a last line of JSON. */
export interface Settings {
  readonly profile: string;
  /** The authority of the nodes' certificates, in PEM. */
  readonly caFile: string;
  /** The app's server. It takes POST requests with `authorization: Bearer USER`. */
  readonly server: string;
  readonly user: string;
  readonly passcode: string;
  /** For the SDK's state. It does not exist yet. */
  readonly folder: string;
  /** Has `messages.db` and the folder `media`, or gets them. */
  readonly data: string;
}

export type Command = readonly [program: string, ...args: string[]];

export class Backend {
  readonly fleet: TestFleet;
  readonly gate: Gate;
  /** By their paths. Each takes the body and the user, and gives the body of the answer. */
  readonly routes = new Map<string, (body: string, user: string) => Promise<string>>();
  readonly #store: ObjectStore;
  readonly #server = createServer({ keepAliveTimeout: 600_000 });

  /**
   * @param hasGate false for a benchmark
   * @param tenant settings of the tenant, for every node
   */
  static async up(hasGate = true, tenant = {}): Promise<Backend> {
    const [fleet, store] = await Promise.all([
      TestFleet.up(
        3,
        (name, config) => (name === 'accounts' ? config : withTenant(config, tenant)),
        'over-the-air',
      ),
      startStore('minio'),
    ]);
    const gate = new Gate();
    const endpoint = hasGate ? await gate.listen(store.settings.endpoint) : store.settings.endpoint;
    const handler = await handlerFor(
      { ...store, settings: { ...store.settings, endpoint } },
      'histories',
      1e11,
    );
    const backend = new Backend(fleet, store, gate, handler);
    await once(backend.#server.listen(0, '127.0.0.1'), 'listening');
    return backend;
  }

  private constructor(fleet: TestFleet, store: ObjectStore, gate: Gate, histories: HistoryHandler) {
    this.fleet = fleet;
    this.gate = gate;
    this.#store = store;
    this.routes.set('/login', async (clientKey, user) => {
      const body = JSON.stringify({ user, clientKey: JSON.parse(clientKey) });
      const init = { method: 'POST', headers: { connection: 'close' }, body };
      return (await (await fleet.fetch(`${fleet.profile.accounts}/login`, init)).json()).pass;
    });
    for (const [name, ask] of Object.entries(passkeyCallbacks()))
      this.routes.set(`/${name}`, async (options) => JSON.stringify(await ask(JSON.parse(options) as never)));

    const answer = async (path: string, body: string, user: string): Promise<Response> =>
      path === '/history'
        ? histories.handle(new Request('https://app.invalid', { method: 'POST', body }), user)
        : new Response(await this.routes.get(path)!(body, user));
    this.#server.on('request', (request, response) => {
      void text(request)
        .then((body) => answer(request.url!, body, request.headers.authorization?.split(' ')[1] ?? ''))
        .catch((error) => new Response(String(error), { status: 500 }))
        .then(async (given) => response.writeHead(given.status).end(await given.text()));
    });
  }

  newDevice(user: string): Settings {
    const { profile, folder } = this.fleet;
    const home = mkdtempSync(join(folder, 'phone-'));
    return {
      profile: JSON.stringify({ ...profile, root: readFileSync(join(folder, 'root.json'), 'utf8') }),
      caFile: profile.caFile,
      server: `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`,
      user,
      passcode: 'Tea for 7 gnus, süß 🦬',
      folder: join(home, 'Application Support/holdfast'),
      data: join(home, 'data'),
    };
  }

  async down(): Promise<void> {
    this.#server.close().closeAllConnections();
    this.gate.close();
    await Promise.all([this.fleet.down(), this.#store[Symbol.asyncDispose]()]);
  }
}

export function startApp([program, ...args]: Command, step: string, settings: Settings) {
  const file = join(settings.data, '../settings.json');
  writeFileSync(file, JSON.stringify(settings));
  const child = spawn(program, [...args, step, file], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, LC_ALL: 'C.UTF-8' },
    timeout: 900_000,
  });
  const result = Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]).then(
    ([output, errors, [code, signal]]) => {
      if (code !== 0) throw new Error(`${step} ended with ${code ?? signal}: ${output}${errors}`);
      if ((output + errors).includes('gnus')) throw new Error(`${step} has logged the passcode`);
      return JSON.parse(output.trim().split('\n').at(-1)!);
    },
  );
  return { child, result };
}

export const runApp = (...args: Parameters<typeof startApp>) => startApp(...args).result;
