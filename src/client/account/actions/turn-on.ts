/**
 * Gives an account a new key, when backups are turned on or a reset ends. `BackupAccount` documents these
 * actions.
 */
import { fail, propertiesOf } from '#protocol/base';
import { textOf } from '../../vault/account.ts';
import type { CreatedPasskey } from '../../vault/passkeys/create-passkey.ts';
import type { StoreOptions } from '../../vault/results.ts';
import { clientOf, generateKey } from '../../vault/vault.ts';
import { isSameKey, ownerIn, ownerKeyOf, restored, withKey } from '../device/key-list.ts';
import type { FinishResetOptions, FirstMethod, NewMethod, TurnOnOptions } from '../options.ts';
import type { Holder } from '../person-check.ts';
import { type Look, refresh } from '../refresh.ts';
import { type ActionResult, Outcome, requireAccepted, STATE_CHANGED, waitUntil } from '../results.ts';
import { isPasscodeLocked } from '../state/facts.ts';
import { isCurrentPasscode } from './check-passcode.ts';
import { changing, isRefusedInput, nextKey, requireCurrent, requireMoved, safeFromReport } from './guards.ts';
import { kindOf, noteChosen, passkeyOptions, storeMethod } from './methods.ts';
import { claimantOf } from './reset-order.ts';
import { parseKey } from './unlock.ts';

const DONE: ActionResult = { kind: 'done', message: 'Backups are on.' };

/**
 * Validates the methods of a new key.
 * @returns them in the order in which they are stored
 */
function methodsOf(given: FirstMethod): readonly [NewMethod, ...NewMethod[]] {
  const { passcode, recoveryCode, ...rest } = propertiesOf(given);
  const isPair = typeof passcode === 'string' && typeof recoveryCode === 'string';
  const methods = isPair ? ([{ passcode, ...rest }, { recoveryCode }] as const) : ([given] as const);
  methods.forEach(kindOf);
  return methods;
}

export async function turnOn(
  look: Look,
  given: FirstMethod,
  options: TurnOnOptions,
  holder: Holder,
): Promise<ActionResult> {
  const { device, reading } = look;
  const methods = methodsOf(given);
  device.requireKeys();
  if (reading.isEmpty) return beginWithNewKey(look, methods, options, holder);
  if (isAbandoned(look)) return beginWithNewKey(await deleteAbandoned(look), methods, options, holder);
  if (options.key !== undefined && ownerKeyOf(parseKey(options.key)) !== reading.owner) return STATE_CHANGED;
  // An interrupted try may have stored the key. Then add the methods, because the person expects those that
  // they chose last.
  const isRepeated = device.state.screen === 'off' || device.notes.settingUp === reading.owner;
  if (!isRepeated || device.currentKey === undefined) return STATE_CHANGED;
  const key = await requireMoved(look);
  const stored: NewMethod[] = [];
  for (const method of methods) if (await isStored(look, key, method)) stored.push(method);
  // Only a matching passcode or code proves who the person is, because anybody can give a passkey's name. Whoever
  // replaces a working method may not be the person who began the setup.
  const isProven = stored.some((method) => !('passkeyName' in method));
  const isChange = !isProven && stored.length < methods.length;
  // An account without usable methods counts as unused only if its passcode is a stand-in (random), not a locked
  // one: anybody with the login can lock a real passcode.
  const isUnused = reading.methods.length === 0 && !isPasscodeLocked(reading);
  if (isChange && !isUnused) holder.requirePerson();

  for (const method of methods) {
    const isUnsettled = 'passcode' in method && device.notes.interrupted?.includes('passcode');
    if (isUnsettled || !stored.includes(method))
      await changing(look, kindOf(method), () => storeMethod(look, key, method));
  }
  // Keep the alert about an interrupted recovery code, unless this attempt has stored a code.
  const hasCode = methods.some((method) => 'recoveryCode' in method);
  const interrupted = device.notes.interrupted?.filter((kind) => kind === 'recovery-code' && !hasCode);
  await device.note({ interrupted, settingUp: undefined });
  if (isProven || isChange) {
    holder.noteSetup(hasNoOtherKey(look, key));
    await noteChosen(look, kindOf(methods[0]), key);
  }
  return DONE;
}

