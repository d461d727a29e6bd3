/**
 * Makes keys for HMAC-SHA256. Most HSMs take a generic secret. Some make one and then refuse to sign with it
 * (Entrust nShield), so each kind of key is tried with a signature.
 */
import { fail } from '#protocol/base';
import { type Handle, P11, type Session, type Template } from '../binding/pkcs11.ts';
import { firstThatWorks } from '../capabilities/candidates.ts';
import { HIDDEN, using } from '../shares/key-agreement.ts';
import { sign } from './sign.ts';

interface MacKeyKind {
  readonly mechanism: number;
  readonly keyType: number;
}

const KINDS: readonly MacKeyKind[] = [
  { mechanism: P11.CKM_GENERIC_SECRET_KEY_GEN, keyType: P11.CKK_GENERIC_SECRET },
  { mechanism: P11.CKM_SHA256_KEY_GEN, keyType: P11.CKK_SHA256_HMAC },
  { mechanism: P11.CKM_NC_SHA256_HMAC_KEY_GEN, keyType: P11.CKK_SHA256_HMAC },
  { mechanism: P11.CKM_GENERIC_SECRET_KEY_GEN, keyType: P11.CKK_SHA256_HMAC },
];

/** @throws `token-unsuitable` naming the calls that the HSM refuses */
export function probeMacKey(session: Session): MacKeyKind {
  const trial = (kind: MacKeyKind): void =>
    using(session, generate(session, kind, { ...HIDDEN, [P11.CKA_SIGN]: true }), (key) =>
      requireMac(session, key),
    );
  return firstThatWorks(session, KINDS, trial, 'the token computes HMAC-SHA256 with no key that it makes');
}

/** @throws `token-unsuitable` unless the tag depends on the input, and on nothing else */
export function requireMac(session: Session, key: Handle): void {
  const [one, again, other] = [1, 1, 2].map((byte) => sign(session, key, 'mac', Uint8Array.of(byte)).toHex());
  if (one?.length !== 64 || one !== again || one === other)
    fail('token-unsuitable', 'C_Sign with CKM_SHA256_HMAC returns no HMAC');
}

export function generateMacKey(session: Session, template: Template): Handle {
  return generate(session, probeMacKey(session), template);
}

function generate(session: Session, { mechanism, keyType }: MacKeyKind, template: Template): Handle {
  const typed = { [P11.CKA_CLASS]: P11.CKO_SECRET_KEY, [P11.CKA_KEY_TYPE]: keyType, [P11.CKA_VALUE_LEN]: 32 };
  return session.generateKey({ mechanism }, { ...template, ...typed });
}
