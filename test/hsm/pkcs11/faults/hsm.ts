/**
 * HSMs as their sources describe them, played by SoftHSM behind hsm.c. None was compared with the HSM itself.
 * Where a source names no return code, the standard's is used. hsm.md, luna.md and nshield.md in docs/operate
 * link the sources in brackets.
 */
import { join } from 'node:path';
import { compile } from './shim.ts';

/** Each is a macro of hsm.c. A rule that holds a return code is off when it is `CKR_OK`. */
const RULES = {
  /** Of CK_TOKEN_INFO. */
  MANUFACTURER: '"Nobody"',
  MODEL: '""',
  /** If it is not empty, it takes the place of every token's serial number. */
  SERIAL: '""',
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
  /** For a private key whose PKCS#8 includes the public key. */
  UNWRAP_WITH_PUBLIC_KEY: 'CKR_OK',
  PRIVATE_DATA: 'CKR_OK',
  /** Whether calls that make or find objects hang after that answer. */
  KEEPS_LOCK: '0',
  /** For generating a key that is no token object. */
  SESSION_KEY: 'CKR_OK',
  /** For signing 32 zero bytes, with any key. */
  SIGN_ZEROS: 'CKR_OK',
  /** Whether a public key is destroyed with its private key. */
  PAIR_IS_ONE_OBJECT: '0',
  READ_ONLY_SESSION: 'CKR_OK',
  /** The vendors' own tools initialise tokens. */
  INIT_TOKEN: 'CKR_FUNCTION_NOT_SUPPORTED',
  SET_PIN: 'CKR_OK',
  /** C_SetAttributeValue and C_CopyObject. */
  CHANGE_OBJECT: 'CKR_OK',
  /** Whether a PIN must be `user:password`. */
  USER_IN_PIN: '0',
  /** Whether searches ignore CKA_APPLICATION. */
  IGNORES_APPLICATION: '0',
  /** Its numbers for Ed25519. */
  EDDSA_KEY_GEN: '0x1055',
  EDDSA: '0x1057',
  /** For a public key whose CKA_PRIVATE is true, and for one where it is false. */
  PRIVATE_PUBLIC_KEY: 'CKR_OK',
  PUBLIC_PUBLIC_KEY: 'CKR_OK',
  /** For unwrapping any secret key. */
  UNWRAP_SECRET: 'CKR_OK',
  /** The longest CKA_ID of a secret key. */
  ID_BYTES: '0xffff',
  /** The memory of each token, or 0 for no limit, and the answer when that is used up. */
  PARTITION_BYTES: '0',
  PARTITION_FULL: 'CKR_DEVICE_MEMORY',
  /** The lengths of a new user's PIN, and whether CK_TOKEN_INFO states them. */
  PIN_MIN: '4',
  PIN_MAX: '255',
  STATES_PIN_LENGTHS: '1',
  /** Whether a PIN from C_InitPIN is good only for logging in and changing it. */
  FIRST_PIN_EXPIRES: '0',
  /** If it is not empty, it takes the place of every PIN. */
  PRELOADED_PIN: '""',
  /** Flags that CK_TOKEN_INFO never has, and always has. */
  LACKS_FLAGS: '0',
  HAS_FLAGS: '0',
  /** The answer of C_GetTokenInfo for one more slot. */
  UNREADABLE_SLOT: 'CKR_OK',
  /** Whether it reads SoftHSM's settings from Chrystoki.conf. */
  LUNA_CLIENT: '0',
  /**
   * Whether its tokens are in NFAST_KMLOCAL [nShield files], and show only under CKNFAST_LOADSHARING [nShield softcards].
   * A key that is both sensitive and extractable then needs the override `explicitness`: no source confirms that.
   */
  NSHIELD_CLIENT: '0',
};
export type Rules = Partial<typeof RULES>;

