/**
 * Profiles of HSM products. They hold facts that cannot be probed, such as whether a token is software, and say
 * which mechanisms to try first. Only the probe (probe.ts) decides what works, never the HSM's name.
 * docs/operate/hsm.md has the sources.
 *
 * `tried: false` means that the profile was written from the vendor's documents and never ran on the HSM.
 */

import { P11, type TokenInfo } from './binding/pkcs11.ts';
import type { PointForm } from './shares/key-agreement.ts';

export type Identity = Pick<TokenInfo, 'manufacturerID' | 'model'>;

export interface Profile {
  readonly name: string;
  readonly tried: boolean;
  /** Recognises the HSM by its CK_TOKEN_INFO. */
  readonly matches: (info: Identity) => boolean;
  /**
   * True for a software token, false for a product that exists only as hardware. Absent if it may be either.
   */
  readonly software?: boolean;
  /** Set if its token objects are known to be files on the host. */
  readonly objectsOnHost?: true;
  /** The HSM's mechanism number for AES-KWP, which is tried first. */
  readonly wrapping?: number;
  /** The HSM's number for the key derivation function of X9.63 with SHA-256, in place of CKD_SHA256_KDF. */
  readonly kdf?: number;
  /** The forms of ECDH public data, in the order to try. */
  readonly points: readonly PointForm[];
  /** Maximum CKA_VALUE of a data object in bytes. It limits the size of a page of counters. */
  readonly pageBytes: number;
  /**
   * Set if the module frees destroyed objects only in C_Finalize. A node then loads the module again after
   * this many calls that make objects.
   */
  readonly reloadAfter?: number;
}

const GENERIC: Profile = {
  name: 'generic',
  tried: false,
  matches: () => true,
  points: ['raw', 'der'],
  pageBytes: 32 * 1024,
};
const SOFTWARE = { ...GENERIC, tried: true, software: true, objectsOnHost: true } as const;

export const profiles: readonly Profile[] = [
  {
    ...SOFTWARE,
    name: 'softhsm2',
    matches: ({ manufacturerID, model }) =>
      manufacturerID.startsWith('SoftHSM') || model.startsWith('SoftHSM'),
    wrapping: P11.CKM_AES_KEY_WRAP_PAD,
    points: ['der', 'raw'],
    // SoftHSM takes any size. A page of this size takes 9 ms to write, and 72 pages hold a million slots.
    pageBytes: 512 * 1024,
    // SoftHSM 2.6 and 2.7 keep 1.5 KB for each evaluation (`allObjects` in SessionObjectStore.cpp).
    reloadAfter: 4096,
  },
  { ...SOFTWARE, name: 'nss', matches: ({ manufacturerID }) => manufacturerID.startsWith('Mozilla') },
  {
    ...SOFTWARE,
    name: 'opencryptoki-soft',
    // openCryptoki's other tokens drive IBM's hardware, and have other models.
    matches: ({ manufacturerID, model }) => manufacturerID.startsWith('IBM') && /^(IBM )?Soft/.test(model),
  },
  { ...SOFTWARE, name: 'kryoptic', matches: ({ manufacturerID }) => manufacturerID.startsWith('Kryoptic') },
  {
    // Match the model too. The vendor's name is also on ProtectServer, and on that product's software
    // emulator.
    ...GENERIC,
    name: 'thales-luna',
    matches: ({ manufacturerID, model }) =>
      /^(SafeNet|Thales|Gemalto|Chrysalis)/i.test(manufacturerID) && /^(Luna|Cryptovisor)/.test(model),
    software: false,
    wrapping: P11.CKM_LUNA_AES_KWP,
    points: ['der', 'raw'],
  },
  {
    ...GENERIC,
    name: 'entrust-nshield',
    matches: ({ manufacturerID, model }) =>
      manufacturerID.startsWith('nCipher') || (/^Entrust/.test(manufacturerID) && /nShield/.test(model)),
    software: false,
    objectsOnHost: true,
    // The maximum size of a PKCS#11 object, according to the nShield manual.
    pageBytes: 8 * 1024,
  },
  GENERIC,
];

export const recognise = (info: Identity): Profile =>
  profiles.find((profile) => profile.matches(info)) ?? GENERIC;