const hasNoOtherKey = ({ device }: Look, key: string): boolean =>
  device.requireKeys().every((stored) => isSameKey(stored, { key }));

/**
 * Tells whether this device's setup stored only a stand-in (random) passcode, and the backup key, held only in
 * memory, is gone. No backup uses that key, and nothing can recover it.
 */
function isAbandoned({ device, reading }: Look): boolean {
  const { key, status } = device.currentKey ?? {};
  const { passcode, slots, hasSecrets, otherOwners, isComplete } = reading;
  const hasOnlyStandIn =
    passcode?.state === 'stand-in' && slots.every(({ method, isLost }) => !method && !isLost);
  return (
    status === 'pending' && !key && hasOnlyStandIn && !hasSecrets && otherOwners.length === 0 && isComplete
  );
}

async function deleteAbandoned(look: Look): Promise<Look> {
  const { device, vault, signal } = look;
  await vault.account.delete({ owners: [ownerIn(requireCurrent(look))], requiresOwner: true, signal });
  const after = await refresh(device, { signal });
  if (!after.reading.isEmpty) throw new Outcome(STATE_CHANGED);
  return after;
}

/**
 * Tells whether an earlier try has already stored this method.
 * @throws the result `state-changed` if the account has another recovery code, which only `addMethod` may replace
 */
async function isStored(look: Look, key: string, method: NewMethod): Promise<boolean> {
  const { vault, reading, signal } = look;
  if ('passkeyName' in method) return reading.methods.some(({ name }) => name === method.passkeyName);
  if ('passcode' in method)
    return reading.passcode?.state === 'usable' && isCurrentPasscode(look, method.passcode, key);
  if (!reading.hasRecoveryCode) return false;
  if ((await vault.recoverWithCode(method.recoveryCode, { signal })).kind === 'opened') return true;
  throw new Outcome(STATE_CHANGED);
}

export async function finishReset(
  look: Look,
  method: FirstMethod,
  options: FinishResetOptions,
  holder: Holder,
): Promise<ActionResult> {
  const { device, reading } = look;
  const { screen, resetAtMs } = device.state;
  const isOverLostRecord = options.replaceLostRecord && reading.passcode?.isRecordLost;
  const needsNoRequest = !reading.isEmpty && (options.resetOrder !== undefined || isOverLostRecord);
  if (!needsNoRequest && resetAtMs === undefined) return turnOn(look, method, options, holder);
  if (!needsNoRequest && screen === 'reset-pending') return waitUntil(resetAtMs as number);
  const methods = methodsOf(method);
  if (!needsNoRequest) {
    requireAccepted('backups', options.accept);
    return beginWithNewKey(look, methods, options, holder);
  }
  // A backup key that is held only in memory may be gone after the waiting time, and no further method could then
  // be stored.
  if (device.context.memory && (methods.length > 1 || !('passcode' in methods[0])))
    fail(
      'configuration',
      'with keep "owner-key", such a reset takes only { passcode }: add other methods afterwards',
    );
  // An earlier attempt of this call may already have stored the key.
  if (device.currentKey && device.notes.settingUp === reading.owner)
    return turnOn(look, method, options, holder);
  requireAccepted('backups', options.accept);
  // Verify the person. Otherwise whoever holds a device with the owner key could replace the key immediately.
  if (device.currentKey) holder.requirePerson();
  return beginWithNewKey(look, methods, options, holder, replacementOf(look, options));
}

