/**
 * Long-lived keys: finds them by label and reads them back (hsm/provisioning/new-key.ts creates them). A key
 * is accepted only if the HSM itself says that it was made inside (CKA_LOCAL), never left
 * (CKA_NEVER_EXTRACTABLE) and cannot be read (CKA_SENSITIVE). Otherwise somebody could import a key that they know
 * under our label before the ceremony, and the node would use it. CKA_LOCAL is not required of a token that sets it
 * on no key at all (`marksLocalKeys`).
 */

import { compress } from '#platform/openssl';
import { fail } from '#protocol/base';
import { type Handle, P11, type Session } from '../binding/pkcs11.ts';
import { readOptional } from '../capabilities/refusal.ts';
import { withKeyPair } from '../shares/key-agreement.ts';
import type { KeySpec } from './roles.ts';

/** A key's public half and attributes, as read back from the HSM. */
export interface KeyFacts {
  readonly spec: KeySpec;
  /** A 33-byte compressed P-256 point, or a 32-byte Ed25519 key; absent for `mac`. */
  readonly publicKey?: Uint8Array;
  /** The HSM's answers, by the name of the attribute without CKA_. */
  readonly attributes: Readonly<Record<Flag | Reported | 'ALLOWED_MECHANISMS', boolean | string>>;
}

const FLAGS = {
  TOKEN: true,
  PRIVATE: true,
  SENSITIVE: true,
  ALWAYS_SENSITIVE: true,
  EXTRACTABLE: false,
  NEVER_EXTRACTABLE: true,
  LOCAL: true,
} as const;
type Flag = keyof typeof FLAGS;

/**
 * Attributes that are reported and not required, `unknown` if the HSM has none. A ceremony judges them by the
 * HSM's profile.
 */
const REPORTED = ['MODIFIABLE', 'COPYABLE', 'DESTROYABLE'] as const;
type Reported = (typeof REPORTED)[number];

/** Finds the private or secret key. @throws `token-unsuitable` unless exactly one object has the label */
export function findKey(session: Session, { label, kind }: KeySpec): Handle {
  return only(session, kind === 'mac' ? P11.CKO_SECRET_KEY : P11.CKO_PRIVATE_KEY, label);
}

/** Reads a key back. @throws `token-unsuitable` naming the wrong attribute */
export function readBack(session: Session, spec: KeySpec): KeyFacts {
  const key = findKey(session, spec);
  const attributes: Record<string, boolean | string> = {};
  for (const [flag, expected] of Object.entries(FLAGS)) {
    const value = session.read(key, P11[`CKA_${flag as Flag}`])[0] === 1;
    attributes[flag] = value;
    if (flag === 'LOCAL' && !value && !marksLocalKeys(session)) continue;
    if (value !== expected)
      fail('token-unsuitable', `CKA_${flag} of a key has the wrong value`, {
        label: spec.label,
        found: value,
        expected,
      });
  }
  for (const name of REPORTED) attributes[name] = optionalFlag(session, key, P11[`CKA_${name}`]);
  attributes['ALLOWED_MECHANISMS'] = allowed(session, key);
  const facts = { spec, attributes: attributes as KeyFacts['attributes'] };
  return spec.kind === 'mac' ? facts : { ...facts, publicKey: publicKey(session, spec) };
}

/** @throws `token-unsuitable` if the key is missing or its point is not on the curve */
export function publicKey(session: Session, { label, kind }: KeySpec): Uint8Array {
  const der = session.read(only(session, P11.CKO_PUBLIC_KEY, label), P11.CKA_EC_POINT);
  const wanted = kind === 'ed25519' ? 32 : 65;
  // CKA_EC_POINT is a DER OCTET STRING (PKCS#11 v2.40, section 2.3.3). Older HSMs return the point alone.
  const raw = der.length === wanted + 2 && der[0] === 0x04 && der[1] === wanted ? der.subarray(2) : der;
  if (raw.length !== wanted)
    return fail('token-unsuitable', 'a public key in the token has an unknown form', {
      label,
      bytes: der.length,
    });
  return kind === 'ed25519' ? raw : compress(raw);
}

/** Whether the token sets CKA_LOCAL on a key that it has just generated. NSS sets it on no key. */
const marksLocalKeys = (session: Session): boolean =>
  withKeyPair(session, 'sign', (key) => session.read(key, P11.CKA_LOCAL)[0] === 1);

function only(session: Session, kind: number, label: string): Handle {
  const [found, second] = session.find({ [P11.CKA_CLASS]: kind, [P11.CKA_LABEL]: label });
  if (found === undefined) return fail('token-unsuitable', 'a key is missing in the token', { label });
  if (second !== undefined)
    return fail('token-unsuitable', 'two keys in the token have the same label', { label });
  return found;
}

function allowed(session: Session, key: Handle): string {
  const value = Buffer.from(readOptional(session, key, P11.CKA_ALLOWED_MECHANISMS) ?? []);
  const names: string[] = [];
  for (let at = 0; at < value.length; at += 8) names.push(`0x${value.readBigUInt64LE(at).toString(16)}`);
  return names.join(' ') || 'any';
}

function optionalFlag(session: Session, key: Handle, type: number): boolean | 'unknown' {
  const value = readOptional(session, key, type);
  return value === undefined ? 'unknown' : value[0] === 1;
}
