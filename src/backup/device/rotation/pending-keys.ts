/**
 * Opens the new key that an interrupted rotation of releases 0.5 to 0.8 has saved, encrypted under the new passcode. The
 * web client runs this file too.
 */
import { Decrypter } from 'age-encryption';
import { canonicalPasscode } from '#client/internal';
import { fail, fromBase64url, Secret, toBase64url, utf8 } from '#protocol/base';
import type { BackupKey } from '../../format/key.ts';

/** The saved new key of an unfinished rotation. Its keys are in base64url. */
export interface PendingKey {
  /** The id of the passcode's slot: a device may be set up for another account meanwhile. */
  readonly slot: string;
  /** The public owner key of the old backup key. */
  readonly oldOwner: string;
  readonly newOwner: string;
  /** The new backup key, as an age file. */
  readonly encrypted: string;
  /** The checksum of `encrypted`. Without it, damage in the salt would look like a wrong passcode to age. */
  readonly checksum: string;
  readonly savedAtMs: number;
}

/** The library's errors have no types or codes. */
const WRONG_PASSCODE = 'no identity matched';

const checksumOf = async (text: string): Promise<string> =>
  toBase64url(new Uint8Array(await crypto.subtle.digest('SHA-256', Uint8Array.from(utf8(text)))));

/**
 * Decrypts the saved key that this passcode opens.
 * @returns undefined if the passcode opens none of them @throws `malformed` if one is damaged too
 */
export async function openSavedKey(
  saved: readonly PendingKey[],
  passcode: string,
): Promise<BackupKey | undefined> {
  const checksums = await Promise.all(saved.map(({ encrypted }) => checksumOf(encrypted)));
  const intact = saved.filter(({ checksum }, i) => checksum === checksums[i]);
  for (const { encrypted } of intact) {
    const key = await decrypt(fromBase64url(encrypted), passcode);
    if (key !== undefined) return new Secret(key);
  }
  if (intact.length < saved.length)
    fail('malformed', 'the new key that this device saved is damaged, so it must come from the vault');
  return undefined;
}

/** @param encrypted known to be intact @returns undefined if the passcode does not open it */
function decrypt(encrypted: Uint8Array, passcode: string): Promise<Uint8Array | undefined> {
  const decrypter = new Decrypter();
  decrypter.addPassphrase(canonicalPasscode(passcode));
  return decrypter.decrypt(encrypted).catch((error: unknown) => {
    if (String(error).includes(WRONG_PASSCODE)) return undefined;
    const message = `this device could not process the saved key, which takes 64 MiB of memory (${error}). Close other programs, and try again`;
    return fail('too-large', message, {}, error);
  });
}
