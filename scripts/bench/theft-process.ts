/** Runs the owner of an account, and a thief who floods the fleet with the same login. */

import { parseEntry } from '#protocol/fleet';
import { PASSCODE } from '#protocol/registration';
import { fetchWith } from '../../src/client/platforms/node/index.ts';
import { memoryPendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { activeFleet } from '../../src/protocol/fleet/entry.ts';
import { type BenchClient, logIn } from './accounts.ts';
import { serve } from './child.ts';
import type { ClientSetup } from './clients-process.ts';
import { flood, type Recorded, recording } from './flood.ts';
import { type LoadResult, load } from './load.ts';
import { rawClients } from './raw-client.ts';

const USER = 'victim';
const ADDRESSES = 8;

export interface TheftResult {
  readonly thiefServed: number;
  readonly owner: LoadResult;
}

let owner: BenchClient;
let floodFor: (durationMs: number) => Promise<number>;

serve({
  prepare: async (setup: ClientSetup): Promise<void> => {
    const { accounts, entryLine, authority, tenant } = setup;
    owner = await rawClients(setup, accounts)(await logIn(accounts, USER), 0);
    await owner.register();
    const entry = parseEntry(entryLine);
    const { clientKey, accessToken } = await logIn(accounts, USER);
    const requests: Recorded[] = [];
    const web = fetchWith(authority);
    const thief = new VaultClient({
      entry,
      allowSimulated: true,
      tenant,
      accessToken: await accessToken(),
      clientKey,
      pendingStore: memoryPendingStore(),
      fetch: recording(web.fetch, requests),
    });
    await thief.status(PASSCODE);
    await thief.events(PASSCODE);
    await web.close();
    const urls = activeFleet(entry, { allowSimulated: true }).nodes.map(({ url }) => url);
    floodFor = (durationMs) =>
      flood({ requests, urls, authority, addresses: ADDRESSES, stop: AbortSignal.timeout(durationMs) });
  },
  flood: async (durationMs: number): Promise<TheftResult> => {
    const [thiefServed, recoveries] = await Promise.all([
      floodFor(durationMs),
      load(1, () => () => owner.recover(), durationMs),
    ]);
    return { thiefServed, owner: recoveries };
  },
});
