/** An app that uses `connect` and a history of files, as in React Native. Its disk fails on request. */
import '../fast-signatures.ts';
import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { generateKey } from '../../../src/client/index.ts';
import { connectMobile, type MobileVault } from '../../../src/client/platforms/mobile/connect.ts';
import type { FileHistory } from '../../../src/client/platforms/mobile/file-history.ts';
import type { DeviceFiles } from '../../../src/client/platforms/mobile/files.ts';
import type { MobilePlatform } from '../../../src/client/platforms/mobile/platform.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { newFolder } from '../history/samples.ts';
import { files, primitives } from './native.ts';
import { SERVER, withServer } from './server.ts';

export const nodeDevice: DeviceFiles = {
  ...files,
  stat: (path, followsLinks) => JSON.parse(files.stat(path, followsLinks)),
  list: (folder) => JSON.parse(files.list(folder)),
  space: (folder) => JSON.parse(files.space(folder)),
  sync: async () => undefined,
};

export class Device {
  readonly home = newFolder();
  readonly fleet: MemoryFleet;
  readonly platform: MobilePlatform;
  /** Gives the name of the error with which a call of the disk fails. */
  fails: (call: string, path: string) => string | false = () => false;

  constructor(fleet = new MemoryFleet()) {
    this.fleet = fleet;
    const { fetch, argon2id } = fleet.optionsFor('anybody');
    const calls = Object.entries(nodeDevice).map(([name, call]) => [name, this.#failing(name, call)]);
    const files = Object.fromEntries(calls);
    this.platform = { primitives, argon2id: argon2id!, fetch: withServer(fetch!), files };
  }

  #failing(name: string, call: (...args: unknown[]) => unknown) {
    return (path: string, ...rest: unknown[]) => {
      const code = this.fails(name, path);
      if (code) throw Object.assign(new Error(`${code}: ${name} ${path}`), { code });
      return call(path, ...rest);
    };
  }

  async signUp(): Promise<FileHistoryApp> {
    const app = new FileHistoryApp(this, randomUUID(), generateKey());
    await app.connect();
    await app.vault.store('83120465', app.key);
    return app;
  }
}

export class FileHistoryApp {
  readonly phone: Device;
  readonly user: string;
  readonly key: string;
  readonly data: string;
  readonly #marks: string[] = [];
  vault!: MobileVault;
  history!: FileHistory;

  constructor(phone: Device, user: string, key: string) {
    this.phone = phone;
    this.user = user;
    this.key = key;
    this.data = join(phone.home, user);
    mkdirSync(join(this.data, 'media'), { recursive: true });
  }

  async connect({ folder = this.phone.home } = {}): Promise<void> {
    const { profile, login, clock } = this.phone.fleet.optionsFor(this.user);
    const options = { profile, login, clock: clock!, folder, patienceMs: 300_000 };
    this.vault = await connectMobile(this.phone.platform, options);
    this.history = this.vault.openHistory({
      key: this.key,
      url: SERVER,
      headers: () => ({ user: this.user }),
    });
  }

  write(name: string, content: string | Uint8Array = name): void {
    mkdirSync(dirname(join(this.data, name)), { recursive: true });
    writeFileSync(join(this.data, name), content);
  }

  backUp(options: { skipUnreadable?: boolean; signal?: AbortSignal } = {}) {
    const items = [
      { name: 'media', file: join(this.data, 'media') },
      { name: 'db', file: join(this.data, 'db'), inPlace: true },
    ];
    this.#marks.push(randomUUID());
    return this.history.backup(items, { marks: this.#marks, ...options });
  }
}
