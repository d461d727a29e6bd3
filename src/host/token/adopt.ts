/**
 * Takes over a token that its maker's tool initialised: HSMs without C_InitToken, or with a security officer elsewhere.
 * The token must be empty, and gets another PIN, so whoever knew the old one loses access.
 */
import { fail, HoldfastError } from '../../protocol/base/errors.ts';
import type { Secret } from '../../protocol/base/secret.ts';
import { asRefusal } from './failure.ts';
import { findToken, type OpenConfig } from './find.ts';
import { type CallHook, Module, type Session } from './pkcs11.ts';

/**
 * Replaces the PIN of `config`. You may repeat it after an interruption.
 * @throws `configuration` if anything is in the token; `pin-refused` if it accepts neither PIN
 */
export function adoptToken({ module: path, initString, pin: old, label, serial }: OpenConfig, pin: Secret<string>, hook?: CallHook): void {
  const module = new Module(path, initString, hook);
  const open = (one: Secret<string>): Session => module.openSession(findToken(module, { label, serial }), one);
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
    const objects = session.find({}).length;
    if (objects > 0)
      fail('configuration', "the token holds objects from before this ceremony: empty it with its vendor's tools, in front of everyone", {
        label: label ?? '',
        objects,
      });
    session.replacePin(old, pin);
  } finally {
    session.close();
  }
}
