/** Gives an account a new key, when backups are turned on or a reset ends. */
import { propertiesOf } from '#protocol/base';
import { textOf } from '../../vault/account.ts';
import { clientOf } from '../../vault/internals.ts';
import type { CreatedPasskey } from '../../vault/passkeys/create-passkey.ts';
import type { AccountReading } from '../../vault/reading/reading.ts';
import type { StoreOptions } from '../../vault/results.ts';
import { generateKey } from '../../vault/vault.ts';
import type { FleetContext } from '../context.ts';
import type { KeyList } from '../device/key-list.ts';
import { isSameKey, ownerKeyOf, revertKeys, withKey } from '../device/key-list.ts';
import type { FirstMethod, NewMethod, TurnOnOptions } from '../options.ts';
import type { PersonVerifier } from '../person-check.ts';
import type { ActionResult } from '../results.ts';
import { changeMethod, isRefusedInput, nextKey, safeFromReport } from './guards.ts';
import { methodKindOf, noteChosen, passkeyOptions, storeMethod } from './methods.ts';
import { parseKey } from './typed-key.ts';

export const TURNED_ON: ActionResult = { kind: 'done', message: 'Backups are on.' };

/** The recovery methods of a new key, in the order in which they are stored. */
export type FirstMethods = readonly [NewMethod, ...NewMethod[]];

/**
 * Validates the methods of a new key.
 * @throws as `methodKindOf`
 */
export function parseFirstMethods(given: FirstMethod): FirstMethods {
  const { passcode, recoveryCode, ...rest } = propertiesOf(given);
  const isPair = typeof passcode === 'string' && typeof recoveryCode === 'string';
  const methods: FirstMethods = isPair ? [{ passcode, ...rest }, { recoveryCode }] : [given];
  for (const method of methods) methodKindOf(method);
  return methods;
}

/** Lets the setup count as proof of the person. It proves no right to the backups of other keys. */
export function noteSetup({ device }: FleetContext, verifier: PersonVerifier, key: string): void {
  const hasNoOtherKey = device.requireKeys().every((stored) => isSameKey(stored, { key }));
  verifier.noteProof(hasNoOtherKey ? 'unlock' : 'setup beside other keys');
}

interface NewKey {
  readonly key: string;
  /** The device's keys before this one was saved. */
  readonly keysBefore: KeyList;
}

/**
 * Saves a new key, and stores it under the chosen methods. A passkey is created before anything is stored: if the
 * person dismissed its prompt later, nothing would open the account, and other devices would have to reset it.
 * @param replacement the options with which `Vault.store` replaces the passcode of another key
 */
export async function beginWithNewKey(
  context: FleetContext,
  [method, recoveryCode]: FirstMethods,
  options: TurnOnOptions,
  verifier: PersonVerifier,
  replacement?: StoreOptions,
): Promise<ActionResult> {
  verifier.requirePersonIfAble();
  const passkey = 'passkeyName' in method ? await createPasskey(context, method.passkeyName) : undefined;
  const newKey = await saveNewKey(context, options.key);
  const { key } = newKey;
  // Note the setup now, so that the person can repeat an interrupted one at once, with another method.
  if (context.reading.isEmpty) noteSetup(context, verifier, key);

  const storeFirstMethod = (): Promise<void> =>
    changeMethod(context, methodKindOf(method), async () => {
      await storePasscode(context, newKey, method, replacement);
      if (!('passcode' in method)) await storeMethod(context, key, method, passkey);
    });
  if (recoveryCode === undefined) {
    await storeFirstMethod();
  } else {
    // Mark the recovery code as interrupted until it is stored. The person has already saved it, and must be told
    // if it does not work.
    await changeMethod(context, 'recovery-code', async () => {
      await storeFirstMethod();
      await storeMethod(context, key, recoveryCode);
    });
  }

  await context.device.note({ resetHandle: undefined, settingUp: undefined });
  noteSetup(context, verifier, key);
  await noteChosen(context, methodKindOf(method), key);
  return TURNED_ON;
}

/**
 * Saves the key as pending, and notes that a setup has begun.
 * @param typedKey a key that the person has. It has been used before, so it never counts as unused, and a report of
 *   its loss stays.
 */
async function saveNewKey(context: FleetContext, typedKey: string | undefined): Promise<NewKey> {
  const { device, reading } = context;
  const keysBefore = device.requireKeys();
  const isGenerated = typedKey === undefined;
  const key = isGenerated ? nextKey(context) : parseKey(typedKey);
  const origin = isGenerated
    ? { unusedAt: versionsWhileUnused(reading), isExposed: undefined }
    : { unusedAt: [] };
  await device.updateKeys((keys) =>
    withKey(keys, key, { status: 'pending', isUnfinished: undefined, ...origin }),
  );
  await device.noteBeforeChange({
    isInDoubt: true,
    interrupted: [],
    settingUp: ownerKeyOf(key),
    ...(isGenerated && safeFromReport(context, key)),
  });
  return { key, keysBefore };
}

/** Lists the slot versions under which a new key is still unused. They include the tombstones of this device's reset. */
function versionsWhileUnused({ version, requests }: AccountReading): string[] {
  const ownRequests = requests.filter(({ isOwn }) => isOwn);
  return [version, ...ownRequests.flatMap(({ digests }) => digests)];
}

/** Stores the key under a passcode, which the nodes need first. A random one stands in if the person chose none. */
async function storePasscode(
  { device, vault, reading, signal }: FleetContext,
  { key, keysBefore }: NewKey,
  method: NewMethod,
  replacement: StoreOptions | undefined,
): Promise<void> {
  const isStandIn = !('passcode' in method);
  const passcode = isStandIn ? generateKey() : textOf(method.passcode);
  const options = {
    about: device.session.options.about ?? [],
    isStandIn,
    savesOwner: device.session.memory !== undefined,
    signal,
  };
  const finishesReset = replacement === undefined && reading.resetAtMs !== undefined;
  try {
    if (finishesReset)
      await vault.finishStartOver(passcode, key, { ...options, handle: device.notes.resetHandle });
    else await vault.store(passcode, key, { ...options, ...replacement });
  } catch (error) {
    if (isRefusedInput(error)) await device.updateKeys((keys) => revertKeys(keys, keysBefore, [key]));
    throw error;
  }
}

/**
 * Creates a passkey, and excludes the account's existing ones. An authenticator would overwrite its passkey
 * for the old key, which is still needed if the reset fails.
 */
async function createPasskey(context: FleetContext, name: string): Promise<CreatedPasskey> {
  const { vault, reading, signal } = context;
  const methods = reading.isEmpty ? [] : await vault.account.methods({ signal });
  return clientOf(vault).createPasskey(
    passkeyOptions(context, name),
    methods.flatMap(({ passkey }) => passkey ?? []),
  );
}
