/**
 * Cosignatures of checkpoints (c2sp.org/tlog-cosignature). A cosigner states that at this time the checkpoint
 * has the largest consistent tree that it has seen of this log. The witness, the operator and cosigners
 * cosign. The signature line holds u64 seconds | signature. With a key of type 0x04, the Ed25519 signature is
 * of these bytes:
 *
 *   cosignature/v1
 *   time <seconds since 1970>
 *   <text of the checkpoint>
 *
 * They do not name the cosigner. So if two names shared a key, one signature would count for both.
 * src/protocol/trust/root.ts refuses a list of cosigners that has a key twice.
 *
 * With a key of type 0x06, the ML-DSA-44 signature is of a subtree and its names. A checkpoint is the subtree
 * that starts at 0, and its extension lines are not signed:
 *
 *   "subtree/v1" 0A 00 | u8 length, cosigner | u64 seconds | u8 length, origin | u64 start | u64 end | 32 hash
 */
import { concatBytes, utf8 } from '../base/bytes.ts';
import { fail } from '../base/errors.ts';
import { type Checkpoint, parseCheckpoint } from './checkpoint.ts';
import type { VerifyBytes } from './ed25519.ts';
import type { Subtree } from './merkle.ts';
import { type Note, type NoteSignature, signaturesOf } from './note.ts';
import { ML_DSA_COSIGNATURE_KEY, NOTE_KEY, type Vkey } from './vkey.ts';

/**
 * The specification allows 2^63 - 1, and lets verifiers refuse times in the future. This is the largest time
 * of a JavaScript Date, in the year 275760.
 */
const TIME_MAX = 8_640_000_000_000n;
const TIME_BYTES = 8;
/** FIPS 204, table 2. */
const ML_DSA_44_SIGNATURE_BYTES = 2420;

/**
 * The functions that verify signatures of log keys, cosigner keys and root keys. A client passes its own, so that a
 * page loads less.
 */
export interface Algorithms {
  readonly ed25519: VerifyBytes;
  readonly mlDsa44: VerifyBytes;
}

/** @returns the bytes that a cosigner signs with a key of type 0x04 */
export function cosignatureMessage(checkpointText: string, timeSeconds: number): Uint8Array {
  return utf8(`cosignature/v1\ntime ${timeSeconds}\n${checkpointText}`);
}

/** A subtree of the log with this origin. */
export interface LogSubtree extends Subtree {
  readonly origin: string;
}

export const wholeTree = ({ origin, size, root }: Checkpoint): LogSubtree => ({
  origin,
  start: 0,
  end: size,
  hash: root,
});

/** @returns the bytes that the cosigner `name` signs with a key of type 0x06 */
export function subtreeMessage(
  { origin, start, end, hash }: LogSubtree,
  timeSeconds: number,
  name: string,
): Uint8Array {
  const named = (text: string) => {
    const bytes = utf8(text);
    return bytes.length <= 255
      ? concatBytes(Uint8Array.of(bytes.length), bytes)
      : fail('malformed', 'a name has at most 255 bytes');
  };
  return concatBytes(
    utf8('subtree/v1\n\0'),
    named(name),
    u64(timeSeconds),
    named(origin),
    u64(start),
    u64(end),
    hash,
  );
}

/** Makes the signature line of a key of type 0x06. @param sign signs with ML-DSA-44 */
export function cosignSubtree(
  subtree: LogSubtree,
  { name, keyId }: Vkey,
  timeSeconds: number,
  sign: (message: Uint8Array) => Uint8Array,
): NoteSignature {
  const signature = concatBytes(u64(timeSeconds), sign(subtreeMessage(subtree, timeSeconds, name)));
  return { name, keyId, signature };
}

/** Big-endian, as all numbers of the C2SP formats. */
export function u64(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(value));
  return bytes;
}

/** @returns the time of the signature, in seconds since 1970; undefined if `vkey` did not make it */
function cosignedAt(
  checkpointText: string,
  vkey: Vkey,
  { signature: line }: NoteSignature,
  algorithms: Algorithms,
): number | undefined {
  if (line.length <= TIME_BYTES) return undefined;
  const time = new DataView(line.buffer, line.byteOffset, TIME_BYTES).getBigUint64(0);
  if (time > TIME_MAX) return undefined;
  const seconds = Number(time);
  const signature = line.subarray(TIME_BYTES);
  const isGood =
    vkey.type === ML_DSA_COSIGNATURE_KEY
      ? algorithms.mlDsa44(
          vkey.key,
          subtreeMessage(wholeTree(parseCheckpoint(checkpointText)), seconds, vkey.name),
          signature,
        )
      : algorithms.ed25519(vkey.key, cosignatureMessage(checkpointText, seconds), signature);
  return isGood ? seconds : undefined;
}

/** Returns when `vkey` cosigned the checkpoint, like `cosignatureTime`, but with the caller's algorithms. */
export function cosignatureTimeWith(note: Note, vkey: Vkey, algorithms: Algorithms): number | undefined {
  if (vkey.type === NOTE_KEY)
    return fail('malformed', 'a key of type 0x01 does not cosign', { name: vkey.name });
  let latest: number | undefined;
  for (const line of signaturesOf(note, vkey)) {
    const time = cosignedAt(note.text, vkey, line, algorithms);
    if (time === undefined)
      return fail('not-signed', 'a cosignature of a checkpoint does not verify', { name: vkey.name });
    // A time of zero says that the cosigner does not state that this is the largest tree.
    if (time > 0 && (latest === undefined || time > latest)) latest = time;
  }
  return latest;
}

/**
 * Whether a line of `note` has the length of a cosignature with ML-DSA-44. No other line can verify as one.
 */
export function mayHaveMlDsa({ signatures }: Note): boolean {
  return signatures.some(({ signature }) => signature.length === TIME_BYTES + ML_DSA_44_SIGNATURE_BYTES);
}