/** Returns the options with which `Vault.store` replaces a passcode of another key. */
function replacementOf(look: Look, { resetOrder, key }: FinishResetOptions): StoreOptions {
  if (resetOrder)
    return { replace: true, resetOrder, owner: claimantOf(look, resetOrder, key && parseKey(key)) };
  const current = key === undefined ? look.device.currentKey : undefined;
  return { replace: true, ...(current && { owner: ownerIn(current) }) };
}

/**
 * Saves a new key, and stores it under the chosen methods. The nodes need a passcode first, so a random one
 * stands in if the person chose none. A passkey is created before anything is stored: if the person dismissed
 * its prompt later, nothing would open the account, and other devices would have to reset it.
 */
async function beginWithNewKey(
  look: Look,
  [method, code]: ReturnType<typeof methodsOf>,
  { key: given }: TurnOnOptions,
  holder: Holder,
  replacement?: StoreOptions,
): Promise<ActionResult> {
  const { device, vault, reading, signal } = look;
  const created = 'passkeyName' in method ? await createPasskey(look, method.passkeyName) : undefined;
  const before = device.requireKeys();
  const key = given === undefined ? nextKey(look) : parseKey(given);
  // List the slot versions under which the key is still unused. They include the tombstones of this device's
  // reset.
  const versions = [
    reading.version,
    ...reading.requests.flatMap(({ isOwn, digests }) => (isOwn ? digests : [])),
  ];
  // A key that the person supplies has been used before, so never treat it as new, and keep any report of its loss.
  const isNew = given === undefined;
  const unusedAt = isNew ? versions : [];
  await device.updateKeys((keys) =>
    withKey(keys, key, {
      status: 'pending',
      unusedAt,
      isUnfinished: undefined,
      ...(isNew && { isExposed: undefined }),
    }),
  );
  await device.noteBeforeChange({
    isInDoubt: true,
    interrupted: [],
    settingUp: ownerKeyOf(key),
    ...(isNew && safeFromReport(look, key)),
  });

  const isStandIn = !('passcode' in method);
  const passcode = isStandIn ? generateKey() : textOf(method.passcode);
  const savesOwner = device.context.memory !== undefined;
  const options = { about: device.context.options.about ?? [], isStandIn, savesOwner, signal };
  const storeFirst = (): Promise<void> =>
    changing(look, kindOf(method), async () => {
      const storing =
        replacement !== undefined || reading.resetAtMs === undefined
          ? vault.store(passcode, key, { ...options, ...replacement })
          : vault.finishStartOver(passcode, key, { ...options, handle: device.notes.resetHandle });
      await storing.catch(async (error: unknown) => {
        if (isRefusedInput(error)) await device.updateKeys((keys) => restored(keys, before, [key]));
        throw error;
      });
      if (isStandIn) await storeMethod(look, key, method, created);
    });
  // Note the setup now, so that the person can repeat an interrupted one at once, with another method.
  if (reading.isEmpty) holder.noteSetup(hasNoOtherKey(look, key));
  // Mark the recovery code as interrupted until it is stored. The person has already saved it, and must be told if
  // it does not work.
  await (code
    ? changing(look, 'recovery-code', () => storeFirst().then(() => storeMethod(look, key, code)))
    : storeFirst());
  await device.note({ resetHandle: undefined, settingUp: undefined });
  holder.noteSetup(hasNoOtherKey(look, key));
  await noteChosen(look, kindOf(method), key);
  return DONE;
}

/**
 * Creates a passkey, and excludes the account's existing ones. An authenticator would overwrite its passkey
 * for the old key, which is still needed if the reset fails.
 */
async function createPasskey(look: Look, name: string): Promise<CreatedPasskey> {
  const { vault, reading, signal } = look;
  const methods = reading.isEmpty ? [] : await vault.account.methods({ signal });
  return clientOf(vault).createPasskey(
    passkeyOptions(look, name),
    methods.flatMap(({ passkey }) => passkey ?? []),
  );
}
