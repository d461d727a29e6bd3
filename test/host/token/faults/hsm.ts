/** HSMs as their vendors document them (docs/hsm), played by SoftHSM behind hsm.c. */
import { join } from 'node:path';
import { compile } from './shim.ts';

interface Documented {
  readonly manufacturer: string;
  /** The number of AES-KWP. */
  readonly kwp: number;
  readonly lacks?: readonly string[];
  readonly refuses?: readonly string[];
  readonly objectBytes: number;
  readonly readable: boolean;
  readonly x963?: boolean;
}

const ANY_SIZE = 0x7fff_ffff;

export const HSMS = {
  luna: { manufacturer: 'SafeNet', kwp: 0x8000_0171, refuses: ['CKA_ALLOWED_MECHANISMS'], objectBytes: ANY_SIZE, readable: true },
  lunaFips: { manufacturer: 'SafeNet', kwp: 0x8000_0171, objectBytes: ANY_SIZE, readable: false },
  nShield: { manufacturer: 'nCipher Corp. Ltd', kwp: 0x210b, objectBytes: 8192, readable: true },
  yubiHsm: { manufacturer: 'Yubico (www.yubico.com)', kwp: 0x210a, lacks: ['CKM_AES_CBC_ENCRYPT_DATA'], objectBytes: 1968, readable: true },
  cloudHsm: { manufacturer: 'Marvell Semiconductors, Inc.', kwp: 0x210b, objectBytes: 0, readable: false },
  /** Nobody's: what the sealing suite x963 is for. */
  onlyX963: {
    manufacturer: 'Nobody',
    kwp: 0x210b,
    lacks: ['CKM_AES_CBC_ENCRYPT_DATA'],
    objectBytes: ANY_SIZE,
    readable: true,
    x963: true,
  },
} as const satisfies Readonly<Record<string, Documented>>;

/** Compiles the HSM. @param folder where the module is written @returns its path */
export function makeHsm(folder: string, name: keyof typeof HSMS): string {
  const { manufacturer, kwp, lacks = [], refuses = [], objectBytes, readable, x963 = false }: Documented = HSMS[name];
  const list = (names: readonly string[]): string => names.map((one) => `${one},`).join('');
  return compile('hsm.c', join(folder, `${name}.so`), {
    MANUFACTURER: JSON.stringify(manufacturer),
    AES_KWP: `${kwp}ul`,
    LACKS: list(lacks),
    REFUSES: list(refuses),
    OBJECT_BYTES: `${objectBytes}ul`,
    READABLE: readable ? '1' : '0',
    X963: x963 ? '1' : '0',
  });
}
