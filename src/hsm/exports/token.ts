/**
 * The interface of a token in use: signatures, shares and counters. Somebody with its PIN can use its keys as
 * this code does, without counting a guess first. That is why a backup key is shared among several tokens.
 */

export { isInReserve } from '../counters/reserve.ts';
export type { OpenConfig } from '../pkcs11/binding/find.ts';
export { isHaGroup, isUnknown, listedAs } from '../pkcs11/capabilities/claims.ts';
export type { OpenCall } from '../pkcs11/shares/share.ts';
export { SnapshotCipher } from '../pkcs11/shares/snapshot-cipher.ts';
export { openSigner, openSigners, type Signers, withPin } from '../pkcs11/signers.ts';
export { requireOpensCopies } from '../pkcs11/successor.ts';
export { lookAtToken } from '../pkcs11/thread.ts';
export {
  openToken,
  type Token,
  type TokenConfig,
  type TokenCounters,
  type TokenDescription,
} from '../pkcs11/token.ts';
