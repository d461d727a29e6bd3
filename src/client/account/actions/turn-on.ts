import type { AccountReading } from '../../vault/reading/reading.ts';
import type { FleetContext } from '../context.ts';
import { ownerIn, ownerKeyOf } from '../device/key-list.ts';
import type { FirstMethod, NewMethod, TurnOnOptions } from '../options.ts';
import type { PersonVerifier } from '../person-check.ts';
import { refreshFleet } from '../refresh.ts';
import { type ActionResult, EarlyResult, STATE_CHANGED } from '../results.ts';
import { isPasscodeLocked } from '../state/facts.ts';
import { isCurrentPasscode } from './check-passcode.ts';
import { changeMethod, requireApprover, requireMoved } from './guards.ts';
import { methodKindOf, noteChosen, storeMethod } from './methods.ts';
import { beginWithNewKey, type FirstMethods, noteSetup, parseFirstMethods, TURNED_ON } from './new-key.ts';
import { parseKey } from './typed-key.ts';

export async function turnOn(
  context: FleetContext,
  given: FirstMethod,
  options: TurnOnOptions,
  verifier: PersonVerifier,
): Promise<ActionResult> {
  const methods = parseFirstMethods(given);
  context.device.requireKeys();
  if (context.reading.isEmpty) return beginWithNewKey(context, methods, options, verifier);
  if (isAbandoned(context)) {
    verifier.requirePersonIfAble();
    return beginWithNewKey(await deleteAbandoned(context), methods, options, verifier);
  }
  if (!repeatsOwnSetup(context, options)) return STATE_CHANGED;
  return finishSetup(context, methods, verifier);
}

/** Tells whether the account has the key of an interrupted setup on this device. */
function repeatsOwnSetup({ device, reading }: FleetContext, { key }: TurnOnOptions): boolean {
  if (key !== undefined && ownerKeyOf(parseKey(key)) !== reading.owner) return false;
  if (device.currentKey === undefined) return false;
  return device.state.screen === 'off' || device.notes.settingUp === reading.owner;
}

/** Adds the methods to the key that an interrupted try has stored. The person expects those that they chose last. */
async function finishSetup(
  context: FleetContext,
  methods: FirstMethods,
  verifier: PersonVerifier,
): Promise<ActionResult> {
  const key = await requireMoved(context);
  const stored: NewMethod[] = [];
  for (const method of methods) if (await isStored(context, key, method)) stored.push(method);
  // Only a matching passcode or code proves who the person is, because anybody can give a passkey's name. Whoever
  // replaces a working method may not be the person who began the setup.
  const isProven = stored.some((method) => !('passkeyName' in method));
  const isChange = !isProven && stored.length < methods.length;
  if (isChange && isUnusedAccount(context.reading)) verifier.requirePersonIfAble();
  else if (isChange) verifier.requireOwner();

  await storeMissingMethods(context, key, methods, stored);
  if (isProven || isChange) {
    noteSetup(context, verifier, key);
    await noteChosen(context, methodKindOf(methods[0]), key);
  }
  return TURNED_ON;
}

/**
 * Tells whether no method has ever opened the account's key: its passcode is a stand-in (random). A locked passcode
 * does not count, because anybody with the login can lock one.
 */
const isUnusedAccount = (reading: AccountReading): boolean =>
  reading.methods.length === 0 && !isPasscodeLocked(reading);

async function storeMissingMethods(
  context: FleetContext,
  key: string,
  methods: FirstMethods,
  stored: readonly NewMethod[],
): Promise<void> {
  const { device } = context;
  for (const method of methods) {
    const isUnsettled = 'passcode' in method && device.notes.interrupted?.includes('passcode');
    if (isUnsettled || !stored.includes(method))
      await changeMethod(context, methodKindOf(method), () => storeMethod(context, key, method));
  }
  // Keep the alert about an interrupted recovery code, unless this attempt has stored a code.
  const hasCode = methods.some((method) => 'recoveryCode' in method);
  const interrupted = device.notes.interrupted?.filter((kind) => kind === 'recovery-code' && !hasCode);
  await device.note({ interrupted, settingUp: undefined });
}

/**
 * Tells whether this device's setup stored only a stand-in (random) passcode, and the backup key, held only in
 * memory, is gone. No backup uses that key, and nothing can recover it.
 */
function isAbandoned({ device, reading }: FleetContext): boolean {
  const { key, status } = device.currentKey ?? {};
  const { passcode, slots, hasSecrets, otherOwners, isComplete } = reading;
  const hasOnlyStandIn =
    passcode?.state === 'stand-in' && slots.every(({ method, isLost }) => !method && !isLost);
  return (
    status === 'pending' && !key && hasOnlyStandIn && !hasSecrets && otherOwners.length === 0 && isComplete
  );
}

async function deleteAbandoned(context: FleetContext): Promise<FleetContext> {
  const { device, vault, signal } = context;
  await vault.account.delete({ owners: [ownerIn(requireApprover(context))], requiresOwner: true, signal });
  const after = await refreshFleet(device, { signal });
  if (!after.reading.isEmpty) throw new EarlyResult(STATE_CHANGED);
  return after;
}

/**
 * Tells whether an earlier try has already stored this method.
 * @throws the result `state-changed` if the account has another recovery code, which only `addMethod` may replace
 */
async function isStored(context: FleetContext, key: string, method: NewMethod): Promise<boolean> {
  const { vault, reading, signal } = context;
  if ('passkeyName' in method) return reading.methods.some(({ name }) => name === method.passkeyName);
  if ('passcode' in method)
    return reading.passcode?.state === 'usable' && isCurrentPasscode(context, method.passcode, key);
  if (!reading.hasRecoveryCode) return false;
  if ((await vault.recoverWithCode(method.recoveryCode, { signal })).kind === 'opened') return true;
  throw new EarlyResult(STATE_CHANGED);
}
