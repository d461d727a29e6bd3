/** Signed statements: their bytes, their signatures, and the chain of keys of a node whose HSM token was replaced. */

export { publicKeyOf, signWithUnlock, verifyP256 } from '../registration/unlock.ts';
export {
  type Fork,
  followChain,
  INCARNATION_MAX,
  INCARNATION_SHIFT,
  incarnationOf,
  isWithdrawn,
  keysIn,
  knownInForce,
  LINK_BYTES,
  linkStatement,
  onFork,
  WITHDRAWALS_MAX,
  withChain,
} from '../statements/chain.ts';
export { decodeMessage, encodeMessage, type Message, typeOf } from '../statements/message.ts';
export {
  hash,
  keyId,
  matches,
  type Signed,
  setHash,
  signMessage,
  tryVerify,
  type Verify,
  verifySigned,
} from '../statements/signed.ts';
