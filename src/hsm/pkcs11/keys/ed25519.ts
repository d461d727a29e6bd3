/** Ed25519 keys and signatures. HSMs differ in how they name the curve, and in their numbers for it. */
import { type Handle, HsmError, type KeyPair, P11, type Session, type Template } from '../binding/pkcs11.ts';

/** CKA_EC_PARAMS in both forms of PKCS#11 v3.0, section 2.3.10: a PrintableString, and 1.3.101.112. */
const CURVE_NAME = Uint8Array.from([0x13, 12, ...Buffer.from('edwards25519')]);
const CURVE_OID = Uint8Array.of(0x06, 3, 0x2b, 0x65, 0x70);

export const listsEd25519 = (mechanisms: ReadonlySet<number>): boolean =>
  mechanisms.has(P11.CKM_EDDSA) || mechanisms.has(P11.CKM_LUNA_EDDSA);

export function generateEd25519(session: Session, publicHalf: Template, privateHalf: Template): KeyPair {
  const generate = (mechanism: number, curve: Uint8Array, template = privateHalf): KeyPair =>
    session.generateKeyPair({ mechanism }, { ...publicHalf, [P11.CKA_EC_PARAMS]: curve }, template);
  // Omit CKA_ALLOWED_MECHANISMS for a Luna. It lists the standard's mechanism number, and so would forbid the
  // vendor's.
  const { [P11.CKA_ALLOWED_MECHANISMS]: _, ...forLuna } = privateHalf;
  return withFallback(
    () => generate(P11.CKM_EC_EDWARDS_KEY_PAIR_GEN, CURVE_NAME),
    ({ returned }) =>
      returned === P11.CKR_MECHANISM_INVALID
        ? generate(P11.CKM_LUNA_EC_EDWARDS_KEY_PAIR_GEN, CURVE_NAME, forLuna)
        : generate(P11.CKM_EC_EDWARDS_KEY_PAIR_GEN, CURVE_OID),
  );
}

export function signEd25519(session: Session, key: Handle, bytes: Uint8Array): Uint8Array {
  return withFallback(
    () => session.sign({ mechanism: P11.CKM_EDDSA }, key, bytes, 64),
    (refusal) => {
      if (refusal.returned !== P11.CKR_MECHANISM_INVALID) throw refusal;
      return session.sign({ mechanism: P11.CKM_LUNA_EDDSA }, key, bytes, 64);
    },
  );
}

/** @throws the refusal of the usual call if both fail, because that one says what the HSM lacks */
function withFallback<T>(usual: () => T, fallback: (refusal: HsmError) => T): T {
  try {
    return usual();
  } catch (refusal) {
    if (!(refusal instanceof HsmError)) throw refusal;
    try {
      return fallback(refusal);
    } catch (error) {
      throw error instanceof HsmError ? refusal : error;
    }
  }
}
