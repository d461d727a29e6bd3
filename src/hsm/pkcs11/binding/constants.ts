/**
 * The types and constants of PKCS#11, and their standard names for error messages and a ceremony's dry run.
 */
import pkcs11js from 'pkcs11js';

export type Handle = pkcs11js.Handle;
export type KeyPair = pkcs11js.KeyPair;
export type Mechanism = pkcs11js.Mechanism;
export type Template = Readonly<Record<number, number | boolean | string | Uint8Array>>;
export type TokenInfo = pkcs11js.TokenInfo;

/** The constants by their standard names, with those that pkcs11js lacks. */
export const P11 = Object.assign(Object.create(pkcs11js) as typeof pkcs11js, {
  /** AES-KWP (RFC 5649) in v3.0. Older HSMs have CKM_AES_KEY_WRAP_PAD (0x210A). */
  CKM_AES_KEY_WRAP_KWP: 0x210b,
  /**
   * AES-KWP on a Thales Luna, which numbered it before the standard did (CKM_AES_KWP in its cryptoki_v2.h).
   */
  CKM_LUNA_AES_KWP: 0x8000_0171,
  CKM_LUNA_AES_KW: 0x8000_0170,
  /** AES-KWP on AWS CloudHSM. Its CKM_CLOUDHSM_AES_KEY_WRAP_PKCS5_PAD is not RFC 5649. */
  CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD: 0x8000_216f,
  /** Makes a key of type CKK_SHA256_HMAC: in v3.0, and on an Entrust nShield. */
  CKM_SHA256_KEY_GEN: 0x4005,
  CKM_NC_SHA256_HMAC_KEY_GEN: 0xde43_6997,
  CKZ_DATA_SPECIFIED: 1,
  CKM_EC_EDWARDS_KEY_PAIR_GEN: 0x1055,
  CKM_EDDSA: 0x1057,
  /** The two Ed25519 mechanisms above, in Luna clients that numbered them before the standard did. */
  CKM_LUNA_EC_EDWARDS_KEY_PAIR_GEN: 0x8000_0c01,
  CKM_LUNA_EDDSA: 0x8000_0c03,
  CKK_EC_EDWARDS: 0x40,
  /** An attribute of NSS (pkcs11n.h). */
  CKA_NSS_DB: 0xd5a0_db00,
  CKA_COPYABLE: 0x171,
  CKA_DESTROYABLE: 0x172,
  CKR_ACTION_PROHIBITED: 0x1b,
});

/** A cache for `constantName`, because a ceremony looks up the name of every attribute of every call. */
let namesByValue: Map<unknown, string[]> | undefined;

/**
 * Returns the name of a constant, such as `CKA_LABEL` for 3, or the number in hex. Of several names it takes
 * the shortest, which later versions of the standard use.
 */
export function constantName(prefix: string, value: number): string {
  namesByValue ??= Map.groupBy([P11, pkcs11js].flatMap(Object.keys), (name) => P11[name as keyof typeof P11]);
  const names = namesByValue.get(value)?.filter((name) => name.startsWith(prefix)) ?? [];
  const [best] = names.sort((a, b) => a.length - b.length);
  return best ?? `${prefix}0x${value.toString(16)}`;
}

export const describeMechanism = ({ mechanism }: Mechanism): string => constantName('CKM_', mechanism);

export function describeTemplate(template: Template): string {
  const attributes = Object.entries(template).map(
    ([type, value]) => `${constantName('CKA_', Number(type))} ${describeValue(Number(type), value)}`,
  );
  return `{${attributes.join(', ')}}`;
}

/**
 * Describes an attribute's value. For a byte string it gives only the length, because the bytes may be part
 * of a key.
 */
function describeValue(type: number, value: Template[number]): string {
  if (typeof value === 'number' && type === P11.CKA_CLASS) return constantName('CKO_', value);
  if (typeof value === 'number' && type === P11.CKA_KEY_TYPE) return constantName('CKK_', value);
  if (typeof value !== 'object') return JSON.stringify(value);
  return type === P11.CKA_ALLOWED_MECHANISMS
    ? constantName('CKM_', Buffer.from(value).readUInt32LE())
    : `(${value.length} bytes)`;
}
