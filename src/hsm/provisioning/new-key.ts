/**
 * Creates long-lived keys inside the token, with every attribute that restricts them to their purpose and
 * that the HSM knows.
 *
 * CKA_DERIVE_TEMPLATE and CKA_UNWRAP_TEMPLATE are not set. Their value is an array of attributes with
 * pointers, which pkcs11js cannot pass, and SoftHSM does not know the first one.
 */

import { fail } from '#protocol/base';
import { roleOf } from '../pkcs11/binding/object-roles.ts';
import { HsmError, P11, type Session, type Template } from '../pkcs11/binding/pkcs11.ts';
import { judge } from '../pkcs11/capabilities/refusal.ts';
import { generateEd25519 } from '../pkcs11/keys/ed25519.ts';
import { generateMacKey } from '../pkcs11/keys/mac-key.ts';
import type { KeyKind, KeySpec } from '../pkcs11/keys/roles.ts';
import { P256_PARAMS } from '../pkcs11/shares/key-agreement.ts';
import { sweep, TEMPORARY } from './temporary.ts';

const MECHANISM: Readonly<Record<KeyKind, number>> = {
  'p256-sign': P11.CKM_ECDSA,
  'p256-derive': P11.CKM_ECDH1_DERIVE,
  ed25519: P11.CKM_EDDSA,
  mac: P11.CKM_SHA256_HMAC,
};

/** An attribute that the HSM refuses in the template of a new key. */
export interface RefusedAttribute {
  readonly name: string;
  readonly refusal: HsmError;
}

/**
 * Creates a key. It never replaces one. Its CKA_ID is the prefix and its label.
 * @throws `configuration` if an object has this label
 */
export function createKey(session: Session, spec: KeySpec, idPrefix = ''): void {
  const { label, kind } = spec;
  if (session.find({ [P11.CKA_LABEL]: label }).length > 0)
    fail('configuration', 'the token already has an object of this label', { label });
  const named = {
    [P11.CKA_TOKEN]: true,
    [P11.CKA_LABEL]: label,
    [P11.CKA_ID]: Buffer.from(idPrefix + label),
  };
  const wanted = Object.entries(confining(kind));
  try {
    generate(session, kind, named, Object.assign({}, ...wanted.map(([, template]) => template)));
  } catch (error) {
    if (!(error instanceof HsmError)) throw error;
    const refused = attributesToBlame(session, kind, named);
    if (refused.length === 0) throw error;
    const accepted = wanted.filter(([name]) => !refused.includes(name));
    generate(session, kind, named, Object.assign({}, ...accepted.map(([, template]) => template)));
  }
}

/**
 * Returns the names of the restricting attributes that the HSM refuses.
 * @throws if the HSM makes no such key at all. The error then names the wanted key, not a test object
 */
function attributesToBlame(session: Session, kind: KeyKind, wanted: Template): string[] {
  try {
    return refusedAttributes(session, kind).map(({ name }) => name);
  } catch (error) {
    throw error instanceof HsmError ? new HsmError(error.call, error.cause, roleOf(wanted)) : error;
  }
}

/** Destroys both halves of a key, the private one first. Does nothing if there is none. */
export function destroyKey(session: Session, { label }: KeySpec): void {
  for (const kind of [P11.CKO_PRIVATE_KEY, P11.CKO_SECRET_KEY, P11.CKO_PUBLIC_KEY])
    for (const object of session.find({ [P11.CKA_CLASS]: kind, [P11.CKA_LABEL]: label }))
      session.destroy(object);
}

/**
 * Tries each confining attribute alone, on temporary keys. HSMs answer with different codes, also with
 * CKR_GENERAL_ERROR, so only a key without the attribute shows that the attribute is the reason. They are
 * token objects, because NSS refuses an attribute only for token objects.
 * @throws `HsmError` if the HSM does not create such a key at all
 */
export function refusedAttributes(session: Session, kind: KeyKind): RefusedAttribute[] {
  const tryWith = (extra: Template): void => {
    try {
      generate(session, kind, TEMPORARY, extra);
    } finally {
      sweep(session);
    }
  };
  return Object.entries(confining(kind)).flatMap(([name, template]) => {
    const { refusal } = judge(
      () => tryWith(template),
      () => tryWith({}),
    );
    return refusal === undefined ? [] : [{ name, refusal }];
  });
}

/** The attributes that confine a key, by name without CKA_. */
const confining = (kind: KeyKind): Readonly<Record<string, Template>> => ({
  MODIFIABLE: { [P11.CKA_MODIFIABLE]: false },
  ALLOWED_MECHANISMS: { [P11.CKA_ALLOWED_MECHANISMS]: ulong(MECHANISM[kind]) },
  COPYABLE: { [P11.CKA_COPYABLE]: false },
});

/** @param common for both halves of a pair @param extra for the private half */
function generate(session: Session, kind: KeyKind, common: Template, extra: Template): void {
  const template: Template = {
    ...common,
    [P11.CKA_PRIVATE]: true,
    [P11.CKA_SENSITIVE]: true,
    [P11.CKA_EXTRACTABLE]: false,
    [P11.CKA_SIGN]: kind !== 'p256-derive',
    [P11.CKA_DERIVE]: kind === 'p256-derive',
    ...extra,
  };
  const publicHalf = { ...common, [P11.CKA_VERIFY]: kind !== 'p256-derive' };
  if (kind === 'mac') generateMacKey(session, template);
  else if (kind === 'ed25519') generateEd25519(session, publicHalf, template);
  else
    session.generateKeyPair(
      { mechanism: P11.CKM_EC_KEY_PAIR_GEN },
      { ...publicHalf, [P11.CKA_EC_PARAMS]: P256_PARAMS },
      template,
    );
}

/**
 * Encodes an array of one CK_MECHANISM_TYPE: a CK_ULONG of 8 bytes, little-endian as on the 64-bit hosts that
 * we support.
 */
function ulong(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64LE(BigInt(value));
  return bytes;
}
