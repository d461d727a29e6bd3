/**
 * HSMs as their sources describe them, played by SoftHSM behind hsm.c. None was compared with the HSM itself.
 * Where a source names no return code, the standard's is used. docs/operate/hsm.md links the sources in
 * brackets.
 */
import { join } from 'node:path';
import { compile } from './shim.ts';

/** Each is a macro of hsm.c. A rule that holds a return code is off when it is `CKR_OK`. */
const RULES = {
  /** Of CK_TOKEN_INFO. */
  MANUFACTURER: '"Nobody"',
  MODEL: '""',
  /** The number of AES-KWP. */
  AES_KWP: '0x210b',
  /** Mechanisms that it lacks, and those that it lacks for C_WrapKey; each followed by a comma. */
  LACKS: '',
  WRAPS_NOT: '',
  /** Attributes that it refuses in the template of a new key, each followed by a comma, and its answer. */
  REFUSES: '',
  REFUSED_ATTRIBUTE: 'CKR_TEMPLATE_INCONSISTENT',
  /** Largest value of a data object; 0 if it has none. */
  OBJECT_BYTES: '0x7fffffff',
  /**
   * Its number for the key derivation function of X9.63 with SHA-256; 0 if it has none. SoftHSM lacks it, so
   * hsm.c computes it.
   */
  X963: '0',
  /** The only mechanism whose keys compute HMAC; 0 for generic secrets. */
  HMAC_KEY_GEN: '0',
  /** Whether secret keys that it derives can be read, whatever their template says. */
  DERIVES_READABLE: '0',
  READABLE_DERIVE: 'CKR_OK',
  ECDH_WITHOUT_KDF: 'CKR_OK',
  RAW_POINT: 'CKR_OK',
  UNWRAP: 'CKR_OK',
  /** For a secret key whose template lacks CKA_VALUE_LEN. */
  UNWRAP_WITHOUT_LENGTH: 'CKR_OK',
  PRIVATE_DATA: 'CKR_OK',
  READ_ONLY_SESSION: 'CKR_OK',
  /** The makers' own tools initialise tokens. */
  INIT_TOKEN: 'CKR_FUNCTION_NOT_SUPPORTED',
  SET_PIN: 'CKR_OK',
  /** C_SetAttributeValue and C_CopyObject. */
  CHANGE_OBJECT: 'CKR_OK',
  /** Whether a PIN must be `user:password`. */
  USER_IN_PIN: '0',
  /** Whether searches ignore CKA_APPLICATION. */
  IGNORES_APPLICATION: '0',
};
type Rules = Partial<typeof RULES>;

const luna: Rules = {
  MANUFACTURER: '"SafeNet"',
  MODEL: '"LunaSA 7.3.0"', // thalesdocs.com, Luna 7, admin_partition/ha/manage/add_remove.htm
  AES_KWP: '0x80000171', // [Besu on Luna Cloud], section 6
  READABLE_DERIVE: 'CKR_TEMPLATE_INCONSISTENT', // [Besu design], section 2: the default policy
  RAW_POINT: '0x8000002f', // [Besu on Luna Cloud], section 9: points must be DER, as on a K7
  X963: 'CKD_SHA256_KDF', // the same table
  UNWRAP_WITHOUT_LENGTH: 'CKR_TEMPLATE_INCOMPLETE', // [Luna AES-KW], before 7.9.3; not confirmed for AES-KWP
};
const lunaFips: Rules = {
  ...luna,
  WRAPS_NOT: 'CKM_AES_CBC,CKM_AES_CBC_PAD,CKM_AES_CTR,CKM_AES_ECB,', // [Besu design], "Wrap mechanism selection"
};
/** Made up, because the real number is only in the header of AWS's client. */
const CLOUD_KDF = '0x80001234';
export const CLOUD_PROFILE = `generic,kdf=${CLOUD_KDF}`;
const cloudHsm: Rules = {
  MANUFACTURER: '"Marvell Semiconductors, Inc."',
  AES_KWP: '0x8000216f', // [CloudHSM wrapping]: only "zero padding" is RFC 5649
  LACKS: 'CKM_AES_CBC_ENCRYPT_DATA,CKM_AES_KEY_WRAP,', // [CloudHSM mechanisms]
  X963: CLOUD_KDF, // [CloudHSM mechanisms]: only under its own number
  WRAPS_NOT: 'CKM_AES_CBC,CKM_AES_CBC_PAD,CKM_AES_ECB,', // [Besu design], section 9
  READABLE_DERIVE: 'CKR_ATTRIBUTE_VALUE_INVALID', // [Besu design], section 9
  READ_ONLY_SESSION: 'CKR_FUNCTION_FAILED', // [Besu design], section 9
  OBJECT_BYTES: '0', // [CloudHSM attributes]: objects are public, private or secret keys
  REFUSES: 'CKA_MODIFIABLE,CKA_ALLOWED_MECHANISMS,CKA_COPYABLE,', // [CloudHSM attributes]: only as true, or not listed
  SET_PIN: 'CKR_FUNCTION_NOT_SUPPORTED', // [CloudHSM functions]
  CHANGE_OBJECT: 'CKR_FUNCTION_NOT_SUPPORTED', // [CloudHSM functions]
  USER_IN_PIN: '1', // [CloudHSM PIN]
};

