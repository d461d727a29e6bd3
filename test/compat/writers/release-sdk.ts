/**
 * The SDK of the release that writes a fixture. scripts/make-fixtures runs each program of this folder in the
 * fixture's folder, with the release's checkout as its first argument.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import type * as History from '../../../src/client/history.ts';
import type { ConnectOptions, Vault } from '../../../src/client/index.ts';
import type * as HistoryFiles from '../../../src/client/platforms/node/history/index.ts';
import type * as Sdk from '../../../src/client/platforms/node/index.ts';
import type { MarkingHistory } from '../../client/history/site.ts';
import { sdkEntry } from '../../sdk-entry.ts';
import { loginAt } from '../login.ts';
import { RELEASES } from '../releases.ts';

export const RELEASE = process.argv[2]!;
/** As in releases.ts, such as 0.9. */
export const VERSION = RELEASES.find(({ commit }) => commit === basename(RELEASE))!.version;
export const importClient = (entry: string) => import(sdkEntry(entry, RELEASE));

export const sdk: typeof Sdk = await importClient('/node');
export const { openHistory }: { openHistory(options: History.HistoryOptions): MarkingHistory } =
  await importClient('/history');
export const { folderStorage, restoreToFolder }: typeof HistoryFiles = await importClient('/history/node');

const PROFILE = 'fleet/profile.json';
export const readProfile = () => JSON.parse(readFileSync(PROFILE, 'utf8'));

/** Connects the device whose state is in `devices/USER-DEVICE`. */
export function connect(user: string, device: string, options: Partial<ConnectOptions> = {}): Promise<Vault> {
  return sdk.connect({
    profile: PROFILE,
    login: loginAt(readProfile().accounts, user),
    storage: sdk.fileStorage(`devices/${user}-${device}`),
    patienceMs: 120_000,
    ...options,
  });
}

export const writeJson = (file: string, value: unknown): void =>
  writeFileSync(file, JSON.stringify(value, null, 2));
