/** One person's storage and fleet, and devices that run an app with or without the fleet's profile. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { parseKey } from '../../../../src/client/account/actions/typed-key.ts';
import { AccountStorage } from '../../../../src/client/account/storage/account-storage.ts';
import { epochOf } from '../../../../src/client/history/format/key-objects.ts';
import { type HistoryStorage, memoryStorage } from '../../../../src/client/history.ts';
import {
  type ActionResult,
  type BackupAccount,
  type BackupAccountOptions,
  type ConfirmOptions,
  HoldfastError,
  memoryTexts,
  openBackupAccount,
} from '../../../../src/client/index.ts';
import { openBackups } from '../../../../src/client/platforms/node/history/index.ts';
import { MemoryFleet } from '../../../../src/client/platforms/testing/index.ts';
import { expectConsistent } from '../consistency.ts';

export const PASSCODE = '83120465';
export const PASSKEYS = {
  relyingParty: { id: 'vault.example', name: 'App' },
  user: { name: 'dana', displayName: 'Dana' },
};
export const idOf = (paper: string): string => epochOf(parseKey(paper)).keyId;

/** Runs an action for a person who agrees to each question. */
export async function agreeing(
  action: (options: ConfirmOptions) => Promise<ActionResult>,
): Promise<ActionResult> {
  let result = await action({});
  while (result.kind === 'confirm') result = await action({ accept: result.losses });
  return result;
}

export class World {
  readonly objects = new Map<string, Uint8Array>();
  readonly honest = memoryStorage(this.objects);
  /** What somebody with the login and a key can write. */
  readonly thief = new AccountStorage(this.honest, undefined);
  readonly folder = mkdtempSync(join(tmpdir(), 'holdfast-without-fleet-'));
  /** The objects that listings leave out. */
  hides: (name: string) => boolean = () => false;
  /** The requests that fail. */
  fails: (operation: 'put' | 'list' | 'get', name: string) => boolean = () => false;
  /** Whether the server refuses the folder `keys/`, as one that was written for release 0.9 may. */
  refusesKeys = false;
  #fleet: MemoryFleet | undefined;

  readonly remote: HistoryStorage = {
    ...this.honest,
    put: async (name, ...rest) => {
      if (this.fails('put', name)) throw new Error('the put fails');
      await this.honest.put(name, ...rest);
    },
    get: async (name, ...rest) => {
      if (this.fails('get', name)) throw new Error('the download fails');
      return this.honest.get(name, ...rest);
    },
    list: async (prefix, call) => {
      if (this.refusesKeys && prefix === 'keys/') throw new HoldfastError('configuration', 'HTTP 403');
      if (this.fails('list', prefix)) throw new Error('the listing fails');
      return (await this.honest.list(prefix, call)).filter(({ name }) => !this.hides(name));
    },
  };

  constructor() {
    onTestFinished(() => rmSync(this.folder, { recursive: true, force: true }));
  }

  get fleet(): MemoryFleet {
    this.#fleet ??= new MemoryFleet();
    return this.#fleet;
  }

  names(part: string): string[] {
    return [...this.objects.keys()].filter((name) => name.includes(part));
  }

  remove(part: string): void {
    for (const name of this.names(part)) this.objects.delete(name);
  }

  /** Returns a device that has turned backups on, and its printed key. */
  async turnedOn(): Promise<[Phone, string]> {
    const phone = new Phone(this);
    const printedKey = phone.account.newPrintedKey();
    expect(await phone.account.turnOn({ printedKey })).toMatchObject({ kind: 'done' });
    return [phone, printedKey];
  }

  async unlocked(key: string, hasFleet = false): Promise<Phone> {
    const phone = new Phone(this, hasFleet);
    expect(await phone.account.unlock({ key })).toMatchObject({ kind: 'done' });
    return phone;
  }
}