export const HSMS = {
  luna,
  lunaFips,
  lunaHaGroup: { ...luna, MODEL: '"LunaVirtual"' },
  /** [Besu on Luna Cloud], section 9 */
  lunaCloudFips: { ...lunaFips, MODEL: '"Cryptovisor7"', ECDH_WITHOUT_KDF: 'CKR_MECHANISM_PARAM_INVALID' },
  nShield: {
    MANUFACTURER: '"nCipher Corp. Ltd"',
    HMAC_KEY_GEN: '0xde436997', // [nShield HMAC]
    OBJECT_BYTES: '8192', // [nShield objects]
  },
  /** With `--enable-ecdh-without-kdf`. */
  cloudHsm,
  /** [CloudHSM mechanisms] lists ECDH only with a key derivation function. */
  cloudHsmByDefault: { ...cloudHsm, ECDH_WITHOUT_KDF: 'CKR_MECHANISM_PARAM_INVALID' },
  /** All from [YubiHSM module]. */
  yubiHsm: {
    MANUFACTURER: '"Yubico (www.yubico.com)"',
    LACKS: 'CKM_AES_CBC_ENCRYPT_DATA,', // C_DeriveKey takes only ECDH
    X963: 'CKD_SHA256_KDF', // C_DeriveKey
    UNWRAP: 'CKR_FUNCTION_NOT_SUPPORTED', // C_UnwrapKey with a result of ECDH
    PRIVATE_DATA: 'CKR_ATTRIBUTE_VALUE_INVALID', // C_CreateObject
    IGNORES_APPLICATION: '1', // C_FindObjectsInit
  },
  /** [ProtectServer FIPS] */
  protectServerFips: { MANUFACTURER: '"SafeNet Inc."', READABLE_DERIVE: 'CKR_ATTRIBUTE_VALUE_INVALID' },
  /** The rest are nobody's. This one is what the sealing suite x963 is for. */
  onlyX963: { LACKS: 'CKM_AES_CBC_ENCRYPT_DATA,', X963: 'CKD_SHA256_KDF' },
  onlyCbcWrap: { READABLE_DERIVE: 'CKR_TEMPLATE_INCONSISTENT', WRAPS_NOT: 'AES_KWP,CKM_RSA_PKCS_OAEP,' },
  onlyRsaWrap: {
    READABLE_DERIVE: 'CKR_TEMPLATE_INCONSISTENT',
    WRAPS_NOT: 'AES_KWP,CKM_AES_KEY_WRAP,CKM_AES_CBC,CKM_AES_CBC_PAD,',
  },
  onlyHmacKeys: { HMAC_KEY_GEN: '0x4005' },
  leaking: { DERIVES_READABLE: '1' },
} as const satisfies Readonly<Record<string, Rules>>;

/** Compiles the HSM. @param folder where the module is written @returns its path */
export function makeHsm(folder: string, name: keyof typeof HSMS): string {
  return compile('hsm.c', join(folder, `${name}.so`), { ...RULES, ...HSMS[name] });
}
