/** Continues the changes that this device began. `AccountManager` documents this call. */
import { HoldfastError } from '#protocol/base';
import type { Deposited } from '#protocol/client';
import { ALL_METHODS, type RecoveryMethodId, TYPED_METHODS } from '#protocol/registration';
import type { Account } from '../account.ts';
import { changes } from '../connection.ts';
import type { CallOptions } from '../results.ts';
import { loadNote, saveNote } from './interrupted.ts';

/** The outcome of a change that this device had started. After an error, the change stays saved. */
export interface Resumed {
  /** The recovery method. */
  readonly method: RecoveryMethodId;
  readonly outcome: Deposited | { readonly kind: 'failed'; readonly error: HoldfastError };
}

/** Options of `AccountManager.resume`. */
export interface ResumeOptions extends CallOptions {
  /** @internal Called before a saved change is sent again. */
  readonly beforeChange?: (method: RecoveryMethodId) => Promise<void>;
}

export async function resume(account: Account, options: ResumeOptions): Promise<readonly Resumed[]> {
  const all: Resumed[] = [];
  // Resume the passcode last. A new passcode has another owner key, which would restart the wait of the other
  // changes.
  for (const method of [...ALL_METHODS].reverse()) {
    try {
      // Drop the note first, because the result tells the app about this change even if it fails.
      if (TYPED_METHODS.includes(method)) await dropNote(account, method);
      const outcome = await continueChange(account, method, options);
      if (outcome !== undefined) all.push({ method, outcome });
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code === 'alarm' || error.code === 'aborted')
        throw error;
      all.push({ method, outcome: { kind: 'failed', error } });
    }
  }
  return all;
}

async function continueChange(
  account: Account,
  method: RecoveryMethodId,
  { beforeChange }: ResumeOptions,
): Promise<Deposited | undefined> {
  if (await account.client.hasUnfinished(method)) {
    await beforeChange?.(method);
    return (await changes()).finishSavedChange(account, method);
  }
  await account.client.push(method);
  return undefined;
}

/**
 * Drops the note that marks a change as interrupted. An app that calls `resume` tells people that changes
 * continue, so the vault must neither set the change aside nor warn of it at the next guess.
 */
async function dropNote(account: Account, method: RecoveryMethodId): Promise<void> {
  const { begun, deposit: setAside } = await loadNote(account, method);
  if (begun !== undefined && setAside === undefined) await saveNote(account, method, {});
}
