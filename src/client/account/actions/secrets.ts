/** Reads and writes the app's own secrets. `BackupAccount` documents these actions. */
import { equalBytes, isBytes } from '#protocol/base';
import type { FleetContext } from '../context.ts';
import type { ConfirmOptions } from '../options.ts';
import { type ActionResult, requireAccepted } from '../results.ts';
import { requireCurrentKey, requireMoved } from './guards.ts';

export async function readSecrets(context: FleetContext): Promise<ActionResult> {
  const secrets = await context.vault.secrets(requireCurrentKey(context), { signal: context.signal });
  return { kind: 'done', secrets, message: 'These are the secrets.' };
}

export async function setSecret(
  context: FleetContext,
  name: string,
  value: Uint8Array | null,
  { accept }: ConfirmOptions,
): Promise<ActionResult> {
  const { vault, signal } = context;
  const key = await requireMoved(context);
  const kept = (await vault.secrets(key, { signal })).get(name);
  const replace = kept !== undefined && !(isBytes(value) && equalBytes(kept, value));
  if (replace) requireAccepted('secret', accept);
  if (kept !== undefined || value !== null) await vault.setSecret(key, name, value, { replace, signal });
  return { kind: 'done', message: value === null ? 'The secret is removed.' : 'The secret is saved.' };
}
