/** Lets the open `Backups` objects of an account take part in signing out, and in turning backups off. */

import { baseNameOf } from '../history/format/manifest.ts';
import type { HistoryStorage } from '../history/storage/storage.ts';
import type { Device } from './device/device.ts';
import type { ConfirmOptions } from './options.ts';
import type { ActionResult } from './results.ts';

/** The part of a `Backups` object that the account uses. */
export interface OpenFolder {
  readonly path: string;
  readonly remote: HistoryStorage;
  hasData(): Promise<boolean>;
  /** @returns a `confirm` result for the person, if data would be left without a backup */
  beforeSignOut(options: ConfirmOptions): Promise<ActionResult | undefined>;
  afterTurnOff(): Promise<void>;
}

const UNCHECKED =
  'The latest changes on this device may have no backup. If you sign out now, all that is only on this device is lost for good.';

/** The part of `AccountRunner` that reads and changes the device's notes. */
interface DeviceAccess {
  peek(): Promise<Device>;
  inTurn(work: (device: Device) => Promise<void>, signal: AbortSignal | undefined): Promise<void>;
}

export class OpenBackups {
  readonly all = new Set<OpenFolder>();
  readonly #account: DeviceAccess;

  constructor(account: DeviceAccess) {
    this.#account = account;
  }

  /** The storage of the newest `Backups` object. */
  get remote(): HistoryStorage | undefined {
    return [...this.all].pop()?.remote;
  }

  /** Tells whether any folder has data. One that cannot be read may have some. */
  async hasData(): Promise<boolean> {
    for (const folder of this.#newest) if (await folder.hasData().catch(() => true)) return true;
    return false;
  }

  /**
   * Notes that this device has data in a folder, for a sign-out in a process that has not opened it. It saves only the
   * last part of the path, because iOS changes the rest at each update of the app.
   */
  async noteInUse(path: string, signal: AbortSignal | undefined): Promise<void> {
    if ((await this.#account.peek()).notes.folders?.includes(baseNameOf(path))) return;
    await this.#account.inTurn(
      (device) => device.note({ folders: [...new Set(device.notes.folders).add(baseNameOf(path))] }),
      signal,
    );
  }

  /** The newest `Backups` object of each folder. An older one may belong to a task that closed its database. */
  get #newest(): Iterable<OpenFolder> {
    return new Map([...this.all].map((folder) => [folder.path, folder])).values();
  }

  /** Backs up each folder. @returns a `confirm` result for the person, if data would be left without a backup */
  async beforeSignOut(options: ConfirmOptions): Promise<ActionResult | undefined> {
    for (const folder of this.#newest) {
      const question = await folder.beforeSignOut(options);
      if (question !== undefined) return question;
    }
    const { accept = [] } = options;
    if (accept.includes('unsaved-data') || !(await this.#hasUnopened())) return undefined;
    return { kind: 'confirm', losses: [...accept, 'unsaved-data'], message: UNCHECKED };
  }

  async #hasUnopened(): Promise<boolean> {
    // Ignore a failure, which the sign-out itself reports.
    const device = await this.#account.peek().catch(() => undefined);
    const open = [...this.all].map(({ path }) => baseNameOf(path));
    return device?.notes.folders?.some((name) => !open.includes(name)) ?? false;
  }

  /** If `result` is `done`, tells each backup storage that backups are off. @returns `result`, unchanged */
  async afterTurnOff(result: ActionResult): Promise<ActionResult> {
    if (result.kind === 'done') for (const folder of this.#newest) await folder.afterTurnOff();
    return result;
  }
}
