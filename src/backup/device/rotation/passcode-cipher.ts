/** Encrypts a saved key (pending-keys.ts) under a passcode, with age. */
import { Decrypter, Encrypter } from 'age-encryption';
import { canonicalPasscode } from '#client';
import { fail } from '#protocol/base';

/** 64 MiB, which a phone's browser can spare. */
const SCRYPT_LOG_N = 16;
/** The library's errors have no types or codes. */
const WRONG_PASSCODE = 'no identity matched';

function failForMemory(error: unknown): never {
  const message = `this device could not process the saved key, which takes 64 MiB of memory (${error}). Close other programs, and try again`;
  return fail('too-large', message, {}, error);
}

export function encryptKey(key: Uint8Array, passcode: string): Promise<Uint8Array> {
  const encrypter = new Encrypter();
  encrypter.setPassphrase(canonicalPasscode(passcode));
  encrypter.setScryptWorkFactor(SCRYPT_LOG_N);
  return encrypter.encrypt(key).catch(failForMemory);
}

/**
 * Decrypts a saved key with the passcode.
 * @param encrypted known to be intact @returns undefined if the passcode does not open it
 */
export function decryptKey(encrypted: Uint8Array, passcode: string): Promise<Uint8Array | undefined> {
  const decrypter = new Decrypter();
  decrypter.addPassphrase(canonicalPasscode(passcode));
  return decrypter
    .decrypt(encrypted)
    .catch((error: unknown) => (String(error).includes(WRONG_PASSCODE) ? undefined : failForMemory(error)));
}
