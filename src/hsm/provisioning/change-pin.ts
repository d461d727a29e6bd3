/** Tries and replaces the PINs of a token that holds keys. */

import { fail, type Secret } from '#protocol/base';
import type { PinId } from '../pin/shares.ts';
import { findToken, type OpenConfig } from '../pkcs11/binding/find.ts';
import {
  type CallHook,
  type FoundToken,
  HsmError,
  Module,
  P11,
  SESSION_FLAGS,
} from '../pkcs11/binding/pkcs11.ts';
import { Session } from '../pkcs11/binding/session.ts';

/**
 * Gives the token the PIN of `config`, and logs in with it. You may repeat it after an interruption, which
 * costs one wrong try before the right one.
 * @param old without it, the PIN is only tried
 * @throws `pin-refused` if the token accepts neither PIN
 */
export function changePin(
  { module: path, initString, pin, label, serial }: OpenConfig,
  whose: PinId['pin'],
  old: Secret<string> | undefined,
  hook?: CallHook,
): void {
  const module = new Module(path, initString, hook);
  const loggedIn = (secret: Secret<string>, work?: (session: Session) => void): void => {
    const token = findToken(module, { label, serial });
    const session =
      whose === 'user' ? module.openSession(token, secret) : openAsOfficer(module, token, secret);
    try {
      work?.(session);
    } finally {
      session.close();
    }
  };
  try {
    if (old !== undefined && old.reveal() !== pin.reveal())
      loggedIn(old, (session) => session.replacePin(old, pin));
  } catch (error) {
    const isRefused =
      error instanceof HsmError && error.call === 'C_Login' && error.returned === P11.CKR_PIN_INCORRECT;
    if (!isRefused) throw error;
  }
  loggedIn(pin);
}

/**
 * Logs in as the security officer, unless only one try or none is left. Some HSMs erase themselves when the
 * last try fails.
 */
export function openAsOfficer(module: Module, { slot, info }: FoundToken, pin: Secret<string>): Session {
  if ((info.flags & (P11.CKF_SO_PIN_FINAL_TRY | P11.CKF_SO_PIN_LOCKED)) !== 0)
    fail('pin-refused', "the security officer's PIN has one try left or none, and nothing was tried");
  const handle = module.call(
    'C_OpenSession',
    (library) => library.C_OpenSession(slot, SESSION_FLAGS),
    () => 'read-write',
  );
  const session = new Session(module, handle);
  try {
    module.call(
      'C_Login',
      (library) => library.C_Login(handle, P11.CKU_SO, pin.reveal()),
      () => 'as the security officer',
      () => 'the security officer',
    );
  } catch (error) {
    session.close();
    throw error;
  }
  return session;
}
