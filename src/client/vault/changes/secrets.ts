/**
 * Reads and writes the app's own secrets, which are stored under the backup key. `Vault` documents these
 * calls.
 */
import { equalBytes, fail } from '#protocol/base';
import type { Deposited } from '#protocol/client';
import { PASSCODE, type Policy, SECRETS } from '#protocol/registration';
import { tryVerify } from '#protocol/statements';
import type { Account, BackupKey } from '../account.ts';
import {
  type AppSecrets,
  mergeAppSecrets,
  openAppSecrets,
  sealAppSecrets,
} from '../attachments/app-secrets.ts';
import { withEarlierKeys } from '../attachments/key-history.ts';
import { isMadeWith, type Slot, writeData } from '../reading/slots.ts';
import { type Held, read, rewrite } from './data-slots.ts';
import { requireKey } from './require-key.ts';

async function open({ client }: Account, { registration }: Held, key: BackupKey): Promise<AppSecrets> {
  if (registration === undefined) return new Map();
  const secrets = openAppSecrets([key], registration);
  if (secrets !== undefined) return secrets;
  // Try the earlier keys too: a rotation may have been interrupted before it re-encrypted the secrets.
  const passcode = await client.registration(PASSCODE);
  return (
    openAppSecrets(withEarlierKeys([key], passcode ? [passcode] : []), registration) ??
    fail('not-allowed', 'the secrets are under another key: rotate, and pass that key in `earlierKeys`')
  );
}

/** Encrypts the secrets, and writes them to their slot. */
function write(
  slot: Pick<Slot, 'at' | 'version'>,
  key: BackupKey,
  secrets: AppSecrets,
  policy: Policy,
): Promise<Deposited> {
  const { client, tools } = slot.at;
  const credential = sealAppSecrets(key, client.slot(SECRETS), secrets, tools.random);
  return writeData({ ...slot, method: SECRETS }, key, credential, policy);
}

/**
 * Decrypts the secrets of a slot.
 * @returns undefined if the slot is empty, or none of these keys opens it
 */
export function secretsIn({ registration }: Slot, keys: readonly BackupKey[]): AppSecrets | undefined {
  return registration && tryVerify(() => openAppSecrets(keys, registration));
}

/** Adds the secrets whose names are not present yet, as far as the size limits allow. */
function withMissing(secrets: AppSecrets, added: AppSecrets): AppSecrets {
  return [...added].reduce((all, secret) => mergeAppSecrets(all, new Map([secret])) ?? all, secrets);
}

/**
 * Merges the secrets of several fleets.
 * @param slots the slots of several fleets. If two have a secret of the same name, the first wins.
 */
export function secretsOfAll(slots: readonly Slot[], keys: readonly BackupKey[]): AppSecrets {
  const each = slots
    .filter(({ method }) => method === SECRETS)
    .flatMap((slot) => secretsIn(slot, keys) ?? []);
  return each.reduce(withMissing, new Map());
}

/**
 * Re-encrypts a slot's secrets under this key, and adds those of `added` whose names are new, if they fit.
 * @param keys the keys that may decrypt the slot
 * @returns undefined if there is nothing to write
 */
export function addSecrets(
  slot: Slot,
  key: BackupKey,
  keys: readonly BackupKey[],
  added: AppSecrets,
  policy: Policy,
): Promise<Deposited> | undefined {
  const stored = secretsIn(slot, keys) ?? new Map();
  const all = withMissing(stored, added);
  const underKey = isMadeWith(slot.registration, key) ? stored.size : 0;
  return all.size === underKey ? undefined : write(slot, key, all, policy);
}

export async function readSecrets(account: Account, key: BackupKey): Promise<AppSecrets> {
  const held = await read(account, SECRETS);
  const secrets = await open(account, held, key);
  if (held.isSettled || secrets.size === 0 || !account.isActive) return secrets;
  // Rewrite the secrets to make them final, because a concurrent write could still replace them. An app may
  // act on what it reads.
  return changeSecrets(account, key, (current) => current);
}

async function changeSecrets(
  account: Account,
  key: BackupKey,
  changed: (secrets: AppSecrets) => AppSecrets,
): Promise<AppSecrets> {
  const policy = await requireKey(account, key);
  let secrets: AppSecrets = new Map();
  await rewrite(account, SECRETS, key, async (held) => {
    secrets = changed(await open(account, held, key));
    return write(held, key, secrets, policy);
  });
  return secrets;
}

/**
 * Sets or removes one secret.
 * @param value undefined removes the secret
 */
export async function setSecret(
  account: Account,
  key: BackupKey,
  name: string,
  value: Uint8Array | undefined,
  mayReplace: boolean,
): Promise<void> {
  await changeSecrets(account, key, (secrets) => {
    const kept = secrets.get(name);
    if (kept && value && !mayReplace && !equalBytes(kept, value))
      fail('not-allowed', 'the vault has another secret of this name: read that one, or pass `replace`');
    return new Map(value ? [...secrets, [name, value]] : [...secrets].filter(([other]) => other !== name));
  });
}
