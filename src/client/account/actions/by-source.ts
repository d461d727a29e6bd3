/**
 * Sends each action to the fleet or to the storage, whichever decides about the key. `BackupAccount` documents these
 * actions.
 */
import { fail, HoldfastError, propertiesOf } from '#protocol/base';
import type { ActionContext, StorageContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { isCandidate } from '../device/key-list.ts';
import type {
  ConfirmOptions,
  ExtraMethod,
  FinishResetOptions,
  FirstMethod,
  LostDeviceOptions,
  NewPrintedKey,
  UnlockInput,
} from '../options.ts';
import type { PersonVerifier, RequirePerson } from '../person-check.ts';
import { refresh } from '../refresh.ts';
import { type ActionResult, NEEDS_PRINTED_KEY, STATE_CHANGED } from '../results.ts';
import { actAndRead, betweenReadings } from '../runner.ts';
import * as inStorage from '../storage/actions.ts';
import type { UnlockAttempt } from '../storage/unlock.ts';
import * as cancelling from './cancel.ts';
import * as checking from './check-passcode.ts';
import * as finishing from './finish-reset.ts';
import { requireFleet } from './guards.ts';
import { noteReport } from './loss-report.ts';
import * as methods from './methods.ts';
import * as resetting from './reset.ts';
import * as rotating from './rotate.ts';
import * as turningOff from './turn-off.ts';
import * as turningOn from './turn-on.ts';
import * as unlocking from './unlock.ts';

const hasStorage = (context: ActionContext): context is StorageContext => context.sources !== undefined;

const storageDecides = (context: ActionContext): context is StorageContext => context.vault === undefined;

const isPrintedKey = (method: unknown): method is NewPrintedKey => 'printedKey' in propertiesOf(method);

const refuseWithoutRemote = (): never =>
  fail('configuration', 'a new printed key needs the option "remote" of openBackupAccount');

/** Adds advice to an `unavailable` result: it is open which of the person's printed keys will count. */
export function adviseToKeep(method: unknown, result: ActionResult): ActionResult {
  if (result.kind !== 'unavailable' || !isPrintedKey(method)) return result;
  const message = `${result.message} Keep this printed key, and any earlier one, until this has finished.`;
  return Object.assign(result, { message });
}

/** Turns backups on, or finishes a reset. */
export async function setUp(
  action: 'turnOn' | 'finishReset',
  context: ActionContext,
  method: FirstMethod | NewPrintedKey,
  options: FinishResetOptions,
  verifier: PersonVerifier,
): Promise<ActionResult> {
  if (isPrintedKey(method)) {
    if (!hasStorage(context)) return refuseWithoutRemote();
    return inStorage.setUpWithPrintedKey(action, context, method, options, verifier);
  }
  if (hasStorage(context)) return inStorage.setUpInFleet(action, context, method, options, verifier);
  const keysWithoutFleet = await context.device.session.recordWithoutFleet.load().catch(() => []);
  if (keysWithoutFleet.some(isCandidate))
    fail('configuration', 'this device has a key from before your app had a fleet: keep passing "remote"');
  const begin = action === 'turnOn' ? turningOn.turnOn : finishing.finishReset;
  return begin(requireFleet(context), method, options, verifier);
}

export async function unlock(
  device: Device,
  method: UnlockInput,
  attempt: UnlockAttempt,
): Promise<ActionResult> {
  const { signal, verifier } = attempt;
  await unlocking.keepTypedKey(device, method, attempt.person);
  const { options, remote, memory } = device.session;
  if (options.remote !== undefined) return inStorage.unlock(device, options.remote, method, attempt);
  let context: ActionContext;
  try {
    context = await refresh(device, { signal });
  } catch (error) {
    const isOutage = !(
      error instanceof HoldfastError && ['configuration', 'aborted', 'alarm'].includes(error.code)
    );
    if (!isOutage || remote === undefined || memory !== undefined || !('key' in method)) throw error;
    return inStorage.unlockDuringOutage(device, remote, method, attempt, error);
  }
  const result = await actAndRead(context, () => unlocking.unlock(requireFleet(context), method));
  if (result.kind === 'done') verifier.noteProof('unlock');
  return result;
}

export async function checkPasscode(context: ActionContext, passcode: string): Promise<ActionResult> {
  return storageDecides(context) ? STATE_CHANGED : checking.checkPasscode(requireFleet(context), passcode);
}

export async function changePasscode(
  context: ActionContext,
  passcode: string,
  options: ConfirmOptions,
): Promise<ActionResult> {
  if (storageDecides(context)) return inStorage.deposit(context, passcode, options);
  return methods.setMethod(requireFleet(context), { passcode });
}

export async function addMethod(
  context: ActionContext,
  method: ExtraMethod,
  options: ConfirmOptions,
  requirePerson: RequirePerson,
): Promise<ActionResult> {
  if (storageDecides(context) && methods.methodKindOf(method) === 'passkey' && 'passkeyName' in method)
    return inStorage.addPasskey(context, method.passkeyName, requirePerson);
  return methods.addMethod(requireFleet(context), method, options, requirePerson);
}

export async function removeMethod(context: ActionContext, id: string): Promise<ActionResult> {
  const isInFleet = context.sources?.fleet?.reading.methods.some((method) => method.id === id);
  const isStored = !isInFleet && context.reading.methods.some((method) => method.id === id);
  if (hasStorage(context) && (isStored || context.vault === undefined))
    return inStorage.removePasskey(context, id);
  return methods.removeMethod(requireFleet(context), id);
}

export async function cancelPendingChanges(context: ActionContext): Promise<ActionResult> {
  if (storageDecides(context)) return { kind: 'done', cancelled: 0, message: 'Nothing is pending.' };
  return cancelling.cancelPendingChanges(requireFleet(context));
}

export async function requestReset(
  context: ActionContext,
  handle: string | undefined,
): Promise<ActionResult> {
  if (storageDecides(context)) return inStorage.requestStartOver(context);
  return resetting.requestReset(requireFleet(context), handle);
}

export async function withdrawReset(context: ActionContext): Promise<ActionResult> {
  if (storageDecides(context)) return inStorage.withdrawStartOver(context);
  return resetting.withdrawReset(requireFleet(context));
}

export async function reportLostDevice(
  device: Device,
  next: string | NewPrintedKey,
  options: LostDeviceOptions,
  requirePerson: RequirePerson,
): Promise<ActionResult> {
  if (options.recoveryCode !== undefined) methods.methodKindOf({ recoveryCode: options.recoveryCode });
  requirePerson();
  if (isPrintedKey(next)) {
    if (device.session.options.remote === undefined) refuseWithoutRemote();
    return inStorage.replaceWithPrintedKey(device, next, options);
  }
  const noted = await noteReport(device);
  return betweenReadings(device, options.signal, async (context) =>
    storageDecides(context)
      ? NEEDS_PRINTED_KEY
      : rotating.reportLostDevice(requireFleet(context), next, options, noted),
  );
}

/** Without a fleet, each refresh finishes an interrupted rotation, so there is nothing left to do. */
export async function finishRotation(
  context: ActionContext,
  passcode: string,
  options: LostDeviceOptions,
): Promise<ActionResult> {
  return storageDecides(context)
    ? STATE_CHANGED
    : rotating.finishRotation(requireFleet(context), passcode, options);
}

/** @param givesUpAll whether the person gives up the other keys in the storage too, to delete their backups */
export async function turnOff(
  context: ActionContext,
  options: ConfirmOptions,
  requirePerson: RequirePerson,
  givesUpAll = false,
): Promise<ActionResult> {
  if (hasStorage(context)) return inStorage.turnOff(context, options, requirePerson, givesUpAll);
  return turningOff.turnOff(requireFleet(context), options, requirePerson);
}
