/** Adds, removes and uses the passkeys that wrap the key in the storage. */
import { equalBytes, fail, fromBase64url, systemRandom } from '#protocol/base';
import { refuseInput } from '#protocol/client';
import { decodeCredential, PASSKEYS_MAX } from '#protocol/registration';
import {
  epochOf,
  type KeyObject,
  newName,
  type PasskeySecret,
  sealPasskey,
  unwrapKey,
  type WrappedKey,
} from '../../history/format/key-objects.ts';
import { loadOnDemand } from '../../vault/low-level/load-on-demand.ts';
import { requireFreeName } from '../../vault/passkeys/passkey-client.ts';
import {
  type Authenticators,
  browserAuthenticators,
  bytesOf,
  describe,
  getAssertion,
} from '../../vault/passkeys/webauthn.ts';
import { allOnceEnded } from '../../vault/transport/all-settled.ts';
import { noteProof } from '../actions/check-passcode.ts';
import { requireCurrentKey } from '../actions/guards.ts';
import { passkeyOptions } from '../actions/methods.ts';
import { type RecoveredKey, recoverKey } from '../actions/recover.ts';
import type { Sources, StorageContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import type { RequirePerson } from '../person-check.ts';
import { type ActionResult, EarlyResult } from '../results.ts';
import { passkeyIdOf, unverifiedPasskeys } from './choose-reading.ts';
import { requireListing } from './guards.ts';

/** How many of its own changes a device remembers: more than a key has passkeys. */
const OWN_PASSKEYS_MAX = 32;

const WRONG: ActionResult = { kind: 'wrong', message: 'This passkey does not open your backups.' };

/** Notes a new passkey as this device's, so that it raises no alert here. */
function noteAdded(device: Device, name: string): Promise<void> {
  const { ownPasskeys = [] } = device.notes;
  return device.note({ ownPasskeys: [...ownPasskeys, passkeyIdOf({ name })].slice(-OWN_PASSKEYS_MAX) });
}

/** Notes a removal as this device's. If the storage brings the passkey back, that raises an alert. */
function noteRemoved(device: Device, object: KeyObject): Promise<void> {
  const { ownPasskeys = [], removedPasskeys = [] } = device.notes;
  const id = passkeyIdOf(object);
  return device.note({
    ownPasskeys: ownPasskeys.filter((other) => other !== id),
    removedPasskeys: [...removedPasskeys, id].slice(-OWN_PASSKEYS_MAX),
  });
}

/** Makes a passkey on an authenticator. It stores nothing. */
export async function createPasskey(context: StorageContext, label: string): Promise<PasskeySecret> {
  const { relyingParty, user, authenticators = browserAuthenticators() } = passkeyOptions(context, label);
  requireFreeName(label, []);
  const { credential, value } = await (await loadOnDemand()).createPasskey(authenticators, {
    rp: relyingParty,
    // The id is random, because an authenticator would overwrite an earlier passkey with the same one.
    user: { id: Uint8Array.from(systemRandom(32)), ...user },
    name: label,
    origins: (own) => [own],
    existing: [],
  });
  return {
    relyingParty: relyingParty.id,
    credentialId: decodeCredential(credential).id,
    prfValue: value,
    label,
  };
}

export async function putPasskey(
  { device, sources }: StorageContext,
  key: string,
  passkey: PasskeySecret,
): Promise<void> {
  const name = newName(epochOf(key), 'passkey');
  await noteAdded(device, name);
  await sources.storage.put(name, sealPasskey(key, name, passkey));
}

export async function addPasskey(
  context: StorageContext,
  label: string,
  requirePerson: RequirePerson,
): Promise<ActionResult> {
  const key = requireCurrentKey(context);
  const { methods } = context.reading;
  requireFreeName(label, methods);
  if (methods.length >= PASSKEYS_MAX)
    refuseInput('not-allowed', `an account has at most ${PASSKEYS_MAX} passkeys: remove one first`, {
      reason: 'too-many',
    });
  requirePerson();
  await putPasskey(context, key, await createPasskey(context, label));
  await noteProof(context.device, 'passkey', key);
  return { kind: 'done', message: 'Your passkey is saved.' };
}

export async function removePasskey(context: StorageContext, id: string): Promise<ActionResult> {
  const key = requireCurrentKey(context);
  const found = requireListing(context.sources)
    .of(key)
    .passkeys.filter((object) => passkeyIdOf(object) === id);
  for (const object of found) await noteRemoved(context.device, object);
  await context.sources.storage.removePasskeys(key, found);
  const message =
    'The passkey is removed. Delete it from its device or password manager too. If somebody else may have it, replace your key.';
  return { kind: 'done', message };
}

interface OfferedPasskey {
  readonly object: KeyObject;
  readonly passkey: WrappedKey;
  readonly id: Uint8Array;
}

/** Downloads the passkeys of one domain: the app's, or else that of the first passkey. */
async function offeredPasskeys(
  { storage, listing }: Sources,
  domain: string | undefined,
): Promise<OfferedPasskey[]> {
  const read = async (object: KeyObject) => {
    const passkey = await storage.readPasskey(object);
    return passkey ? { object, passkey, id: fromBase64url(passkey.credentialId) } : [];
  };
  const all = (await allOnceEnded((listing ? unverifiedPasskeys(listing) : []).map(read))).flat();
  return all.filter(({ passkey }) => passkey.relyingParty === (domain ?? all[0]?.passkey.relyingParty));
}

/** Asks for one of the storage's passkeys, and opens its key. */
async function unwrapWith(
  authenticators: Authenticators,
  offered: readonly OfferedPasskey[],
  domain: string,
): Promise<RecoveredKey> {
  const { id, value } = await getAssertion(
    authenticators,
    domain,
    offered.map((one) => one.id),
  );
  const chosen = offered.filter((one) => equalBytes(one.id, id));
  if (chosen.length === 0) fail('passkey-refused', 'this passkey does not belong to this account');
  const [key] = chosen.flatMap(({ object, passkey }) => unwrapKey(object, passkey, value) ?? []);
  if (key === undefined) throw new EarlyResult(WRONG);
  return { key };
}

/** Recovers a key with a passkey of the storage or of the fleet. One prompt offers both kinds. */
export async function recoverWithPasskey(device: Device, sources: Sources): Promise<RecoveredKey> {
  const { fleet, fleetError, storageError } = sources;
  const { authenticators: given, relyingParty } = device.session.options.passkeys ?? {};
  const offered = await offeredPasskeys(sources, relyingParty?.id).catch((error: unknown) => {
    // A storage that fails must not keep the owner from cancelling a reset with one of the fleet's passkeys.
    if (fleet?.reading.methods.some(({ kind }) => kind === 'passkey')) return [];
    throw error;
  });
  const domain = offered[0]?.passkey.relyingParty;
  if (domain === undefined) {
    if (fleet !== undefined) return recoverKey(fleet, { passkey: true });
    throw storageError ?? fleetError ?? new EarlyResult(WRONG);
  }
  const authenticators = given ?? browserAuthenticators();
  const isInFleet = fleet?.reading.methods.some((method) => method.relyingParty === domain);
  if (fleet === undefined || !isInFleet) return unwrapWith(authenticators, offered, domain);

  // Add the storage's passkeys to the fleet's prompt. If the person picks one of them, the fleet refuses it.
  let picked: Credential | undefined;
  const both: Authenticators = {
    create: (options) => authenticators.create(options),
    async get({ publicKey }) {
      if (picked !== undefined) return picked;
      const allowCredentials = [
        ...(publicKey.allowCredentials ?? []),
        ...offered.map(({ id }) => describe(id)),
      ];
      const credential = await authenticators.get({ publicKey: { ...publicKey, allowCredentials } });
      const pickedId = credential && bytesOf((credential as PublicKeyCredential).rawId);
      if (credential && offered.some(({ id }) => pickedId && equalBytes(id, pickedId))) picked = credential;
      return credential;
    },
  };
  return recoverKey(fleet, { passkey: true }, both).catch((error: unknown) => {
    if (picked === undefined) throw error;
    return unwrapWith(both, offered, domain);
  });
}
