/** The app's own secrets. `Vault` documents these calls. */
import { equalBytes, fail, Secret } from '#protocol/base';
import { type AppSecrets, openAppSecrets, sealAppSecrets } from '#protocol/client';
import { type Policy, SECRETS, UNLIMITED_GUESSES } from '#protocol/formats';
import { type Account, type BackupKey, keeps, requireKey } from './account.ts';
import { type Held, read, rewrite } from './rewrite.ts';

function open({ registration }: Held, keys: readonly BackupKey[]): AppSecrets {
  if (registration === undefined) return new Map();
  return (
    openAppSecrets(keys, registration) ??
    fail('not-allowed', 'the secrets are under another key: store this one with that key as `replace`')
  );
}

/** @param keys those that are to open the secrets; the first is the owner's */
function write(
  { client, tools }: Account,
  { basedOn }: Held,
  keys: readonly [BackupKey, ...BackupKey[]],
  secrets: AppSecrets,
  policy: Policy,
) {
  const credential = sealAppSecrets(keys, client.slot(SECRETS), secrets, tools.random);
  const how = { policy: { ...policy, guesses: UNLIMITED_GUESSES }, kdf: { kind: 'none' } } as const;
  // Nobody keeps the input: this registration is no way in.
  return client.deposit(SECRETS, keys[0], new Secret(tools.random(32)), { ...how, credential, basedOn });
}

export async function readSecrets(account: Account, key: BackupKey): Promise<AppSecrets> {
  const held = await read(account, SECRETS);
  const secrets = open(held, [key]);
  if (held.isSettled || secrets.size === 0 || !account.isActive) return secrets;
  // An app may act on what it reads. So a write that another one could still overwrite is made final first.
  return changeSecrets(account, key, (current) => current);
}

async function changeSecrets(
  account: Account,
  key: BackupKey,
  changed: (secrets: AppSecrets) => AppSecrets,
): Promise<AppSecrets> {
  const policy = await requireKey(account, key);
  let secrets: AppSecrets = new Map();
  await rewrite(account, SECRETS, (held) => {
    secrets = changed(open(held, [key]));
    return write(account, held, [key], secrets, policy);
  });
  return secrets;
}

/** @param value undefined removes the secret */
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

/** Lets these keys open the secrets of the old key, if it has any. */
export async function handOverSecrets(
  account: Account,
  old: BackupKey,
  keys: readonly [BackupKey, ...BackupKey[]],
): Promise<void> {
  if (!keeps(await account.client.registration(SECRETS), old) && account.elsewhere('retiring').length === 0)
    return;
  await rewrite(account, SECRETS, (held) => {
    const { registration } = held;
    return registration && write(account, held, keys, open(held, [old, ...keys]), registration.core.policy);
  });
}
