/**
 * The schemas and limits that the public API (client-api.ts) shares with the API between nodes (peer-api.ts). They
 * have a file of their own, so that a node's core does not load the public API.
 */

import * as v from '../base/schema.ts';
import type { Replies } from '../quorum/coordinator/gather.ts';
import type { Refusal } from '../quorum/requests.ts';
import { isKnown } from './known-codes.ts';
import { binary, id, REGISTRATION_BYTES_MAX, signed, signedStatement } from './values.ts';
import { WIRE_NAMES } from './wire-names.ts';

/** Maximum length of an access token, which is a JWT. */
export const ACCESS_TOKEN_LENGTH_MAX = 4096;
/** Maximum length of an account's event feed from one node, as text. */
export const EVENTS_LENGTH_MAX = 192 * 1024;

export const registration = binary(REGISTRATION_BYTES_MAX);

type Members = Readonly<Record<string, v.Schema>>;
type BodyJson<E extends Members> = ReturnType<typeof v.strictObject<E>>;

export const requestBody = <const E extends Members>(
  members: E,
): v.Schema<v.Renamed<v.Output<BodyJson<E>>, typeof WIRE_NAMES>, v.Input<BodyJson<E>>> =>
  v.renamed(WIRE_NAMES, v.strictObject(members));

export const codeName = v.pipe(v.string(), v.regex(/^[a-z][a-z0-9-]{0,63}$/));
export const evidence = v.record(v.text(64), v.union([v.text(512), v.number(), v.boolean()]));
export const refusalJson = v.strictObject({
  refused: codeName,
  message: v.text(1024),
  evidence: v.exactOptional(evidence),
  /**
   * For an attempt: the node's signed refusal. A client abandons an attempt number only for a signed refusal.
   */
  statement: v.exactOptional(signedStatement),
});

/**
 * Reads a refusal. An unknown error code becomes `unrecognised`, and the original code goes into the
 * evidence.
 */
export function readRefusal({ refused, ...rest }: v.Output<typeof refusalJson>): Refusal {
  return isKnown(refused)
    ? { refused, ...rest }
    : { refused: 'unrecognised', ...rest, evidence: { ...rest.evidence, code: refused } };
}

export const refusal: v.Schema<Refusal> = v.codec(refusalJson, v.transform(readRefusal), (known) => known);

/** {node, signed, signature}: one node's statement, as the node signed it. */
export const nodeStatementJson = v.codec(
  v.strictObject({ node: id, ...signed.entries }),
  v.transform(({ node, signed: bytes, ...rest }): Replies['said'][number] => ({
    node,
    signed: { bytes, ...rest },
  })),
  ({ node, signed: { bytes, signature, chain } }) => ({
    node,
    signed: bytes,
    signature,
    ...(chain && { chain }),
  }),
);
