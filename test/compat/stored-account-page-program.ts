/** Writes and reads what a `BackupAccount` keeps in a browser's default stores. */

import type { Profile } from '../../src/client/index.ts';
import { openBackupAccount } from '../../src/client/platforms/browser/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';

const userId = 'browser';

/** Turns backups on, and replaces the key once. */
export async function write() {
  const { storage: _, ...options } = new MemoryFleet().optionsFor(userId);
  const account = openBackupAccount({ ...options, userId });
  await account.turnOn({ passcode: '83120465' });
  await account.reportLostDevice('55190273');
  return { profile: options.profile, nowMs: options.clock(), keys: await account.keysForRestore() };
}

/** Reads offline, because the fleet ended with the page that wrote. */
export async function read({ profile, nowMs }: { readonly profile: Profile; readonly nowMs: number }) {
  const offline = () => Promise.reject(new Error('offline'));
  const account = openBackupAccount({ profile, userId, login: offline, fetch: offline, clock: () => nowMs });
  const { screen, methods } = await account.refresh();
  return { screen, methods: methods.map(({ kind }) => kind), keys: await account.keysForRestore() };
}
