/**
 * Known-answer tests for a platform's P-256 and SHA-256. With a faulty primitive, the right passcode would
 * look wrong, or a forged answer would look genuine.
 */
import { numberToBytesBE } from '@noble/curves/utils.js';
import { concatBytes, hexToBytes } from '@noble/hashes/utils.js';
import { toHex } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { encodeUncompressed, GENERATOR } from '../oprf/point.ts';
import { ORDER } from '../oprf/scalar.ts';

/**
 * Native cryptography for an engine without a JIT. Each function returns at once, with new bytes. A scalar of P-256 has
 * 32 bytes, and a point has 65: 0x04, x and y.
 */
export interface VaultPrimitives {
  /** SHA-256. */
  readonly sha256: (data: Uint8Array) => Uint8Array;
  /** Multiplies the base point. */
  readonly publicKey: (scalar: Uint8Array) => Uint8Array;
  /** Returns the x coordinate of scalar * point, in 32 bytes. Throws for a point that is not on the curve. */
  readonly ecdh: (scalar: Uint8Array, point: Uint8Array) => Uint8Array;
  /** ECDSA with SHA-256. The signature is r and s, of 32 bytes each, and s may be high. */
  readonly verify: (point: Uint8Array, message: Uint8Array, signature: Uint8Array) => boolean;
}

/**
 * Returns the bytes as a view into a larger buffer, to catch native bridges that wrongly read the whole
 * buffer.
 */
const inLargerBuffer = (bytes: Uint8Array): Uint8Array =>
  concatBytes(Uint8Array.of(1), bytes, Uint8Array.of(1)).subarray(1, -1);
const bytesOf = (...hex: readonly string[]): Uint8Array => inLargerBuffer(hexToBytes(hex.join('')));

const MESSAGE = inLargerBuffer(Uint8Array.from({ length: 70 }, (_, at) => (at * 139) % 256));
const DIGEST = 'ac96e38b94ad2259b3a7a98d62a4506419396fbcdffb960d59c35ee1d25dd062';
const EMPTY_DIGEST = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';

// These vectors include a high first bit and a leading zero byte, where conversions from big integers and to
// DER tend to fail.
const SCALAR = bytesOf('bdc1f6ed016210c167195ef4b915c950e51d15a35943f2d01f416ce2199eafe7');
const PUBLIC_KEY = bytesOf(
  '04',
  '000b3bf3c68e1d84506ff02844253432a909b7f308d61e272b4c7856a4ee4a46',
  '9481df9d2ba222683547045ca96d4a5bb73f9c85fb0ad55befff6007a9839e74',
);
const PEER = bytesOf(
  '04',
  'e007b0e5ace33596d55915baa7446856ee63eeb83ca114e0740376778723afb2',
  '11d711d0d1c9bdb29e5130b60d468aa1f0a68efc8e6f3732a7a627e16cba0e69',
);
const SHARED_X = '0018a10b918467420d93bd702836a47705f79c5b6c698adc22f5cf7a91a08e5d';
const R = 0x0032a1af1f857dea0916287b95076bce97b7cbf9230e670f936afaf1aa534438n;
const S = 0x5507b23cedd30238bf32f97d87d9a5f7a1ac9c9ee2cd7c8f28637ace2fd9a0a6n;

const ONE = bytesOf('00'.repeat(31), '01');

/** Changes y so that the point is off the curve. An ECDH that uses only x would not notice. */
const offCurve = (point: Uint8Array): Uint8Array => point.map((byte, at) => (at === 64 ? byte ^ 2 : byte));
const ZEROS = bytesOf('04', '00'.repeat(64));

const signatureOf = (r: bigint, s: bigint): Uint8Array =>
  inLargerBuffer(concatBytes(numberToBytesBE(r, 32), numberToBytesBE(s, 32)));

/**
 * Whether the native `verify` returns exactly `true`. Any other value, such as a promise, is a rejection. So
 * is an exception, which libraries throw for some bad signatures.
 */
export function isAccepted(
  native: VaultPrimitives,
  ...input: Parameters<VaultPrimitives['verify']>
): boolean {
  return holds(() => native.verify(...input) === true);
}

function holds(test: () => boolean): boolean {
  try {
    return test();
  } catch {
    return false;
  }
}

/** @throws `configuration`, which names the function and the case */
export function checkVaultPrimitives(native: VaultPrimitives): void {
  const accepts = (r: bigint, s: bigint, point = PUBLIC_KEY, message = MESSAGE): boolean =>
    isAccepted(native, point, message, signatureOf(r, s));
  const multiplies = (point: Uint8Array): boolean => holds(() => native.ecdh(SCALAR, point).length > 0);
  const tests: Readonly<Record<string, () => boolean>> = {
    '"sha256" must give the known digests': () => {
      const digests = [native.sha256(MESSAGE), native.sha256(new Uint8Array())];
      return digests.map((digest) => toHex(digest)).join('') === DIGEST + EMPTY_DIGEST;
    },
    '"publicKey" must give the known point': () => toHex(native.publicKey(SCALAR)) === toHex(PUBLIC_KEY),
    '"ecdh" must give the known x': () => toHex(native.ecdh(SCALAR, PEER)) === SHARED_X,
    '"publicKey" must take a scalar with leading zeros': () =>
      toHex(native.publicKey(ONE)) === toHex(encodeUncompressed(GENERATOR)),
    '"ecdh" must take a scalar with leading zeros': () =>
      toHex(native.ecdh(ONE, PEER)) === toHex(PEER.subarray(1, 33)),
    '"ecdh" must refuse points that are not on the curve': () =>
      !multiplies(offCurve(PEER)) && !multiplies(ZEROS),
    '"verify" must accept a valid signature': () => accepts(R, S),
    '"verify" must accept a high s': () => accepts(R, ORDER - S),
    '"verify" must refuse another message, key or signature': () =>
      !accepts(R, S, PUBLIC_KEY, MESSAGE.subarray(0, -1)) && !accepts(R, S, PEER) && !accepts(R, S + 1n),
    '"verify" must refuse an r or s that is zero modulo the order': () =>
      !accepts(0n, 0n) && !accepts(ORDER, ORDER) && !accepts(R, 0n) && !accepts(0n, S),
    '"verify" must refuse points that are not on the curve': () =>
      !accepts(R, S, offCurve(PUBLIC_KEY)) && !accepts(R, S, ZEROS),
  };
  for (const [rule, test] of Object.entries(tests))
    if (!holds(test)) fail('configuration', `primitives: ${rule}`);
}
