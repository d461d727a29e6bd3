/**
 * Takes over a token that its vendor's tool initialised: HSMs without C_InitToken, or with a security officer
 * elsewhere. The token may hold only keys that the tool made for Holdfast. It gets another PIN, so whoever
 * knew the old one loses access, unless the HSM cannot change PINs.
 */

import { fail, HoldfastError, type Secret } from '#protocol/base';
import { asRefusal } from '../pkcs11/binding/failure.ts';
import { findToken, type OpenConfig } from '../pkcs11/binding/find.ts';
import { type CallHook, type Handle, HsmError, Module, P11, type Session } from '../pkcs11/binding/pkcs11.ts';
import { removeTestNode } from './check/test-node.ts';
import { destroyLabelled, labelOf, TEMPORARY_LABEL } from './temporary.ts';

/** Finds out whether the HSM has C_SetPIN, by setting the PIN that it has. @throws `pin-refused` */
export function changesPins(
  { module: path, initString, pin, label, serial }: OpenConfig,
  hook?: CallHook,
): boolean {
  const module = new Module(path, initString, hook);
  const session = module.openSession(findToken(module, { label, serial }), pin);
  try {
    session.replacePin(pin, pin);
    return true;
  } catch (error) {
    if (!(error instanceof HsmError)) throw error;
    // Other answers may only mean that the new PIN must differ from the old.
    return error.returned !== P11.CKR_FUNCTION_NOT_SUPPORTED;
  } finally {
    session.close();
  }
}

/**
 * Replaces the PIN of `config`, unless the new one is the same. You may repeat it after an interruption.
 * @throws `configuration` if anything but keys for Holdfast is in the token; `pin-refused` if it accepts
 * neither PIN
 */
export function adoptToken(
  { module: path, initString, pin: old, label, serial }: OpenConfig,
  pin: Secret<string>,
  hook?: CallHook,
): void {
  const module = new Module(path, initString, hook);
  const open = (secret: Secret<string>): Session =>
    module.openSession(findToken(module, { label, serial }), secret);
  let session: Session;
  try {
    session = open(old);
  } catch (error) {
    const refused = asRefusal(error);
    if (!(refused instanceof HoldfastError && refused.code === 'pin-refused')) throw error;
    // The last attempt may have been interrupted after it replaced the PIN.
    open(pin).close();
    return;
  }
  try {
    clearForAdoption(session);
    if (old.reveal() !== pin.reveal()) session.replacePin(old, pin);
  } finally {
    session.close();
  }
}

/**
 * Removes what interrupted checks have left. The keys of `holdfast token check` would otherwise pass for those of
 * a vendor's tool, and its next run would destroy them under the node.
 * @returns the labels of the keys that the vendor's tool has made
 * @throws `configuration` if anything else is in the token
 */
export function clearForAdoption(session: Session): string[] {
  removeTestNode(session);
  destroyLabelled(session, { [P11.CKA_TOKEN]: true }, (label) => label.startsWith(TEMPORARY_LABEL));
  const all = session.storedObjects();
  const objects = all.filter((object) => !isHoldfastKey(session, object)).length;
  if (objects > 0)
    fail(
      'configuration',
      "the token holds objects from before this ceremony: empty it with its vendor's tools, in front of everyone",
      { objects },
    );
  return [...new Set(all.map((object) => labelOf(session, object)))];
}

/**
 * Whether the object is a key that was made for Holdfast. Keys that carry counters do not count: a token that
 * has counters belongs to a node.
 */
function isHoldfastKey(session: Session, object: Handle): boolean {
  const [kind = P11.CKO_DATA] = session.read(object, P11.CKA_CLASS);
  if (![P11.CKO_PRIVATE_KEY, P11.CKO_PUBLIC_KEY, P11.CKO_SECRET_KEY].includes(kind)) return false;
  return /^holdfast-(?!counters$)/.test(labelOf(session, object));
}
