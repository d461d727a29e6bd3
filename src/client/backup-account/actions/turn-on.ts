/** Gives an account a new key: at first, or at the end of a reset. `BackupAccount` documents these actions. */
import { textOf } from '../../vault/account/account.ts';
import { generateKey } from '../../vault/vault.ts';
import { ownerKeyOf, withKey } from '../key-list.ts';
import type { ConfirmOptions, FirstMethod } from '../options.ts';
import type { Look } from '../refresh.ts';
import { type ActionResult, Outcome, requireAccepted, STATE_CHANGED, waitUntil } from '../results.ts';
import { changing, isRefusedInput, nextKey, requireMoved, safeFromReport } from './guards.ts';
import { kindOf, passkeyOptions, storeMethod } from './methods.ts';

const DONE: ActionResult = { kind: 'done', message: 'Backups are on.' };

export async function turnOn(look: Look, method: FirstMethod): Promise<ActionResult> {
  const { device, reading } = look;
  const kind = kindOf(method);
  device.requireKeys();
  if (reading.isEmpty) return beginWithNewKey(look, method);
  // An interrupted try has stored the key. The person expects the method that they have chosen last.
  const isRepeated = device.state.screen === 'off' || device.notes.settingUp === reading.owner;
  if (!isRepeated || device.currentKey === undefined) return STATE_CHANGED;
  const key = await requireMoved(look);
  if (!(await isStored(look, method))) await changing(look, kind, () => storeMethod(look, key, method));
  await device.note({ interrupted: [], settingUp: undefined });
  return DONE;
}

/** @throws the result `state-changed` if the account has another recovery code, which only `addMethod` may replace */
async function isStored({ vault, reading, signal }: Look, method: FirstMethod): Promise<boolean> {
  if ('passkeyName' in method) return reading.methods.some(({ name }) => name === method.passkeyName);
  if ('passcode' in method || !reading.hasRecoveryCode) return false;
  if ((await vault.recoverWithCode(method.recoveryCode, { signal })).kind === 'opened') return true;
  throw new Outcome(STATE_CHANGED);
}

export async function finishReset(
  look: Look,
  method: FirstMethod,
  { accept }: ConfirmOptions,
): Promise<ActionResult> {
  const { screen, resetAtMs } = look.device.state;
  if (resetAtMs === undefined) return turnOn(look, method);
  if (screen === 'reset-pending') return waitUntil(resetAtMs);
  kindOf(method);
  requireAccepted('backups', accept);
  return beginWithNewKey(look, method);
}

/**
 * Saves a new key, and stores it under a passcode, because the nodes take no passkey first. Without one of the
 * person's, a random one stands in. A passkey is made before that: the person may dismiss the prompt, and other devices
 * would then have to reset an account that nothing opens.
 */
async function beginWithNewKey(look: Look, method: FirstMethod): Promise<ActionResult> {
  const { device, vault, reading, signal } = look;
  const created = 'passkeyName' in method ? await createPasskey(look, method.passkeyName) : undefined;
  const before = device.requireKeys();
  const key = nextKey(look);
  // A reset's own deletion changes the slot too.
  const unusedAt = [
    reading.version,
    ...reading.requests.flatMap(({ isOwn, digests }) => (isOwn ? digests : [])),
  ];
  await device.updateKeys((keys) =>
    withKey(keys, key, { status: 'pending', unusedAt, isUnfinished: undefined }),
  );
  await device.noteBeforeChange({
    isInDoubt: true,
    interrupted: [],
    settingUp: ownerKeyOf(key),
    ...safeFromReport(look, key),
  });

  const isStandIn = !('passcode' in method);
  const passcode = isStandIn ? generateKey() : textOf(method.passcode);
  const options = { about: device.context.options.about ?? [], isStandIn, signal };
  await changing(look, kindOf(method), async () => {
    const storing =
      reading.resetAtMs === undefined
        ? vault.store(passcode, key, options)
        : vault.finishStartOver(passcode, key, { ...options, handle: device.notes.resetHandle });
    await storing.catch(async (error: unknown) => {
      if (isRefusedInput(error))
        await device.updateKeys((keys) =>
          keys.filter((stored) => stored.key !== key || before.some((known) => known.key === key)),
        );
      throw error;
    });
    if (isStandIn) await storeMethod(look, key, method, created);
  });
  await device.note({ resetHandle: undefined, settingUp: undefined });
  return DONE;
}

/** An authenticator would overwrite its passkey for the old key, which may still be needed if the reset fails. */
async function createPasskey(look: Look, name: string): ReturnType<Look['vault']['client']['createPasskey']> {
  const { vault, reading, signal } = look;
  const methods = reading.isEmpty ? [] : await vault.account.methods({ signal });
  return vault.client.createPasskey(
    passkeyOptions(look, name),
    methods.flatMap(({ passkey }) => passkey ?? []),
  );
}
