/** A wallet that keeps its seeds among the account's secrets, under a PIN of four digits. It saves no key on the device. */
import {
  type BackupAccount,
  type BackupAccountOptions,
  memoryTexts,
  openBackupAccount,
} from '@holdfast/client';

/** Opens the wallet on any device, and makes it at the first use. @returns undefined if the PIN is wrong */
export async function openWallet(options: BackupAccountOptions, pin: string) {
  const policy = { pinDigits: 4, guesses: 5 };
  const account = openBackupAccount({ ...options, policy, keyStore: memoryTexts() });
  const { screen } = await account.refresh();
  const result = await (screen === 'off'
    ? account.turnOn({ passcode: pin })
    : account.unlock({ passcode: pin }));
  if (result.kind === 'wrong') return undefined;
  if (result.kind !== 'done') throw new Error(result.message);
  return (name: string) => seedOf(account, name);
}

/** Returns the seed of this name, and makes it if there is none. */
async function seedOf(account: BackupAccount, name: string): Promise<Uint8Array> {
  const kept = await readSecret(account, name);
  if (kept !== undefined) return kept;
  const { message } = await account.setSecret(name, crypto.getRandomValues(new Uint8Array(64)));
  // Read it back, because another device may have been faster. Then its seed counts.
  const saved = await readSecret(account, name);
  if (saved === undefined) throw new Error(message);
  return saved;
}

async function readSecret(account: BackupAccount, name: string): Promise<Uint8Array | undefined> {
  const result = await account.secrets();
  if (result.kind !== 'done') throw new Error(result.message);
  return result.secrets?.get(name);
}
