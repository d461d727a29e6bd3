/** Reads what releases up to 0.8 kept of the account in a device's folder, and hands the keys to `BackupAccount`. */
import type { AccountReading, BackupAccount } from '#client';
import { ownerFrom, ownerScalar } from '#client/internal';
import { fromBase64url, Secret, systemClock, toHex } from '#protocol/base';
import { shortRecipient } from '../format.ts';
import type { DeviceHome } from '../home.ts';
import { isObsolete, newOwnerOf } from '../rotation/obsolete-keys.ts';
import type { Kept, Profile } from '../state.ts';
import type { Log } from '../ui.ts';
import { isInV1Fleet } from '../v1/profile.ts';
import { expectDone, warnOf } from './results.ts';

type ImportedKey = Parameters<BackupAccount['importKeys']>[0][number];

const hexOf = (base64url: string): string => toHex(fromBase64url(base64url));

/** Returns the public owner key that the profile still has, in hex. It is empty for a key whose owner key is unknown. */
export const oldOwnerIn = ({ owner }: Profile): string =>
  owner === undefined ? '' : toHex(ownerFrom(new Secret(fromBase64url(owner))).publicKey);

/**
 * Moves the keys out of device.json. They are removed only after they are saved elsewhere, and a second run adds nothing.
 * A key in a fleet of release 0.1, or one without its owner key, keeps its recipient there until an unlock.
 */
export async function migrateHome(
  home: DeviceHome,
  open: (profile: Profile) => BackupAccount,
): Promise<void> {
  const profile = await home.load();
  const { backup, owner, begun, key, earlierKeys, tools, earlierTools, overStale, ...rest } = profile;
  const staysInProfile = backup !== undefined && (owner === undefined || isInV1Fleet(profile));
  const keepsSome = key ?? earlierKeys ?? tools ?? earlierTools;
  if (!keepsSome && !begun && (staysInProfile || owner === undefined)) return;
  await open(profile).importKeys(await keysIn(home, profile, staysInProfile));
  if (keepsSome) await home.updateKept((kept) => withOldTools(kept, profile));
  await home.save({ ...rest, ...(staysInProfile && { backup }), ...(staysInProfile && owner && { owner }) });
  for (const name of ['own-guesses.json', 'contact-request.json', 'earlier-records.json'])
    await home.remove(name);
}

async function keysIn(
  home: DeviceHome,
  profile: Profile,
  staysInProfile: boolean,
): Promise<readonly ImportedKey[]> {
  const { backup, owner, begun = [], key, earlierKeys = [], overStale } = profile;
  const owned: ImportedKey[] = begun
    .filter((deposit) => backup === undefined || deposit.owner !== owner)
    .map((deposit) => ({
      ownerScalar: hexOf(deposit.owner),
      status: 'pending',
      unusedAt: [],
      recipient: JSON.stringify(deposit.backup),
    }));
  if (owner !== undefined && backup !== undefined && !staysInProfile) {
    const last = await home.oldKeyCheck();
    const isReplaced = last?.isReplaced && last.key === shortRecipient(backup.recipient);
    const status = isReplaced ? 'replaced' : overStale ? 'pending' : 'active';
    owned.unshift({ ownerScalar: hexOf(owner), status, recipient: JSON.stringify(backup) });
  }
  const kept = [...(key === undefined ? [] : [key]), ...earlierKeys].map(hexOf);
  const all = [
    ...owned,
    ...kept.map((digits): ImportedKey => ({ ownerScalar: scalarOf(digits), status: 'earlier' })),
  ];
  // A reset order may name an owner key that has no backup.
  if (owner !== undefined && backup === undefined)
    all.push({ ownerScalar: hexOf(owner), status: 'earlier', isClaim: true });
  return all
    .filter((found, at) => all.findIndex((other) => other.ownerScalar === found.ownerScalar) === at)
    .map((found) => ({ ...found, key: kept.find((digits) => scalarOf(digits) === found.ownerScalar) }));
}

const scalarOf = (digits: string): string => toHex(ownerScalar(digits).reveal());

function withOldTools({ keepsKey, tools = [] }: Kept, profile: Profile): Kept {
  const old = [
    ...(profile.tools === undefined ? [] : [{ owner: oldOwnerIn(profile), key: profile.tools }]),
    ...(profile.earlierTools ?? []).map((key) => ({ owner: 'earlier', key })),
  ];
  const added = old.filter(({ key }) => !tools.some((known) => known.key === key));
  return { keepsKey: keepsKey || profile.key !== undefined, tools: [...added, ...tools] };
}

/**
 * Unlocks with the new key that an interrupted rotation of such a release has saved, if the account has that key now.
 * @returns undefined if there is none; otherwise whether the passcode opens it
 */
export async function unlockWithOldRotation(
  { account, home, log }: { readonly account: BackupAccount; readonly home: DeviceHome; readonly log: Log },
  askPasscode: () => Promise<string>,
): Promise<boolean | undefined> {
  const saved = (await home.oldRotation()).filter((key) => newOwnerOf(key) === account.state.owner);
  if (saved.length === 0) return undefined;
  const passcode = await askPasscode();
  const { openSavedKey } = await import('../rotation/pending-keys.ts');
  // A damaged copy must not block the rotation, because the fleet has the key too.
  const key = await openSavedKey(saved, passcode).catch(warnOf(log));
  if (key !== undefined) expectDone(await account.unlock({ key: toHex(key.reveal()) }));
  return key !== undefined;
}

/** Deletes those saved keys of this account that cannot be the only copy. */
export const forgetOldRotation = (home: DeviceHome, reading: AccountReading): Promise<void> =>
  home.removeFromOldRotation(
    (saved) => saved.slot === reading.account && isObsolete(saved, reading, systemClock()),
  );
