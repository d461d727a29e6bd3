/**
 * The differences between HSMs, in one table. A profile states what a probe cannot find out: where objects are
 * really stored, and whether the HSM is simulated. It also says what to try first. Everything else is decided by
 * the probe (src/host/token/probe.ts), and never by the name of an HSM.
 *
 * `tried: false` means that the profile was written from the vendor's manual and never ran on the HSM. The probe
 * still refuses what does not work.
 */
import type { Template, TokenInfo } from './pkcs11.ts';
import { P11 } from './pkcs11.ts';

export interface Profile {
  readonly name: string;
  readonly tried: boolean;
  /** Recognises the HSM by its CK_TOKEN_INFO. */
  readonly matches: (info: Pick<TokenInfo, 'manufacturerID' | 'model'>) => boolean;
  /**
   * Where token objects are really stored. `host`: in files on the host. A rollback of the disk then rolls back the
   * counters. So after a start the node votes only when the others vouch for it.
   */
  readonly class: 'device' | 'host';
  /** Whether the token is simulated and protects nothing. Clients refuse it unless told otherwise. */
  readonly simulated: boolean;
  /** The mechanisms for AES-KWP, in the order to try. */
  readonly wrapping: readonly number[];
  /** The forms of ECDH public data, in the order to try: plain SEC 1 bytes, or the same in a DER OCTET STRING. */
  readonly points: readonly ('raw' | 'der')[];
  /** Attributes of a share that only this HSM requires (C_UnwrapKey). */
  readonly shareExtra?: Template;
  /** Maximum CKA_VALUE of a data object in bytes. It limits the size of a page of counters. */
  readonly pageBytes: number;
  /**
   * Set if the module frees destroyed objects only in C_Finalize. A node then loads the module again after this many
   * calls that make objects.
   */
  readonly reloadAfter?: number;
}

const { CKM_AES_KEY_WRAP_PAD, CKM_AES_KEY_WRAP_KWP, CKM_LUNA_AES_KWP, CKA_NSS_DB } = P11;

export const profiles: readonly Profile[] = [
  {
    name: 'softhsm2',
    tried: true,
    matches: ({ manufacturerID, model }) => manufacturerID.startsWith('SoftHSM') || model.startsWith('SoftHSM'),
    class: 'host',
    simulated: true,
    wrapping: [CKM_AES_KEY_WRAP_PAD],
    points: ['der', 'raw'],
    // SoftHSM takes any size. A page of this size takes 9 ms to write, and 72 pages hold a million slots.
    pageBytes: 512 * 1024,
    // SoftHSM 2.6 and 2.7 keep 1.5 KB for each evaluation (`allObjects` in SessionObjectStore.cpp).
    reloadAfter: 4096,
  },
  {
    // Objects are in the HSM, and administrators can clone and restore them within a cloning domain. FIPS mode
    // forbids readable derived values; the probe then names them as missing.
    name: 'thales-luna',
    tried: false,
    matches: ({ manufacturerID }) => /^(SafeNet|Thales|Chrysalis)/.test(manufacturerID),
    class: 'device',
    simulated: false,
    wrapping: [CKM_LUNA_AES_KWP, CKM_AES_KEY_WRAP_KWP, CKM_AES_KEY_WRAP_PAD],
    points: ['raw', 'der'],
    // The partition's memory limits objects on a Luna. With small pages there is space for a second copy.
    pageBytes: 32 * 1024,
  },
  {
    // According to the manual, PKCS#11 token objects are encrypted files on the host (/opt/nfast/kmdata).
    name: 'entrust-nshield',
    tried: false,
    matches: ({ manufacturerID }) => /^(nCipher|Entrust)/.test(manufacturerID),
    class: 'host',
    simulated: false,
    wrapping: [CKM_AES_KEY_WRAP_KWP, CKM_AES_KEY_WRAP_PAD],
    points: ['raw', 'der'],
    // The manual's limit for an object of PKCS#11.
    pageBytes: 8 * 1024,
  },
  {
    // NSS has no data objects, so no node runs with it. But it is the only free module with the sealing suite x963.
    name: 'nss',
    tried: true,
    matches: ({ manufacturerID }) => manufacturerID.startsWith('Mozilla'),
    class: 'host',
    simulated: true,
    wrapping: [CKM_AES_KEY_WRAP_KWP],
    points: ['raw', 'der'],
    // NSS refuses an EC key without this attribute, and does not read it.
    shareExtra: { [CKA_NSS_DB]: Uint8Array.of(0) },
    pageBytes: 32 * 1024,
  },
  {
    // Unknown HSMs get the weaker class.
    name: 'generic',
    tried: false,
    matches: () => true,
    class: 'host',
    simulated: false,
    wrapping: [CKM_AES_KEY_WRAP_KWP, CKM_AES_KEY_WRAP_PAD, CKM_LUNA_AES_KWP],
    points: ['raw', 'der'],
    pageBytes: 32 * 1024,
  },
];
