/**
 * The JSON forms of values that are sent and stored. The HTTP bodies of clients and peers and the rows of the
 * store share these codecs, so there is only one parser to attack. Bytes are unpadded base64url. Unknown
 * members are refused.
 */

import { fromBase64url, type Id, toBase64url } from '../base/bytes.ts';
import { HoldfastError } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import { CHECKED_BYTES } from '../oprf/checked.ts';
import type { Assertion } from '../quorum/assertion.ts';
import type { Cancelled, Confirmed, ProvenRegistration } from '../quorum/record.ts';
import { PASSKEYS_MAX, type SlotAddress } from '../registration/slot.ts';
import { INCARNATION_MAX, LINK_BYTES, WITHDRAWALS_MAX } from '../statements/chain.ts';
import type { Signed } from '../statements/signed.ts';

const base64url = v.rawTransform<string, Uint8Array>(({ dataset, addIssue, NEVER }) => {
  try {
    return fromBase64url(dataset.value);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    addIssue({ message: error.message });
    return NEVER;
  }
});

/** @param maxBytes checked before decoding */
export function binary(maxBytes: number) {
  return v.codec(v.pipe(v.string(), v.maxLength(Math.ceil((maxBytes * 4) / 3))), base64url, toBase64url);
}

export const id = v.pipe(
  v.string(),
  v.regex(/^[0-9a-f]{64}$/, 'expected 64 lower-case hex digits'),
) as unknown as v.Schema<Id, string>;

/**
 * A compressed point in SEC 1, which has one spelling and excludes the identity. Callers check that the point
 * is on the curve.
 */
export const point = v.pipe(
  binary(33),
  v.check(
    (bytes) => bytes.length === 33 && (bytes[0] === 2 || bytes[0] === 3),
    'expected a compressed point',
  ),
);

/**
 * A blinded element with its check and proof (oprf/checked.ts). Members verify the points and the proof
 * before they count a guess.
 */
export const checked = v.pipe(
  binary(CHECKED_BYTES),
  v.check((bytes) => bytes.length === CHECKED_BYTES, `expected ${CHECKED_BYTES} bytes`),
);

/**
 * Maximum length of a signed statement (statements/message.ts). The longest is an answer with 512 bytes of
 * payload.
 */
const SIGNED_BYTES_MAX = 1024;
export const REGISTRATION_BYTES_MAX = 8192;
/** Maximum number of nodes of a fleet, and so of votes in a certificate. */
export const NODES_MAX = 7;

export const signed = v.strictObject({
  signed: binary(SIGNED_BYTES_MAX),
  signature: binary(64),
  chain: v.exactOptional(binary(INCARNATION_MAX * LINK_BYTES)),
});

const statement: v.Schema<Signed> = v.codec(
  signed,
  v.transform(({ signed: bytes, ...rest }): Signed => ({ bytes, ...rest })),
  ({ bytes, signature, chain }) => ({ signed: bytes, signature, ...(chain && { chain }) }),
);

export { statement as signedStatement };

export const votes: v.Schema<readonly Signed[]> = v.pipe(v.array(statement), v.maxLength(NODES_MAX));

/** The certificates of all withdrawn spares of a fleet. */
export const withdrawals: v.Schema<readonly (readonly Signed[])[]> = v.pipe(
  v.array(votes),
  v.maxLength(WITHDRAWALS_MAX * NODES_MAX),
);

/** Other fleets' statements of who owns an account (`node/owners`). At most four are needed from each fleet. */
export const owners: v.Schema<readonly Signed[]> = v.pipe(v.array(statement), v.maxLength(4 * NODES_MAX));

export const recoveryMethodId = v.strictObject({
  kind: v.picklist(['passcode', 'recovery-code', 'passkey', 'contacts', 'secrets', 'key-history']),
  name: binary(32),
});

export const assertion: v.Schema<Assertion> = v.strictObject({
  offered: v.pipe(v.array(id), v.maxLength(PASSKEYS_MAX)),
  nonces: v.pipe(v.array(v.strictObject({ node: id, nonce: binary(32) })), v.maxLength(NODES_MAX)),
  authenticatorData: binary(2048),
  clientData: binary(4096),
  signature: binary(1024),
});

export const place: v.Schema<SlotAddress> = v.codec(
  v.strictObject({ tenant: v.pipe(v.text(64), v.minLength(1)), account: id, way: recoveryMethodId }),
  v.transform(({ tenant, account, way }) => ({ tenant, account, method: way })),
  ({ tenant, account, method }) => ({ tenant, account, way: method }),
);

export const provenRegistration: v.Schema<ProvenRegistration> = v.strictObject({
  registration: binary(REGISTRATION_BYTES_MAX),
  votes,
  activation: statement,
});

export const confirmed: v.Schema<Confirmed> = v.strictObject({
  confirm: statement,
  votes,
  acks: v.exactOptional(votes),
});

export const cancelled: v.Schema<Cancelled> = v.strictObject({ by: place, cancel: statement });

/** Signed share copies for spares: the depositor's statement, and two of each member (quorum/copies.ts). */
export const copies: v.Schema<readonly Signed[]> = v.pipe(v.array(statement), v.maxLength(2 * NODES_MAX + 1));
