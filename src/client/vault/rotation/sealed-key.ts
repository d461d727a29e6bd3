/**
 * Encrypts the new key of a rotation under the new passcode, for a device that must not save it in clear. (Attack: the
 * rotation is interrupted after the old recovery methods have ended, and the thief's login locks the new passcode.
 * Then nothing in the fleet opens the account.) Whoever copies the result can test passcodes without a limit.
 *
 *   salt (16) || the box of secretbox.ts (80), in base64url
 */
import {
  concatBytes,
  fromBase64url,
  HoldfastError,
  idToBytes,
  Secret,
  toBase64url,
  utf8,
} from '#protocol/base';
import { harden, openSecret, SALT_BYTES, sealSecret } from '#protocol/client';
import { DEFAULT_KDF } from '#protocol/registration';
import { hash } from '#protocol/statements';
import type { Account, BackupKey } from '../account.ts';
import { canonicalPasscode } from '../passcode/canonical.ts';

function keysOf({ tools }: Account, passcode: string, salt: Uint8Array): ReturnType<typeof harden> {
  const input = idToBytes(hash(utf8(`holdfast/v1/sealed-key ${canonicalPasscode(passcode)}`)));
  return harden(new Secret(input), salt, DEFAULT_KDF, tools.argon2id);
}

export async function sealKey(account: Account, key: BackupKey, passcode: string): Promise<string> {
  const salt = account.tools.random(SALT_BYTES);
  return toBase64url(concatBytes(salt, sealSecret(await keysOf(account, passcode, salt), key)));
}

/**
 * @returns undefined if the passcode is wrong or the text is damaged. Neither throws, as the fleet has the key too.
 */
export async function unsealKey(
  account: Account,
  sealed: string,
  passcode: string,
): Promise<BackupKey | undefined> {
  try {
    const bytes = fromBase64url(sealed);
    return openSecret(
      await keysOf(account, passcode, bytes.subarray(0, SALT_BYTES)),
      bytes.subarray(SALT_BYTES),
    );
  } catch (error) {
    if (error instanceof HoldfastError && ['malformed', 'alarm'].includes(error.code)) return undefined;
    throw error;
  }
}
