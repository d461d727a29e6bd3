/** Provides `connect` for a phone, which supplies a state folder and native implementations. */

import { fail } from '#protocol/base';
import { STATE_FOLDER, STATE_PARTS } from '../../history/files/list-files.ts';
import { fetchUnder } from '../../vault/authority.ts';
import { type ConnectOptions, connect } from '../../vault/connect.ts';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import { CALL_LIMIT_MS } from '../../vault/fleet-keys/learn.ts';
import type { Vault } from '../../vault/vault.ts';
import { closable } from './closable-storage.ts';
import { type FileHistory, type FileHistoryOptions, openFileHistory } from './file-history.ts';
import { absolutePath, type DeviceFiles } from './files.ts';
import type { MobilePlatform } from './platform.ts';
import { textsIn } from './state-folder.ts';

/**
 * The ratio of `patienceMs` to the time limit for fetching a bundle. It matches the defaults, so that one option
 * adapts all calls to a slow network.
 */
const BUNDLE_LIMITS_IN_PATIENCE = 9;

/** Options of `connect` on a phone. */
export interface MobileConnectOptions extends Omit<ConnectOptions, 'fetch' | 'primitives' | 'storage'> {
  /** The folder for this device's state. Keep it out of the system's cloud backup. */
  readonly folder: string;
}

/** A vault that also opens the person's message history. */
export interface MobileVault extends Vault {
  /**
   * Opens a history, which may still be empty. It makes no request.
   * @param options the key, and your app's server
   * @returns the history
   * @throws `malformed` for an invalid key or name
   */
  openHistory(options: FileHistoryOptions): FileHistory;
}

export const rootIn = (folder: string): string => `${absolutePath(folder)}/${STATE_FOLDER}`;

export const vaultStorageIn = (files: DeviceFiles, folder: string): TextStorage =>
  textsIn(files, `${rootIn(folder)}/${STATE_PARTS.vault}`);

export async function connectMobile(
  platform: MobilePlatform,
  { folder, ...options }: MobileConnectOptions,
  state: TextStorage = vaultStorageIn(platform.files, folder),
): Promise<MobileVault> {
  const { primitives, argon2id, fetchTrusting } = platform;
  const root = rootIn(folder);
  const limits = options.patienceMs !== undefined && {
    callLimitMs: Math.max(CALL_LIMIT_MS, options.patienceMs / BUNDLE_LIMITS_IN_PATIENCE),
  };
  const storage = closable(state);
  const send = fetchUnder(options.profile, platform.fetch, fetchTrusting);
  let hasFailed = false;
  const fetch: typeof send = async (url, init) => {
    if (hasFailed) fail('aborted', 'the call was aborted');
    return send(url, init);
  };
  const vault = await connect({
    ...limits,
    storage: platform.storage ?? storage,
    primitives,
    argon2id,
    fetch,
    ...options,
  }).catch(async (error: unknown) => {
    // Stop the requests and close the storage: an aborted `connect` keeps running in the background. It would ask
    // the next node, and write to a folder that the app may now delete.
    hasFailed = true;
    await storage.close();
    throw error;
  });
  return Object.assign(vault, {
    openHistory: (history: FileHistoryOptions) => openFileHistory(platform, vault, root, history),
  });
}
