/**
 * The bodies of the public interface: the requests of clients to a node, and its responses. Client and node use these
 * schemas, and docs/openapi.json is made from them. They refuse unknown members of requests, and bound every length
 * before decoding.
 *
 *   POST /v1/<operation>     Authorization: Bearer <pass>
 *   GET  /v1/fleet           the fleet entry's line
 */

import { type Code, HoldfastError } from '../base/errors.ts';
import * as z from '../base/schema.ts';
import type { Refusal } from '../quorum/ask.ts';
import type { Gathered } from '../quorum/coordinator/conversation.ts';
import { isKnown } from './known-codes.ts';
import {
  assertion,
  binary,
  type CodecOf,
  cancelled,
  checked,
  confirmed,
  id,
  NODES_MAX,
  owners,
  point,
  REGISTRATION_BYTES_MAX,
  signed,
  signedStatement,
  standing,
  votes,
  wayIn,
} from './values.ts';

/** Maximum length of a pass, which is a JWT. */
export const PASS_LENGTH_MAX = 4096;
/** Maximum length of a public request. An activation with all votes takes less than half of it. */
export const PUBLIC_BODY_BYTES_MAX = 64 * 1024;
/** Maximum length of an account's event feed from one node, as text. */
export const EVENTS_LENGTH_MAX = 192 * 1024;

/** The way in, for the account that the pass names, and the client key, whose thumbprint the pass names. */
const caller = { way: wayIn, clientKey: point };
/** Adds a client/request statement, which the client key signs. */
const authorised = { ...caller, request: signedStatement };

export const registration = binary(REGISTRATION_BYTES_MAX);

/**
 * The requests of clients. `activate`, `confirm` and `cancel` carry statements that prove themselves, so they need no
 * signed request.
 */
export const requests = {
  status: z.strictObject(authorised),
  /**
   * `owners`: what nodes of other fleets say about an account that begins here
   * (docs/design.md, "Who controls an account").
   */
  register: z.strictObject({
    ...authorised,
    registration,
    approval: z.exactOptional(signedStatement),
    owners: z.exactOptional(owners),
    freed: z.exactOptional(votes),
  }),
  activate: z.strictObject({ ...caller, standing }),
  /**
   * `shown`: statuses that let members follow a number that they have not counted (docs/design.md, "Choosing
   * numbers").
   */
  attempt: z.strictObject({ ...authorised, element: checked, shown: z.exactOptional(votes) }),
  confirm: z.strictObject({ ...caller, confirmed }),
  cancel: z.strictObject({ ...caller, cancelled }),
  events: z.strictObject(authorised),
  wait: z.strictObject(authorised),
  owners: z.strictObject(authorised),
  nonce: z.strictObject(authorised),
  /** As `navigator.credentials.get` gives it (docs/design.md, "Passkeys"). */
  assert: z.strictObject({ ...authorised, element: checked, assertion }),
} as const;

export type PublicOperation = keyof typeof requests;
export const publicOperations = Object.keys(requests) as readonly PublicOperation[];
export type RequestOf<Op extends PublicOperation> = z.output<(typeof requests)[Op]>;

const codeName = z.string().check(z.regex(/^[a-z][a-z0-9-]{0,63}$/));
/**
 * Reads an unknown code of a later release as `unrecognised`. Otherwise one new code from one node would make the
 * client refuse the whole envelope, with what the other nodes said.
 */
const code = z.codec(codeName, z.custom<Code>(), { decode: (name) => (isKnown(name) ? name : 'unrecognised'), encode: (known) => known });
const evidence = z.record(z.string().check(z.maxLength(64)), z.union([z.string().check(z.maxLength(512)), z.number(), z.boolean()]));
const spelledRefusal = z.strictObject({
  refused: codeName,
  message: z.string().check(z.maxLength(1024)),
  evidence: z.exactOptional(evidence),
  /** For an attempt: the node's signed refusal. Without it a client gives up no attempt number. */
  statement: z.exactOptional(signedStatement),
});

/** Puts an unknown code into the evidence. The protocol then only knows that the node refused. */
function readRefusal({ refused, ...rest }: z.output<typeof spelledRefusal>): Refusal {
  return isKnown(refused) ? { refused, ...rest } : { refused: 'unrecognised', ...rest, evidence: { ...rest.evidence, code: refused } };
}

