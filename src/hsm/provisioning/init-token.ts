/** Finds a blank token, and gives it its label and PINs. */

import { fail, Secret } from '#protocol/base';
import { findToken, hasName, type TokenName } from '../pkcs11/binding/find.ts';
import { type FoundToken, type Handle, type Module, P11, type TokenInfo } from '../pkcs11/binding/pkcs11.ts';
import { openAsOfficer } from './change-pin.ts';

const LABEL_BYTES = 32;

/** Whether the token is initialised. An nShield may set only CKF_USER_PIN_INITIALIZED. */
export const isInitialised = ({ flags }: TokenInfo): boolean =>
  (flags & (P11.CKF_TOKEN_INITIALIZED | P11.CKF_USER_PIN_INITIALIZED)) !== 0;

const isPinExpired = ({ flags }: TokenInfo): boolean => (flags & P11.CKF_USER_PIN_TO_BE_CHANGED) !== 0;

/** Whether the token is initialised, but its user PIN is not set or has expired. */
export const awaitsPin = (info: TokenInfo): boolean =>
  isInitialised(info) && ((info.flags & P11.CKF_USER_PIN_INITIALIZED) === 0 || isPinExpired(info));

/**
 * Finds the token with this label, or the one that is to get it: the token in the slot, or the only
 * uninitialised one.
 * @throws `token-unavailable`; `configuration` if several match
 */
export function findOrEmpty(module: Module, { slot, ...name }: TokenName): FoundToken {
  const { tokens, unreadable } = module.readSlots();
  if (tokens.some((token) => hasName(token, name))) return findToken(module, name);
  if (slot !== undefined) return findToken(module, { slot });
  // Do not pick a blank token while a slot is unreadable, because that slot may hold the wanted token.
  if (unreadable.some(({ returned }) => returned !== P11.CKR_TOKEN_NOT_RECOGNIZED))
    return findToken(module, name);
  const [found, second] = tokens.filter(({ info }) => !isInitialised(info));
  const label = name.label ?? '';
  if (second !== undefined)
    return fail('configuration', 'several slots hold a token that is not initialised: name the slot', {
      label,
    });
  return (
    found ??
    fail('token-unavailable', 'no slot has a token that can be given this label', {
      label,
      tokens: tokens.length,
    })
  );
}

/**
 * Initialises a token, which destroys all its contents. The caller must have checked that it was never
 * initialised.
 */
export function initToken(
  module: Module,
  slot: Handle,
  label: string,
  soPin: Secret<string>,
  pin: Secret<string>,
): void {
  // The label in CK_TOKEN_INFO is padded with blanks (PKCS#11 v2.40, section 3.2). pkcs11js would pad it
  // with zeros.
  const padded = label.padEnd(LABEL_BYTES);
  if (Buffer.byteLength(padded) > LABEL_BYTES)
    fail('configuration', `a token label has at most ${LABEL_BYTES} bytes`, { label });
  module.call(
    'C_InitToken',
    (library) => library.C_InitToken(slot, soPin.reveal(), padded),
    () => `label ${JSON.stringify(label)}`,
  );
  setFirstPin(module, slot, soPin, pin);
}

/** Sets the user's first PIN. You may repeat it after an interruption. */
export function setFirstPin(module: Module, slot: Handle, soPin: Secret<string>, pin: Secret<string>): void {
  initPin(module, slot, soPin, pin);
  if (!isPinExpired(module.tokenInfo(slot))) return;
  // A Luna expires a PIN that the security officer set. So set an interim PIN, and change that to the real
  // one as the user. The interim PIN has the same characters, and so meets the same rules.
  const interim = new Secret(pin.reveal().slice(1) + pin.reveal().slice(0, 1));
  initPin(module, slot, soPin, interim);
  const session = module.openSession({ slot, info: module.tokenInfo(slot) }, interim);
  try {
    session.replacePin(interim, pin);
  } finally {
    session.close();
  }
}

function initPin(module: Module, slot: Handle, soPin: Secret<string>, pin: Secret<string>): void {
  const session = openAsOfficer(module, { slot, info: module.tokenInfo(slot) }, soPin);
  try {
    module.call('C_InitPIN', (library) => library.C_InitPIN(session.handle, pin.reveal()));
    module.call('C_Logout', (library) => library.C_Logout(session.handle));
  } finally {
    session.close();
  }
}
