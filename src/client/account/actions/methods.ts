/** Adds, changes and removes recovery methods. `BackupAccount` documents these actions. */
import { fail, propertiesOf } from '#protocol/base';
import { readRecoveryCode, refuseInput } from '#protocol/client';
import { textOf } from '../../vault/account.ts';
import type { NewPasskey } from '../../vault/passkeys/passkey-client.ts';
import type { MethodKind } from '../../vault/reading/reading.ts';
import type { ActionContext, FleetContext } from '../context.ts';
import { ownerIn } from '../device/key-list.ts';
import type { ConfirmOptions, ExtraMethod, NewMethod } from '../options.ts';
import type { RequirePerson } from '../person-check.ts';
import { refreshFleet } from '../refresh.ts';
import { type ActionResult, requireAccepted, STATE_CHANGED } from '../results.ts';
import { dropCancelKey } from './cancel-key.ts';
import { noteProof } from './check-passcode.ts';
import { changeMethod, requireApprover, requireCurrentKey, requireMoved } from './guards.ts';

const SAVED: Readonly<Partial<Record<MethodKind, string>>> = {
  passcode: 'Your passcode is saved.',
  'recovery-code': 'Your recovery code is saved.',
  passkey: 'Your passkey is saved.',
};

/**
 * Validates a recovery method that the app has passed, and returns its kind.
 * @throws `configuration` for an invalid method; `malformed` for a mistyped recovery code
 */
export function methodKindOf(method: NewMethod): MethodKind {
  const { passcode, recoveryCode, passkeyName } = propertiesOf(method);
  const given = [passcode, recoveryCode, passkeyName].filter((value) => value !== undefined);
  // Reject extra properties even if they are undefined, because the actions branch on property names.
  if (Object.keys(propertiesOf(method)).length !== 1 || typeof given[0] !== 'string')
    fail(
      'configuration',
      'expected one of { passcode }, { recoveryCode } and { passkeyName }, with a string',
    );
  if (passcode !== undefined) return 'passcode';
  if (typeof recoveryCode !== 'string') return 'passkey';
  readRecoveryCode(recoveryCode);
  return 'recovery-code';
}

/**
 * Returns the options for a new passkey. It may be the only method: the device has the key, so a passkey is
 * never worse than none.
 */
export function passkeyOptions({ device }: ActionContext, name: string): NewPasskey {
  const given =
    device.session.options.passkeys ??
    fail('configuration', 'to add a passkey, pass "passkeys" with your domain to openBackupAccount');
  return { ...given, name, evenAsOnlyMethod: true };
}

/** Stores the key under a recovery method, which is either added or replaces the existing one of its kind. */
export async function storeMethod(
  context: FleetContext,
  key: string,
  method: NewMethod,
  created?: NewPasskey['created'],
): Promise<void> {
  const { device, vault, reading, signal } = context;
  if ('recoveryCode' in method)
    await vault.addRecoveryCode(key, {
      code: method.recoveryCode,
      replaces: reading.recoveryCodeId ?? 'none',
      signal,
    });
  else if ('passkeyName' in method)
    await vault.addPasskey(key, {
      ...passkeyOptions(context, method.passkeyName),
      ...(created && { created }),
      signal,
    });
  else {
    // Pass `replace` to overwrite a lost record. The nodes still know its owner key, and make any other key
    // wait.
    const overLost = reading.passcode?.isRecordLost && { replace: true };
    await vault.store(textOf(method.passcode), key, {
      about: device.session.options.about ?? [],
      ...overLost,
      signal,
    });
  }
}

/**
 * Records that the person knows the method they just chose. A recovery code does not count: the app displayed it,
 * and the person has not typed it.
 */
export async function noteChosen({ device }: FleetContext, kind: MethodKind, key: string): Promise<void> {
  if (kind !== 'recovery-code') await noteProof(device, kind, key);
}

export async function setMethod(context: FleetContext, method: NewMethod): Promise<ActionResult> {
  const kind = methodKindOf(method);
  const key = await requireMoved(context);
  await changeMethod(context, kind, () => storeMethod(context, key, method));
  await context.device.note({ settingUp: undefined });
  await noteChosen(context, kind, key);
  return { kind: 'done', message: SAVED[kind] ?? '' };
}

/** Tells whether another device has stored a new recovery code since the person agreed to replace the old one. */
function hasUnseenCode({ device, reading: { recoveryCodeId, slots }, shown }: FleetContext): boolean {
  const isOwn = slots.some(({ method, isWrittenHere }) => isWrittenHere && method?.id === recoveryCodeId);
  // The app may have asked for consent itself, based on the state that it displays.
  const agreed = device.notes.questionedCode ?? (shown?.slots ? shown.recoveryCodeId : recoveryCodeId);
  return agreed !== recoveryCodeId && !isOwn;
}

export async function addMethod(
  context: FleetContext,
  method: ExtraMethod,
  { accept }: ConfirmOptions,
  requirePerson: RequirePerson,
): Promise<ActionResult> {
  const { device, reading } = context;
  const replacesCode = methodKindOf(method) === 'recovery-code' && reading.hasRecoveryCode;
  requireCurrentKey(context);
  if (replacesCode) {
    if (!accept?.includes('recovery-code')) await device.note({ questionedCode: reading.recoveryCodeId });
    requireAccepted('recovery-code', accept);
  }
  if (replacesCode && hasUnseenCode(context)) {
    await device.note({ questionedCode: undefined });
    return STATE_CHANGED;
  }
  requirePerson();
  await device.note({ questionedCode: undefined });
  return setMethod(context, method);
}

export async function removeMethod(context: FleetContext, id: string): Promise<ActionResult> {
  const { device, vault, reading, signal } = context;
  const current = requireApprover(context);
  // Removing works in a retiring fleet too, so a device that never moves by itself need not move first.
  const key = device.session.memory ? (current.key ?? ownerIn(current)) : await requireMoved(context);
  const { kind } = reading.methods.find((method) => method.id === id) ?? {};
  if (kind === 'passcode')
    refuseInput('not-allowed', 'a passcode can be changed, but not removed', { reason: 'passcode' });
  // A method of an earlier key is not in the reading, but the overview names it.
  const methods =
    kind === undefined && reading.otherOwners.length === 0 ? [] : await vault.account.methods({ signal });
  const found = methods.find(
    (method) => method.id === id && ['recovery-code', 'passkey', 'contacts'].includes(method.method.kind),
  );
  if (kind === 'recovery-code') await dropCancelKey(device);
  if (found !== undefined) await vault.account.remove(found, key, { keepsOneOf: key, signal });
  // Check that the method is gone. The lower layer skips an unavailable retiring fleet, which may still have
  // it.
  const { reading: after } = await refreshFleet(device, { signal });
  if (!after.isComplete || after.methods.some((method) => method.id === id))
    fail('unreachable', 'an earlier fleet does not answer, and may still have this recovery method');
  return { kind: 'done', message: 'The recovery method is removed.' };
}
