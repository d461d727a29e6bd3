/** A phone with one engine, a fleet in memory and a real store. Its network and its disk fail on request. */
import '../fast-signatures.ts';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Fetch } from '../../../src/client/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { newFolder } from '../history/samples.ts';
import { Host, type Remote } from './host.ts';
import { SERVER, withServer } from './server.ts';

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
      return withServer(toFleet!)(url, init);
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
    const person = new Person(this, randomUUID());
    await person.open();
    expect(await person.call('turnOn', { passcode: person.passcode })).toMatchObject({ kind: 'done' });
    return person;
  }
}

/** A person's account and backups on a phone. */
export class Person {
  readonly phone: Phone;
  readonly data: string;
  readonly #keyStore = new Map<string, string>();
  user: string;
  passcode = '83120465';
  /** Whether the account gets the app's server too, as in an app that began without a fleet. */
  hasServer = false;
  account!: Remote;
  backups!: Remote;

  constructor(phone: Phone, user: string) {
    this.phone = phone;
    this.user = user;
    this.data = join(phone.home, user);
    mkdirSync(join(this.data, 'media'), { recursive: true });
  }

  /** The arguments of `holdfast.openBackupAccount`. */
  get accountArguments(): object {
    const { profile, login } = this.phone.fleet.optionsFor(this.user);
    return {
      ...(this.hasServer && { url: SERVER, headers: () => ({ user: this.user }) }),
      profile: JSON.stringify(profile),
      folder: this.phone.home,
      userId: this.user,
      patienceMs: 300_000,
      keyStore: ({ name, text }: { name: string; text?: string }) =>
        text === undefined ? (this.#keyStore.get(name) ?? null) : void this.#keyStore.set(name, text),
      verifyPerson: () => true,
      onState() {},
      login: ({ nonce, clientKey }: Record<'nonce' | 'clientKey', string>) =>
        login({ nonce, clientKey: JSON.parse(clientKey) }),
    };
  }

  async open(changed: object = {}): Promise<void> {
    const args = { ...this.accountArguments, ...changed };
    this.account = await this.phone.host.root.create('holdfast.openBackupAccount', args);
    await this.openBackups();
  }

  async openBackups(): Promise<void> {
    const args = { url: SERVER, folder: this.data, headers: () => ({ user: this.user }), onState() {} };
    this.backups = await this.account.create('backupAccount.openBackups', args);
  }

  /** Calls a method of the account. */
  call(name: string, args: object = {}, signal?: AbortSignal) {
    return this.account.call(`backupAccount.${name}`, args, signal);
  }

  backUp(args: object = {}, signal?: AbortSignal) {
    return this.backups.call('backups.backUp', args, signal);
  }

  write(name: string, content: string | Uint8Array = name): void {
    mkdirSync(dirname(join(this.data, name)), { recursive: true });
    writeFileSync(join(this.data, name), content);
  }
}
