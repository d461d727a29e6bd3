/**
 * Sets up a phone's history storage and local state. `openHistory` and `openBackups` share both, so an app can
 * switch between them.
 */

import { STATE_PARTS } from '../../history/files/list-files.ts';
import { type ServerStorageOptions, serverStorage } from '../../history/storage/server.ts';
import type { HistoryStorage } from '../../history/storage/storage.ts';
import type { HistoryOptions } from '../../history/types.ts';
import type { MobilePlatform } from './platform.ts';
import { cacheIn, textsIn } from './state-folder.ts';

export type ServerOptions = Pick<ServerStorageOptions, 'url' | 'headers'>;

export function serverStorageOn(platform: MobilePlatform, options: ServerOptions): HistoryStorage {
  return serverStorage({
    ...options,
    ...(platform.watchesSilence && { idleMs: Number.POSITIVE_INFINITY }),
    fetch: platform.fetch,
    sha256: platform.primitives.sha256,
  });
}

/**
 * Returns the options that keep a history's state on a phone.
 * @param root the folder of the SDK's state
 */
export function historyStateOn(
  platform: MobilePlatform,
  root: string,
  accountId: string,
  name = 'main',
): Required<Pick<HistoryOptions, 'state' | 'stateName' | 'cache'>> {
  // Include the account id, because several people may log in on one phone.
  const stateName = accountId + name;
  return {
    state: platform.storage ?? textsIn(platform.files, `${root}/${STATE_PARTS.histories}`),
    stateName,
    cache: cacheIn(platform.files, `${root}/${STATE_PARTS.histories}/${stateName}`),
  };
}