const luna: Rules = {
  MANUFACTURER: '"SafeNet"',
  MODEL: '"LunaSA 7.3.0"', // thalesdocs.com, Luna 7, admin_partition/ha/manage/add_remove.htm
  AES_KWP: '0x80000171', // [Besu on Luna Cloud], section 6
  READABLE_DERIVE: 'CKR_TEMPLATE_INCONSISTENT', // [Besu design], section 2: the default policy
  RAW_POINT: '0x8000002f', // [Besu on Luna Cloud], section 9: points must be DER, as on a K7
  X963: 'CKD_SHA256_KDF', // the same table
  // [Luna AES-KW], before 7.9.3; not confirmed for AES-KWP. The code is from opencryptoki/opencryptoki#897.
  UNWRAP_WITHOUT_LENGTH: 'CKR_ATTRIBUTE_TYPE_INVALID',
  PARTITION_BYTES: '1677721', // [Luna sizes], the example
  PARTITION_FULL: '0x8000002c', // [Luna constants]; which of its three codes a Luna returns is assumed
  PIN_MIN: '8', // [Luna passwords]
  FIRST_PIN_EXPIRES: '1', // [Luna first password]; that CK_TOKEN_INFO says so is assumed
  EDDSA_KEY_GEN: '0x80000c01', // [Luna constants]; later clients have the standard's numbers
  EDDSA: '0x80000c03',
  SIGN_ZEROS: 'CKR_DATA_INVALID', // github.com/LockedWayi/multivendor-hsm-pki, of firmware 7.8.7
};
const nShield: Rules = {
  MANUFACTURER: '"nCipher Corp. Ltd"',
  HMAC_KEY_GEN: '0xde436997', // [nShield HMAC]
  OBJECT_BYTES: '8192', // [nShield objects]
  PRIVATE_PUBLIC_KEY: 'CKR_TEMPLATE_INCONSISTENT', // [nShield attributes]
  LACKS_FLAGS: 'CKF_TOKEN_INITIALIZED', // second-hand, of a card set under version 12.50
};
const lunaFips: Rules = {
  ...luna,
  LACKS: 'EDDSA_KEY_GEN,EDDSA,', // [Luna EdDSA]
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
  PUBLIC_PUBLIC_KEY: 'CKR_ATTRIBUTE_VALUE_INVALID', // OpenSC/OpenSC#2747
  USER_IN_PIN: '1', // [CloudHSM PIN]
};
/** All from [YubiHSM module], and from util_pkcs11.c beside it. */
const yubiHsm: Rules = {
  MANUFACTURER: '"Yubico (www.yubico.com)"',
  MODEL: '"YubiHSM"',
  LACKS: 'CKM_AES_CBC_ENCRYPT_DATA,', // C_DeriveKey takes only ECDH
  X963: 'CKD_SHA256_KDF', // C_DeriveKey
  UNWRAP: 'CKR_FUNCTION_NOT_SUPPORTED', // C_UnwrapKey with a result of ECDH
  PRIVATE_DATA: 'CKR_ATTRIBUTE_VALUE_INVALID', // C_CreateObject
  KEEPS_LOCK: '1', // C_CreateObject returns without release_session
  IGNORES_APPLICATION: '1', // C_FindObjectsInit
  SESSION_KEY: 'CKR_ATTRIBUTE_VALUE_INVALID', // parse_ec_generate_template: CKA_TOKEN must be true
  REFUSES: 'CKA_ALLOWED_MECHANISMS,', // parse_ed_generate_template
  REFUSED_ATTRIBUTE: 'CKR_ATTRIBUTE_TYPE_INVALID',
  PAIR_IS_ONE_OBJECT: '1', // C_DestroyObject
  SET_PIN: 'CKR_FUNCTION_NOT_SUPPORTED', // C_SetPIN
};

export const HSMS = {
  luna,
  lunaFips,
  lunaHaGroup: { ...luna, MODEL: '"LunaVirtual"' },
  /** [Besu on Luna Cloud], section 9 */
  lunaCloudFips: { ...lunaFips, MODEL: '"Cryptovisor7"', ECDH_WITHOUT_KDF: 'CKR_MECHANISM_PARAM_INVALID' },
  /** With a PIN pad and the firmware that takes the shortest challenges [Luna passwords], which it may not state. */
  lunaClient: { ...luna, LUNA_CLIENT: '1', PIN_MIN: '7', PIN_MAX: '16', STATES_PIN_LENGTHS: '0' },
  nShield,
  nShieldClient: { ...nShield, NSHIELD_CLIENT: '1' },
  /** With `--enable-ecdh-without-kdf`. */
  cloudHsm,
  /** [CloudHSM mechanisms] lists ECDH only with a key derivation function. */
  cloudHsmByDefault: { ...cloudHsm, ECDH_WITHOUT_KDF: 'CKR_MECHANISM_PARAM_INVALID' },
  yubiHsm,
  /** It would still fail later, if it learned to generate session keys. */
  yubiHsmWithSessionKeys: { ...yubiHsm, SESSION_KEY: 'CKR_OK' },
  /** [ProtectServer FIPS] */
  protectServerFips: { MANUFACTURER: '"SafeNet Inc."', READABLE_DERIVE: 'CKR_ATTRIBUTE_VALUE_INVALID' },
  /** github.com/qpernil/pkcs11rs at 9d4b436 */
  pkcs11rs: { UNWRAP_WITH_PUBLIC_KEY: 'CKR_WRAPPED_KEY_INVALID' },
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
export function makeHsm(folder: string, name: keyof typeof HSMS, more: Rules = {}): string {
  return compile('hsm.c', join(folder, `${name}.so`), { ...RULES, ...HSMS[name], ...more });
}