export const refusal: CodecOf<Refusal> = z.codec(spelledRefusal, z.custom<Refusal>(), { decode: readRefusal, encode: (known) => known });

/** {node, signed, signature}: one node's statement, as the node signed it. */
export const said = z.codec(z.strictObject({ node: id, ...signed.shape }), z.custom<Gathered['said'][number]>(), {
  decode: ({ node, signed: bytes, signature }) => ({ node, signed: { bytes, signature } }),
  encode: ({ node, signed: { bytes, signature } }) => ({ node, signed: bytes, signature }),
});

/** {node, refused, message, evidence}: one node's refusal. */
const refused = z.codec(z.object({ node: id, ...spelledRefusal.shape }), z.custom<Gathered['refused'][number]>(), {
  decode: ({ node, ...rest }) => ({ node, refusal: readRefusal(rest) }),
  encode: ({ node, refusal: rest }) => ({ node, ...rest }),
});

/**
 * The response to an operation: what each node said. The client believes nothing that the coordinator adds. Clients
 * ignore unknown members, because nobody signs the envelope, and the coordinator could leave them out anyway.
 */
export const envelope = z.object({
  /** The fleet bundle (docs/formats.md), if the client asked for it. */
  bundle: z.exactOptional(z.string().check(z.maxLength(256 * 1024))),
  said: z.array(said).check(z.maxLength(NODES_MAX)),
  refused: z.array(refused).check(z.maxLength(NODES_MAX)),
  /** For `attempt`: the quorum certificate. */
  votes: z.exactOptional(votes),
  /** For `status`: the registration in force at the coordinator, with its proof. */
  standing: z.exactOptional(standing),
  /** For `status`: the lock's certificate of that registration, if there is one. */
  lock: z.exactOptional(votes),
  /** For `cancel`: the nodes at which the objection stands. */
  stands: z.exactOptional(z.array(id).check(z.maxLength(NODES_MAX))),
  /** For `events`: each node's feed. Its statement names the SHA-256 of this JSON text. */
  events: z.exactOptional(
    z.array(z.strictObject({ node: id, events: z.string().check(z.maxLength(EVENTS_LENGTH_MAX)) })).check(z.maxLength(NODES_MAX)),
  ),
});
export type Envelope = z.output<typeof envelope>;

/** The body of every response whose status is not 2xx. */
export const errorBody = z.object({
  error: z.object({ code, message: z.string().check(z.maxLength(1024)), evidence, next: z.string().check(z.maxLength(512)) }),
});

/** GET /health */
export const health = z.strictObject({ alive: z.boolean() });

/** GET /ready: 200 while `ready`, else 503. */
export const readiness = z.strictObject({
  ready: z.boolean(),
  /** Whether the security module answers. */
  token: z.boolean(),
  /** The function of the security module that answers every call with an error, and that error (CKR_*). */
  failing: z.optional(z.strictObject({ call: z.string().check(z.maxLength(64)), returned: z.string().check(z.maxLength(64)) })),
  /** Only there while the node's store does not answer, or its disk is full. */
  store: z.optional(z.literal(false)),
  /** The node was asked to stop, and serves for a little longer. */
  stopping: z.optional(z.literal(true)),
  /**
   * What needs the operator: words that have a section in docs/operations.md, as `clock-differs`. The listener of the
   * metrics also says whom or what it concerns.
   */
  troubles: z.optional(z.array(z.string().check(z.maxLength(512))).check(z.maxLength(1024))),
  standing: z.enum(['voting', 'starting', 'quarantined']),
  /** Number of nodes heard of lately, with this one. The node needs a quorum. */
  inReach: z.int(),
  quorum: z.int(),
  /** The measurement of the running code; zeros in development. It helps to compare nodes, and proves nothing. */
  measurement: id,
});
export type Readiness = z.output<typeof readiness>;

/** Reads the body of an error response. @returns undefined if it is something else, such as the page of a proxy */
export function refusalIn(text: string): HoldfastError | undefined {
  try {
    const { code, message, evidence } = errorBody.parse(JSON.parse(text)).error;
    return new HoldfastError(code, message, evidence);
  } catch {
    return undefined;
  }
}
