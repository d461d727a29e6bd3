/** Continues the changes that this device began. `AccountManager` documents this call. */
import { type AboutMethod, HoldfastError, withOldMethodName } from '#protocol/base';
import type { Deposited } from '#protocol/client';
import { ALL_METHODS, type RecoveryMethodId, TYPED_METHODS } from '#protocol/registration';
import { changes } from '../connection.ts';
import { loadNote, saveNote } from '../interrupted.ts';
import type { Account } from './account.ts';

/** What became of a change that this device had begun. After an error it stays saved. */
export interface Resumed extends AboutMethod<RecoveryMethodId> {
  readonly outcome: Deposited | { readonly kind: 'failed'; readonly error: HoldfastError };
}

export async function resume(account: Account): Promise<readonly Resumed[]> {
  const all: Resumed[] = [];
  // The passcode last. A new one has another owner, and then the others would have to wait again.
  for (const method of [...ALL_METHODS].reverse()) {
    try {
      // First, because the app also hears of a change that fails here.
      if (TYPED_METHODS.includes(method)) await dropNote(account, method);
      const outcome = await continueChange(account, method);
      if (outcome !== undefined) all.push(withOldMethodName({ method, outcome }));
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code === 'alarm' || error.code === 'aborted')
        throw error;
      all.push(withOldMethodName({ method, outcome: { kind: 'failed', error } }));
    }
  }
  return all;
}

async function continueChange(account: Account, method: RecoveryMethodId): Promise<Deposited | undefined> {
  if (await account.client.hasUnfinished(method)) return (await changes()).finishSavedChange(account, method);
  await account.client.push(method);
  return undefined;
}

/** This app says that changes go on, so the vault must neither set one aside nor warn of it at the next guess. */
async function dropNote(account: Account, method: RecoveryMethodId): Promise<void> {
  const { begun, deposit: setAside } = await loadNote(account, method);
  if (begun !== undefined && setAside === undefined) await saveNote(account, method, {});
}
