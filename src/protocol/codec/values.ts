/**
 * The JSON forms of values that are sent and stored. The HTTP bodies of clients and peers and the rows of the store
 * share these codecs, so there is only one parser to attack. Bytes are unpadded base64url. Unknown members are
 * refused.
 */

import { fromBase64url, type Id, toBase64url } from '../base/bytes.ts';
import { HoldfastError } from '../base/errors.ts';
import * as z from '../base/schema.ts';
import { CHECKED_BYTES } from '../oprf/checked.ts';
import type { Greeting } from '../quorum/ask.ts';
import type { Assertion } from '../quorum/assertion.ts';
import type { Cancelled, Certified, Confirmed, Proof, ProvenRegistration } from '../quorum/record.ts';
import { PASSKEYS_MAX, type Place } from '../registration/slot.ts';
import type { Signed } from '../statements/signed.ts';

/** @param maxBytes checked before decoding */
export function binary(maxBytes: number) {
  return z.codec(z.string().check(z.maxLength(Math.ceil((maxBytes * 4) / 3))), z.instanceof(Uint8Array<ArrayBufferLike>), {
    decode(text, context) {
      try {
        return fromBase64url(text);
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        context.issues.push({ code: 'custom', message: error.message, input: text });
        return z.NEVER;
      }
    },
    encode: toBase64url,
  });
}

export const id = z.string().check(z.regex(/^[0-9a-f]{64}$/, 'expected 64 lower-case hex digits')) as unknown as z.ZodMiniType<Id, string>;

/**
 * A compressed point in SEC 1, which has one spelling and excludes the identity. Callers check that the point is on
 * the curve.
 */
export const point = binary(33).check(
  z.refine((bytes) => bytes.length === 33 && (bytes[0] === 2 || bytes[0] === 3), 'expected a compressed point'),
);

/**
 * A blinded element with its check and proof (oprf/checked.ts). Members verify the points and the proof before they
 * count a guess.
 */
export const checked = binary(CHECKED_BYTES).check(z.refine((bytes) => bytes.length === CHECKED_BYTES, `expected ${CHECKED_BYTES} bytes`));

/** Maximum length of a signed statement (statements/message.ts). The longest is an answer with 512 bytes of payload. */
const SIGNED_BYTES_MAX = 1024;
export const REGISTRATION_BYTES_MAX = 8192;
/** Maximum number of nodes of a fleet, and so of votes in a certificate. */
export const NODES_MAX = 7;

export const signed = z.strictObject({ signed: binary(SIGNED_BYTES_MAX), signature: binary(64) });

/** A codec from JSON to the domain type T. */
export type CodecOf<T> = z.ZodMiniType<T, unknown>;

/** An object type instead of a predicate, because zod skips predicates when it encodes. */
const statementValue = z.strictObject({ bytes: z.custom<Uint8Array>(), signature: z.custom<Uint8Array>() });

const statement: CodecOf<Signed> = z.codec(signed, statementValue, {
  decode: ({ signed: bytes, signature }) => ({ bytes, signature }),
  encode: ({ bytes, signature }) => ({ signed: bytes, signature }),
});

export { statement as signedStatement };

export const votes: CodecOf<readonly Signed[]> = z.array(statement).check(z.maxLength(NODES_MAX));

/** node/owners statements: as many as needed from each other fleet, at most four each. */
export const owners: CodecOf<readonly Signed[]> = z.array(statement).check(z.maxLength(4 * NODES_MAX));

/** The latest start and the latest used vote of each member of a fleet. */
export const memory: CodecOf<readonly Signed[]> = z.array(statement).check(z.maxLength(2 * NODES_MAX));

const greetingValue = z.strictObject({
  bytes: z.custom<Uint8Array>(),
  signature: z.custom<Uint8Array>(),
  memory: z.custom<readonly Signed[]>(),
});

/** The answer to a hello, with what the answering member remembers. */
export const greeting: CodecOf<Greeting> = z.codec(z.strictObject({ ...signed.shape, memory }), greetingValue, {
  decode: ({ signed: bytes, ...rest }) => ({ bytes, ...rest }),
  encode: ({ bytes, ...rest }) => ({ signed: bytes, ...rest }),
});

export const wayIn = z.strictObject({ kind: z.enum(['passcode', 'recovery-code', 'passkey']), name: binary(32) });

export const assertion: CodecOf<Assertion> = z.strictObject({
  offered: z.array(id).check(z.maxLength(PASSKEYS_MAX)),
  nonces: z.array(z.strictObject({ node: id, nonce: binary(32) })).check(z.maxLength(NODES_MAX)),
  authenticatorData: binary(2048),
  clientData: binary(4096),
  signature: binary(1024),
});

export const place: CodecOf<Place> = z.strictObject({ tenant: z.string().check(z.minLength(1), z.maxLength(64)), account: id, way: wayIn });

export const standing: CodecOf<ProvenRegistration> = z.strictObject({
  registration: binary(REGISTRATION_BYTES_MAX),
  votes,
  activation: statement,
});

const certified: CodecOf<Certified> = z.strictObject({ votes });

export const confirmed: CodecOf<Confirmed> = z.strictObject({ confirm: statement, votes, acks: z.exactOptional(votes) });

export const cancelled: CodecOf<Cancelled> = z.strictObject({ by: place, cancel: statement });

export const proofParts = {
  standing: z.exactOptional(standing),
  attempt: z.exactOptional(certified),
  confirmation: z.exactOptional(confirmed),
  lock: z.exactOptional(votes),
  cancels: z.exactOptional(z.array(cancelled).check(z.maxLength(32))),
};

export const proof: CodecOf<Proof> = z.strictObject(proofParts);
