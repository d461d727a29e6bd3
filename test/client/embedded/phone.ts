/** A phone with one engine, a fleet in memory and a real store. Its network and its disk fail on request. */
import '../fast-signatures.ts';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll } from 'vitest';
import { type Fetch, generateKey } from '../../../src/client/index.ts';
import type { HistoryHandler } from '../../../src/client/platforms/backend/history/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { type ObjectStore, startStore } from '../../backup/s3/object-store.ts';
import { handlerFor } from '../history/metered.ts';
import { newFolder } from '../history/samples.ts';
import { Host, type Remote } from './host.ts';

export const SERVER = 'https://app.invalid/history';
let store: ObjectStore;
let handler: HistoryHandler;

beforeAll(async () => {
  store = await startStore('minio');
  handler = await handlerFor(store, 'histories', Number.POSITIVE_INFINITY);
});
afterAll(() => store?.[Symbol.asyncDispose]());

export class Phone {
  readonly home = newFolder();
  readonly fleet: MemoryFleet;
  readonly host: Host;
  /** Sees each request. With true, that gets no answer, and takes a moment to stop. */
  stalls: (url: string, init: RequestInit) => boolean = () => false;
  /** Gives the name of the error with which a call of the disk fails. */
  fails: (call: string, path: string) => string | false = () => false;
  isOffline: (url: string) => boolean = () => false;
  lacksMemory = false;

  constructor(fleet = new MemoryFleet()) {
    this.fleet = fleet;
    const { fetch: toFleet, argon2id, clock } = fleet.optionsFor('anybody');
    const route: Fetch = async (url, init) => {
      if (this.isOffline(url)) throw new Error('offline');
      if (this.stalls(url, init)) {
        await once(init.signal!, 'abort');
        throw new Error(await sleep(30, 'cancelled'));
      }
      if (url === SERVER)
        return handler.handle(new Request(url, init), new Headers(init.headers).get('user'));
      if (url.startsWith(store.settings.endpoint.origin)) return fetch(url, init);
      return toFleet(url, { ...init, body: String(init.body) });
    };
    const onFile = (call: string, path: string) => {
      const errno = this.fails(call, path);
      if (errno) throw new Error(`${errno}: ${call} ${path}`);
    };
    const hash: typeof argon2id = (...given) =>
      this.lacksMemory ? Promise.reject(new Error('out of memory')) : argon2id!(...given);
    this.host = new Host({ fetch: route, argon2id: hash, clock, onFile });
  }

  openRequests(method = 'fetch'): number {
    return [...this.host.open.values()].filter((request) => request.method === method).length;
  }

  /** Waits until the engine awaits nothing from its host, and so can do nothing more. */
  async idle(): Promise<void> {
    do {
      await Promise.all([...this.host.open.values()].map(({ ended }) => ended));
      await setImmediate();
    } while (this.host.open.size > 0);
  }

  async signUp(): Promise<Person> {
    const person = new Person(this, randomUUID(), generateKey());
    await person.connect();
    await person.vault.call('vault.store', { passcode: person.passcode, key: person.key });
    return person;
  }
}

export class Person {
  readonly phone: Phone;
  readonly data: string;
  readonly marks: string[] = [];
  user: string;
  key: string;
  passcode = '83120465';
  vault!: Remote;
  history!: Remote;

  constructor(phone: Phone, user: string, key: string) {
    this.phone = phone;
    this.user = user;
    this.key = key;
    this.data = join(phone.home, user);
    mkdirSync(join(this.data, 'media'), { recursive: true });
  }

  async connect(changed: object = {}, signal?: AbortSignal): Promise<void> {
    const { fleet, host, home } = this.phone;
    const { profile, login } = fleet.optionsFor(this.user);
    const args = {
      profile: JSON.stringify(profile),
      folder: home,
      patienceMs: 300_000,
      login: ({ nonce, clientKey }: Record<'nonce' | 'clientKey', string>) =>
        login({ nonce, clientKey: JSON.parse(clientKey) }),
    };
    this.vault = await host.root.create('holdfast.connect', { ...args, ...changed }, signal);
    await this.openHistory();
  }

  async openHistory(changed: object = {}): Promise<void> {
    const args = { key: this.key, url: SERVER, headers: () => ({ user: this.user }), ...changed };
    this.history = await this.vault.create('vault.openHistory', args);
  }

  write(name: string, content: string | Uint8Array = name): void {
    mkdirSync(dirname(join(this.data, name)), { recursive: true });
    writeFileSync(join(this.data, name), content);
  }

  get items(): object[] {
    return [
      { name: 'media', file: join(this.data, 'media') },
      { name: 'db', file: join(this.data, 'db'), inPlace: true },
    ];
  }

  backUp(args: object = {}, signal?: AbortSignal) {
    this.marks.push(randomUUID());
    return this.history.call('history.backup', { items: this.items, marks: this.marks, ...args }, signal);
  }
}
