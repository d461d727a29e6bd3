/** Continues the changes that this device began. `AccountManager` documents this call. */
import { HoldfastError } from '#protocol/base';
import type { Deposited } from '#protocol/client';
import { ALL_WAYS, SINGLE_WAYS, type WayIn } from '#protocol/registration';
import { loadNote, saveNote } from '../interrupted.ts';
import type { Account } from './account.ts';

/** What became of a change that this device had begun. After an error it stays saved. */
export interface Resumed {
  readonly way: WayIn;
  readonly outcome: Deposited | { readonly kind: 'failed'; readonly error: HoldfastError };
}

export async function resume(account: Account): Promise<readonly Resumed[]> {
  const { client } = account;
  const all: Resumed[] = [];
  // The passcode last. A new one has another owner, and then the others would have to wait again.
  for (const way of [...ALL_WAYS].reverse()) {
    try {
      // First, because the app also hears of a change that fails here.
      if (SINGLE_WAYS.includes(way)) await dropNote(account, way);
      await client.push(way);
      const outcome = await client.finish(way);
      if (outcome !== undefined) all.push({ way, outcome });
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code === 'alarm' || error.code === 'aborted')
        throw error;
      all.push({ way, outcome: { kind: 'failed', error } });
    }
  }
  return all;
}

/** This app says that changes go on, so the vault must neither set one aside nor warn of it at the next guess. */
async function dropNote(account: Account, way: WayIn): Promise<void> {
  const { begun, deposit: setAside } = await loadNote(account, way);
  if (begun !== undefined && setAside === undefined) await saveNote(account, way, {});
}
