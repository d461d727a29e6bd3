/** A `Phone` whose SDK, SQLite and files are in a worker of Chromium. Killing it closes its tab. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { DatabaseSync } from 'node:sqlite';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import type { BackupsOptions } from '../../../../src/client/history.ts';
import { Messenger, SCHEMA } from '../../backups/messenger.ts';
import type { World } from '../../backups/world.ts';
import { ask, askSync } from './driver.ts';
import type { Commands, Surroundings } from './phone-program.ts';
import { decode, encode, outcomeOf, resultOf } from './wire.ts';

const phones = new Map<number, BrowserPhone>();
let serial = 0;

const server = createServer(async (request, response) => {
  const phone = phones.get(Number(request.url?.slice(1)));
  const body = await text(request).catch(() => undefined);
  if (phone === undefined || body === undefined) return void response.destroy();
  const answer = await phone.answerCall(...(decode(body) as [string, never[]]));
  response.setHeader('access-control-allow-origin', '*').end(encode(answer));
}).listen(0, '127.0.0.1');
await once(server.unref(), 'listening');

export class BrowserPhone extends Messenger {
  readonly #id = ++serial;
  #onStopped: (() => void) | undefined;

  constructor(world: World, options: Partial<BackupsOptions> = {}) {
    super(world, options);
    phones.set(this.#id, this);
    onTestFinished(async () => {
      phones.delete(this.#id);
      await ask({ name: 'close', profileId: this.#id });
    });
    this.account = this.#proxyOf('account');
    this.backups = this.#proxyOf('backups');
    this.restart();
  }

  restart(): void {
    askSync({ name: 'open', profileId: this.#id });
    this.#runSync('start', {
      url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${this.#id}`,
      userId: this.userId,
      profile: this.world.fleet.optionsFor('dana').profile as object,
      schema: SCHEMA,
      hasScreenLock: this.hasScreenLock,
      options: this.options,
    });
  }

  /** Serves the worker's calls of the storage, the fleet and the app. */
  async answerCall(name: string, given: never[]) {
    const { login, fetch } = this.world.fleet.optionsFor('dana');
    const calls = {
      ...this.world.bucket.storage(),
      login: this.login ?? login,
      verifyPerson: this.verifyPerson,
      fetch: async (url: string, init: RequestInit) => {
        this.fleetRequests += 1;
        const response = (await fetch(url, init)) as Response;
        return { status: response.status, text: await response.text() };
      },
      refused: () => {
        this.refusesRestored = false;
      },
      stopped: () => this.#onStopped?.(),
    };
    const outcome = await outcomeOf(() => Reflect.get(calls, name)(...given));
    return { ...outcome, surroundings: this.#surroundings };
  }

  async killedAfter(steps: number, work: () => Promise<unknown>): Promise<boolean> {
    const stopped = new Promise<true>((resolve) => {
      this.#onStopped = () => resolve(true);
    });
    this.#runSync('stopAfter', steps);
    const isKilled = await Promise.race([stopped, work().then(() => false)]);
    this.restart();
    return isKilled;
  }

  /** This app attaches no second database, whatever a scenario sets. */
  get hasArchive(): boolean {
    return false;
  }

  set hasArchive(_: boolean) {
    // See the getter.
  }

  get database(): DatabaseSync {
    const prepare = (sql: string) => ({
      all: (...values: unknown[]) => this.#runSync('select', sql, values),
      get: (...values: unknown[]) => this.#runSync('select', sql, values)[0],
    });
    return { exec: (sql: string) => this.#runSync('exec', sql), prepare } as never;
  }

  close(): void {
    this.#runSync('close');
  }

  write(name: string, content: Uint8Array | string): void {
    this.#runSync('write', name, Buffer.from(content));
  }

  read(name: string): Buffer {
    return Buffer.from(this.#runSync('read', name));
  }

  has(name: string): boolean {
    return this.#runSync('has', name);
  }

  remove(...names: string[]): void {
    for (const name of names) this.#runSync('remove', name);
  }

  namesIn(folder: string): string[] {
    return this.#runSync('namesIn', folder);
  }

  /** Makes a phone with a copy of this one's folder and database. */
  async clone(): Promise<BrowserPhone> {
    const clone = (await this.world.phone(this.options)) as unknown as BrowserPhone;
    clone.#runSync('importAll', this.#runSync('exportAll') as never);
    clone.restart();
    return clone;
  }

  get #surroundings(): Surroundings {
    return { nowMs: this.world.fleet.nowMs + this.clockOffsetMs, refusesRestored: this.refusesRestored };
  }

  #jobOf(name: string, given: unknown[]) {
    const command = encode({ name, given, surroundings: this.#surroundings });
    return { name: 'run', profileId: this.#id, text: command } as const;
  }

  #runSync<Name extends keyof Commands>(
    name: Name,
    ...given: Parameters<Commands[Name]>
  ): Awaited<ReturnType<Commands[Name]>> {
    return resultOf(decode(askSync(this.#jobOf(name, given))));
  }

  /** Replaces a signal by a number, under which the worker keeps a signal of its own. */
  #withSignalId(given: unknown): unknown {
    const { signal, ...rest } = Object(given) as { signal?: AbortSignal };
    if (signal === undefined) return given;
    const signalId = ++serial;
    const abort = () => this.#runSync('abort', signalId);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    return { ...rest, signalId };
  }

  #proxyOf(owner: string): never {
    const call = async (method: string, given: unknown[]) => {
      const sent = given.slice(0, given.findLastIndex((one) => one !== undefined) + 1);
      const job = this.#jobOf('call', [owner, method, sent.map((one) => this.#withSignalId(one))]);
      return resultOf(decode(await ask(job)));
    };
    const get = (_: object, name: string) =>
      name === 'state' ? this.#runSync('state', owner) : (...given: unknown[]) => call(name, given);
    return new Proxy({}, { get }) as never;
  }
}
