/** Runs the calls behind the buttons. It asks the person before anything is lost, and keeps the last result. */
import type { AccountAction, ActionResult, ConfirmOptions } from '@holdfast/client';
import type { BackupResult } from '@holdfast/client/history';
import { useCallback, useState } from 'react';
import type { Session } from './session.ts';
import { type FormAction, hasForm } from './settings/action-form.tsx';

type Result = ActionResult | BackupResult;
export type Call = (options: ConfirmOptions) => Promise<Result | undefined>;
export type Actions = ReturnType<typeof useActions>;

/** What to ask before an action that is hard to undo. The SDK itself asks only if data would be lost. */
const QUESTIONS: Partial<Record<AccountAction, string>> = {
  removeMethod: 'Remove this way to unlock your backups?',
  requestReset: 'Request a reset? You can then choose a new key, which does not open your backups.',
  reportLostDevice: 'Replace your key? You must then unlock your other devices again.',
  signOut:
    'Sign out? This deletes your notes and your key from this browser. To get them back, you must unlock and restore a backup.',
};

const TURN_OFF = 'Turn off backups? Your notes stay here, but new ones get no backup.';

/**
 * Repeats a call until the person has accepted each loss that the SDK names.
 * @returns undefined if they decline
 */
async function withConsent(call: Call, action?: AccountAction): Promise<Result | undefined> {
  const question = action && QUESTIONS[action];
  if (question !== undefined && !confirm(question)) return undefined;
  let result = await call({});
  while (result?.kind === 'confirm') {
    if (!confirm(action === 'turnOff' ? `${TURN_OFF}\n\n${result.message}` : result.message))
      return undefined;
    result = await call({ accept: result.losses });
  }
  return result;
}

export function useActions({ account, signOut }: Session) {
  const [form, setForm] = useState<FormAction>();
  const [result, setResult] = useState<Result>();
  const [isRunning, setRunning] = useState(false);
  const [resetHandle, setResetHandle] = useState<string>();

  const run = useCallback(async (call: Call, action?: AccountAction) => {
    setResult(undefined);
    setRunning(true);
    const result = await withConsent(call, action).finally(() => setRunning(false));
    setResult(result);
    if (result?.kind === 'done') setForm(undefined);
    if (result && 'handle' in result) setResetHandle(result.handle);
  }, []);

  function openForm(next: FormAction | undefined) {
    setResult(undefined);
    setForm(next);
  }

  /** Opens an action's form, or else runs it. @param id of the alert or the recovery method */
  function start(action: AccountAction, id = '') {
    if (hasForm(action)) return openForm(action);
    if (action === 'refresh') return account.refresh().then(() => setResult(undefined));
    if (action === 'signOut') return run(signOut, action);
    if (action === 'dismiss' || action === 'removeMethod') return run(() => account[action](id), action);
    return run((options) => account[action](options), action);
  }

  return { form, result, isRunning, resetHandle, run, start, openForm };
}
