/** Encrypts a saved key (pending-keys.ts) under a passcode, with age. */
import { Decrypter, Encrypter } from 'age-encryption';
import { canonicalPasscode } from '#client';

/** 64 MiB, which a phone's browser can spare. */
const SCRYPT_LOG_N = 16;

export function encryptKey(key: Uint8Array, passcode: string): Promise<Uint8Array> {
  const encrypter = new Encrypter();
  encrypter.setPassphrase(canonicalPasscode(passcode));
  encrypter.setScryptWorkFactor(SCRYPT_LOG_N);
  return encrypter.encrypt(key);
}

/** @returns undefined if the passcode does not open it */
export function decryptKey(encrypted: Uint8Array, passcode: string): Promise<Uint8Array | undefined> {
  const decrypter = new Decrypter();
  decrypter.addPassphrase(canonicalPasscode(passcode));
  return decrypter.decrypt(encrypted).catch(() => undefined);
}
