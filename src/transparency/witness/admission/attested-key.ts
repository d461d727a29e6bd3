/** Finds a sealing key in a vendor's attestation, whatever its format. The operator and the witness use this. */
import { toHex } from '#protocol/base';
import { decodePoint, encodeUncompressed } from '#protocol/curve';

/** Position of x and y (64 bytes) in an uncompressed point. DER, X.509 and PKCS#11 contain them like this. */
const COORDINATES = { from: 1, to: 65 };
/** Base64 in PEM, with line breaks, and in JSON. */
const BASE64_RUNS = [/[A-Za-z0-9+/\r\n]{80,}/g, /[A-Za-z0-9_-]{80,}/g];

/** Whether a file contains this key: as bytes, in hex, or in base64. @param publicKey 33 bytes, P-256 */
export function containsKey(file: Uint8Array, publicKey: Uint8Array): boolean {
  const { from, to } = COORDINATES;
  const needle = Buffer.from(encodeUncompressed(decodePoint(publicKey)).slice(from, to));
  const whole = Buffer.from(file);
  if (whole.includes(needle)) return true;
  const text = whole.toString('latin1').replaceAll('\\n', '\n');
  if (text.toLowerCase().includes(toHex(needle))) return true;
  const runs = BASE64_RUNS.flatMap((form) => text.match(form) ?? []);
  return runs.some((run) => Buffer.from(run, 'base64').includes(needle));
}
