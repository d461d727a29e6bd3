/**
 * Opens the `BackupAccount` of a device in a fixture, with each platform's own key store. The release's code does so
 * for writers/backup-accounts-program.ts, and today's code for the tests. Each person is named after their platform.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type * as Sdk from '../../src/client/index.ts';
import type * as NodeSdk from '../../src/client/platforms/node/index.ts';
import type * as ReactNativeSdk from '../../src/client/platforms/react-native/index.ts';
import type * as Embedded from '../client/embedded/host.ts';
import type * as Doubles from '../native/react-native/libraries.ts';
import { sdkEntry } from '../sdk-entry.ts';

export const PLATFORMS = ['node', 'react-native', 'embedded'] as const;
export type Platform = (typeof PLATFORMS)[number];

export interface Device {
  /** The checkout whose code runs. */
  readonly checkout: string;
  /** Has all that the device keeps. */
  readonly folder: string;
  readonly profile: Sdk.Profile;
  readonly fetch: Sdk.Fetch;
  readonly clock: () => number;
  readonly login: (request: Sdk.LoginRequest) => Promise<string>;
}

export type Account = Pick<
  Sdk.BackupAccount,
  'refreshIfDue' | 'turnOn' | 'reportLostDevice' | 'keysForRestore' | 'exportKey' | 'changePasscode'
>;

const patienceMs = 120_000;
const verifyPerson = (): boolean => true;

/** The items of a phone's secure storage, which a file keeps between programs. */
class Items extends Map<string, string> {
  readonly #file: string;

  constructor(folder: string) {
    super();
    mkdirSync(folder, { recursive: true });
    this.#file = join(folder, 'secure-items.json');
    const saved = existsSync(this.#file) ? JSON.parse(readFileSync(this.#file, 'utf8')) : {};
    for (const [name, text] of Object.entries<string>(saved)) super.set(name, text);
  }

  override set(name: string, text: string): this {
    super.set(name, text);
    this.#save();
    return this;
  }

  override delete(name: string): boolean {
    const existed = super.delete(name);
    this.#save();
    return existed;
  }

  #save(): void {
    writeFileSync(this.#file, JSON.stringify(Object.fromEntries(this), null, 2));
  }
}

/** Uses the default stores, so it sets `XDG_STATE_HOME` of this process to the device's folder. */
export async function openInNode({ checkout, folder, ...options }: Device): Promise<Sdk.BackupAccount> {
  const sdk: typeof NodeSdk = await import(sdkEntry('/node', checkout));
  process.env['XDG_STATE_HOME'] = folder;
  return sdk.openBackupAccount({ ...options, userId: 'node', patienceMs, verifyPerson });
}

async function openInReactNative({ checkout, folder, fetch, ...options }: Device): Promise<Account> {
  const sdk: typeof ReactNativeSdk = await import(sdkEntry('/react-native', checkout));
  const doubles: typeof Doubles = await import(join(checkout, 'test/native/react-native/libraries.ts'));
  const libraries = doubles.librariesWith(folder, fetch);
  libraries.secureStore.memory = new Items(folder);
  return sdk.openBackupAccount({
    ...options,
    userId: 'react-native',
    folder,
    libraries,
    patienceMs,
    verifyPerson,
  });
}

async function openEmbedded({ checkout, folder, profile, fetch, clock, login }: Device): Promise<Account> {
  const { Host }: typeof Embedded = await import(join(checkout, 'test/client/embedded/host.ts'));
  const items = new Items(folder);
  const remote = await new Host({ fetch, clock }).root.create('holdfast.openBackupAccount', {
    profile: JSON.stringify(profile),
    folder,
    userId: 'embedded',
    patienceMs,
    verifyPerson,
    keyStore: ({ name, text }: { name: string; text?: string }) =>
      text === undefined ? (items.get(name) ?? null) : void items.set(name, text),
    onState: () => undefined,
    login: ({ nonce, clientKey }: { nonce: string; clientKey: string }) =>
      login({ nonce, clientKey: JSON.parse(clientKey) }),
  });
  const call = (name: string, args: object = {}) => remote.call(`backupAccount.${name}`, args);
  return {
    refreshIfDue: () => call('refreshIfDue'),
    turnOn: (method) => call('turnOn', method),
    reportLostDevice: (newPasscode, options) => call('reportLostDevice', { newPasscode, ...options }),
    keysForRestore: () => call('keysForRestore'),
    exportKey: () => call('exportKey'),
    changePasscode: (passcode) => call('changePasscode', { passcode }),
  };
}

export const OPEN_ON: Readonly<Record<Platform, (device: Device) => Promise<Account>>> = {
  node: openInNode,
  'react-native': openInReactNative,
  embedded: openEmbedded,
};
