/** A computer on which the code behind the CLI's commands runs against nodes in memory, and can be killed at any write. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { migrateHome } from '../../../src/backup/device/account/migrate.ts';
import { setPasscode } from '../../../src/backup/device/account/passcode.ts';
import { describeRecipient } from '../../../src/backup/device/account/recipient.ts';
import type { RotationDialog } from '../../../src/backup/device/account/rotate.ts';
import type { Session } from '../../../src/backup/device/account/session.ts';
import type { Unlock } from '../../../src/backup/device/account/unlock.ts';
import { DeviceHome } from '../../../src/backup/device/home.ts';
import { type BackupAccountOptions, HoldfastError } from '../../../src/client/index.ts';
import { type Fault, Phone, USER } from '../../client/backup-account/phone.ts';
import { World } from '../../client/backup-account/world.ts';

export const PROFILE = {
  entryFile: 'entry',
  accounts: 'https://accounts.example',
  tenant: 'tenant',
  allowSimulated: true,
  user: USER,
};

export const typing = (text: string) => async () => text;
export const yes = async () => undefined;
export const no = () => Promise.reject(new HoldfastError('aborted', 'the person says no'));
export const [PIN, NEW_PIN] = ['830947', '592716'];

/** Returns the answers of a person who types this passcode or code. */
export const answering = (way: { passcode: string } | { recoveryCode: string }): Unlock =>
  'passcode' in way
    ? { method: PASSCODE, ask: typing(way.passcode) }
    : { method: RECOVERY_CODE, ask: typing(way.recoveryCode) };

export class Terminal {
  readonly home = new DeviceHome(mkdtempSync(join(tmpdir(), 'holdfast-terminal-')));
  readonly phone: Phone;
  /** What the last command has logged. */
  lines: string[] = [];
  /** What the account has stored on this computer, by name. */
  readonly files = new Map<string, string>();
  readonly #options: Partial<BackupAccountOptions>;

  /** @param keys gets each backup key that the device has had, by its recipient */
  constructor(world: World, keys = new Map<string, string>()) {
    const recipientOf = async (key: string) => {
      const described = await describeRecipient(key);
      keys.set(JSON.parse(described).recipient, key);
      return described;
    };
    this.#options = { recipientOf, verifyPerson: () => true };
    this.phone = new Phone(world.fleet, this.#options);
    for (const store of [this.phone.keyStore, this.phone.storage]) {
      const save = store.setItem;
      const setItem = (name: string, text: string) => {
        this.files.set(name, text);
        return save(name, text);
      };
      Object.assign(store, { setItem });
    }
    onTestFinished(() => rmSync(this.home.path, { recursive: true }));
  }

  /** Runs a command in a new process. @returns its result or its error; neither if it was killed */
  async try<T>(
    command: (session: Session) => Promise<T>,
    fault?: Fault,
  ): Promise<{ value?: T; error?: HoldfastError }> {
    const { home, phone } = this;
    if (!(await home.isSetUp())) await home.save(PROFILE);
    const start = (keepsKey = false) => {
      Object.assign(this.#options, { keep: keepsKey ? 'backup-key' : 'cancel-key' });
      phone.restart();
      return phone.account;
    };
    await migrateHome(home, () => start());
    start((await home.kept())?.keepsKey);
    this.lines = [];
    const session = {
      home,
      profile: await home.load(),
      log: (line: string) => void this.lines.push(line),
      inFleet: () => session,
    } as unknown as Session;
    const { result } = await phone.call(
      (account) =>
        command({ ...session, account }).then(
          (value) => ({ value }),
          (error) => (error instanceof HoldfastError ? { error } : Promise.reject(error)),
        ),
      fault,
    );
    return result ?? {};
  }

  /** Runs a command that must succeed. */
  async run<T>(command: (session: Session) => Promise<T>): Promise<T> {
    const { value, error } = await this.try(command);
    if (error) throw error;
    return value as T;
  }
}

/** Returns a laptop that has set the first passcode, and another client of the same account. */
export async function setUp() {
  const [world, keys] = [new World(), new Map<string, string>()];
  const laptop = new Terminal(world, keys);
  await laptop.run((session) => setPasscode(session, typing(PIN), { confirm: yes }));
  return { world, laptop, key: [...keys.values()][0]!, other: await world.stranger() };
}

export const rotation = (old: string, next: string): RotationDialog => ({
  unlock: answering({ passcode: old }),
  askNew: typing(next),
  askEarlierCode: yes,
  confirmUnopened: yes,
  confirmDrop: yes,
});