export class Phone {
  account!: BackupAccount;
  hasFleet: boolean;
  isWithOwner = true;
  /** The actions for which the screen lock was shown. */
  readonly verified: string[] = [];
  clockOffsetMs = 0;
  /** How many more calls to its stores and the storage the app makes before it is killed. */
  #callsLeft = Number.POSITIVE_INFINITY;
  readonly #stores = {
    storage: this.#untilKilled(memoryTexts()),
    keyStore: this.#untilKilled(memoryTexts()),
    userId: crypto.randomUUID(),
  };
  readonly #world: World;
  readonly #options: Partial<BackupAccountOptions>;
  readonly #home: string;

  constructor(world: World, hasFleet = false, options: Partial<BackupAccountOptions> = {}) {
    this.#world = world;
    this.#options = options;
    this.#home = join(world.folder, this.#stores.userId);
    this.hasFleet = hasFleet;
    this.restart();
  }

  #untilKilled<T extends object>(store: T): T {
    const guard =
      (call: (...args: unknown[]) => unknown) =>
      (...args: unknown[]) =>
        this.#callsLeft-- > 0 ? call.apply(store, args) : Promise.reject(new Error('the app is killed'));
    return new Proxy(store, {
      get(target, name) {
        const member = Reflect.get(target, name);
        return typeof member === 'function' ? guard(member as Parameters<typeof guard>[0]) : member;
      },
    });
  }

  /** Runs an action, of which nothing is saved or stored after this many calls, and starts the app again. */
  async killAfter(calls: number, action: () => unknown): Promise<void> {
    this.#callsLeft = calls;
    await Promise.try(action).catch((error: unknown) => {
      if (this.#callsLeft >= 0) throw error;
    });
    this.#callsLeft = Number.POSITIVE_INFINITY;
    this.restart();
  }

  restart(hasFleet = this.hasFleet): void {
    this.hasFleet = hasFleet;
    this.account = openBackupAccount({
      clock: () => Date.now() + this.clockOffsetMs,
      ...(hasFleet && this.#world.fleet.optionsFor('dana')),
      ...this.#stores,
      remote: this.#untilKilled(this.#world.remote),
      verifyPerson: ({ action }) => this.verified.push(action) > 0 && this.isWithOwner,
      ...this.#options,
    });
  }

  get backups() {
    mkdirSync(join(this.#home, 'data'), { recursive: true });
    return openBackups({
      account: this.account,
      remote: this.#world.remote,
      folder: join(this.#home, 'data'),
      stateFolder: join(this.#home, 'state'),
      retryDelaysMs: [],
    });
  }

  async backUp(text: string): Promise<string> {
    const { backups } = this;
    writeFileSync(join(this.#home, 'data/note.txt'), text);
    return (await backups.backUp()).kind;
  }

  removeNote(): void {
    rmSync(join(this.#home, 'data/note.txt'));
    writeFileSync(join(this.#home, 'data/other.txt'), 'Other');
  }

  async restore(): Promise<string> {
    const { backups } = this;
    expect(await agreeing((options) => backups.restore(options))).toMatchObject({ kind: 'done' });
    return readFileSync(join(this.#home, 'data/note.txt'), 'utf8');
  }

  /** Refreshes. @returns the screen, and the kinds of the alerts */
  async shows(): Promise<string> {
    const state = await this.account.refresh();
    expectConsistent(state);
    return [state.screen, ...state.alerts.map(({ kind }) => kind)].join(' ');
  }

  /** Tells whether the next backup would use the key of this paper. */
  async uses(paper: string): Promise<boolean> {
    await this.account.refresh();
    return (await this.account.prepareBackup()).key === parseKey(paper);
  }

  async rotate(): Promise<string> {
    const printedKey = this.account.newPrintedKey();
    expect(await this.account.reportLostDevice({ printedKey })).toMatchObject({ kind: 'done' });
    return printedKey;
  }

  async startOver(): Promise<string> {
    const printedKey = this.account.newPrintedKey();
    expect(await this.account.requestReset()).toMatchObject({ kind: 'done' });
    expect(await this.shows()).toMatch(/^reset-ready/);
    expect(await agreeing((options) => this.account.finishReset({ printedKey }, options))).toMatchObject({
      kind: 'done',
    });
    return printedKey;
  }

  /** Updates the app to a version with the fleet, and sets a passcode. */
  async deposit(): Promise<void> {
    this.restart(true);
    expect(await agreeing((options) => this.account.changePasscode(PASSCODE, options))).toMatchObject({
      kind: 'done',
    });
  }
}
