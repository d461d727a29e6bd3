/** Curve arithmetic and signatures through OpenSSL, where JavaScript is too slow. */

export { compress, GENERATOR, uncompress } from '../openssl/curve.ts';
export { verifyEd25519WithOpenSsl } from '../openssl/ed25519.ts';
export { hashWithOpenSsl } from '../openssl/hash.ts';
export { verifyMlDsa44 } from '../openssl/ml-dsa.ts';
export { multiplyWithOpenSsl } from '../openssl/multiply.ts';
export { fastIsProven, loadProofAddon, publicProduct } from '../openssl/proven.ts';
export { fastVerify } from '../openssl/verify.ts';
