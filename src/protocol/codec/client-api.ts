/**
 * The bodies of the public interface: the requests of clients to a node, and its responses. Client and node
 * use these schemas, and docs/openapi.json is made from them. They refuse unknown members of requests, and
 * bound every length before decoding.
 *
 *   POST /v1/<operation>     Authorization: Bearer <access token>
 *   GET  /v1/fleet           the fleet entry's line
 */

import { type Code, HoldfastError } from '../base/errors.ts';
import * as v from '../base/schema.ts';
import type { Replies } from '../quorum/coordinator/gather.ts';
import {
  codeName,
  EVENTS_LENGTH_MAX,
  evidence,
  nodeStatementJson,
  readRefusal,
  refusalJson,
  registration,
  requestBody,
} from './api-parts.ts';
import { isKnown } from './known-codes.ts';
import {
  assertion,
  cancelled,
  checked,
  confirmed,
  copies,
  id,
  NODES_MAX,
  owners,
  point,
  provenRegistration,
  recoveryMethodId,
  signedStatement,
  votes,
  withdrawals,
} from './values.ts';
import { WIRE_NAMES } from './wire-names.ts';

/** Maximum length of a public request. An activation with all votes takes less than half of it. */
export const PUBLIC_BODY_BYTES_MAX = 64 * 1024;

/**
 * The `Accept` value of a client that can verify the key chains of replacement HSM tokens. `Accept` is used because
 * CORS allows that header by default.
 */
export const ACCEPTS_CHAINS = 'application/json; chains=1';

/**
 * Identifies the caller together with the access token: a recovery method of the token's account, and the
 * client key whose thumbprint is in the token.
 */
const caller = { way: recoveryMethodId, clientKey: point };
/** Adds a client/request statement, which the client key signs. */
export const authorised = { ...caller, request: signedStatement };

/**
 * The requests of clients. `activate`, `confirm` and `cancel` carry statements with their own signatures, so
 * they need no signed request.
 */
export const requests = {
  status: requestBody(authorised),
  /**
   * `owners`: for an account that is new in this fleet, other fleets' signed statements of who owns it there
   * (docs/spec/protocol.md, "Who controls an account").
   */
  register: requestBody({
    ...authorised,
    registration,
    approval: v.exactOptional(signedStatement),
    owners: v.exactOptional(owners),
    freed: v.exactOptional(votes),
    copies: v.exactOptional(copies),
  }),
  activate: requestBody({ ...caller, standing: provenRegistration, copies: v.exactOptional(copies) }),
  /**
   * `shown`: signed statuses which prove that other members have counted the previous attempt number
   * (docs/spec/protocol.md, "Choosing numbers").
   */
  attempt: requestBody({ ...authorised, element: checked, shown: v.exactOptional(votes) }),
  confirm: requestBody({ ...caller, confirmed }),
  cancel: requestBody({ ...caller, cancelled }),
  events: requestBody(authorised),
  wait: requestBody(authorised),
  owners: requestBody(authorised),
  nonce: requestBody(authorised),
  /** `assertion`: the passkey's response from `navigator.credentials.get` (docs/spec/protocol.md, "Passkeys"). */
  assert: requestBody({ ...authorised, element: checked, assertion }),
} as const;

export type PublicOperation = keyof typeof requests;
export const publicOperations = Object.keys(requests) as readonly PublicOperation[];
export type RequestOf<Op extends PublicOperation> = v.Output<(typeof requests)[Op]>;

/**
 * Reads an unknown code of a later release as `unrecognised`. Otherwise one new code from one node would make the
 * client refuse the whole response, including the other nodes' replies.
 */
const code = v.codec(
  codeName,
  v.transform((name): Code => (isKnown(name) ? name : 'unrecognised')),
  (known) => known,
);
/** {node, refused, message, evidence}: one node's refusal. */
const refused = v.codec(
  v.object({ node: id, ...refusalJson.entries }),
  v.transform(({ node, ...rest }): Replies['refused'][number] => ({ node, refusal: readRefusal(rest) })),
  ({ node, refusal: rest }) => ({ node, ...rest }),
);

/**
 * The response to an operation: what each node said. The client believes nothing that the coordinator adds.
 * Clients ignore unknown members, because nobody signs the envelope, and the coordinator could leave them out
 * anyway.
 */
const envelopeJson = v.object({
  /** The fleet bundle (docs/spec/formats.md), if the client asked for it. */
  bundle: v.exactOptional(v.text(256 * 1024)),
  said: v.pipe(v.array(nodeStatementJson), v.maxLength(NODES_MAX)),
  refused: v.pipe(v.array(refused), v.maxLength(NODES_MAX)),
  /** For `attempt`: the quorum certificate. */
  votes: v.exactOptional(votes),
  /** For `status`: the active registration at the coordinator, with its proof. */
  standing: v.exactOptional(provenRegistration),
  /** For `status`: the quorum's votes that lock the active registration, if it is locked. */
  lock: v.exactOptional(votes),
  /**
   * For `status`: that registration's share copies for spare tokens. A device needs them to upload the
   * registration again after a restore.
   */
  copies: v.exactOptional(copies),
  /** For `status`: the coordinator's `node/restored`, if the fleet was restored from a snapshot. */
  restored: v.exactOptional(signedStatement),
  /** For the `status` of a passcode: the coordinator's `node/imported`, if it has imported the snapshot. */
  imported: v.exactOptional(signedStatement),
  /** For `status`: the `node/spare` of each member that has a spare. */
  spares: v.exactOptional(votes),
  /** For `status` and `events`: the certificate of each withdrawn spare. */
  withdrawals: v.exactOptional(withdrawals),
  /** For `cancel`: the nodes at which the cancellation is recorded. */
  stands: v.exactOptional(v.pipe(v.array(id), v.maxLength(NODES_MAX))),
  /** For `events`: each node's feed. Its statement names the SHA-256 of this JSON text. */
  events: v.exactOptional(
    v.pipe(v.array(v.strictObject({ node: id, events: v.text(EVENTS_LENGTH_MAX) })), v.maxLength(NODES_MAX)),
  ),
});
export const envelope = v.renamed(WIRE_NAMES, envelopeJson);
export type Envelope = v.Output<typeof envelope>;

/** The body of every response whose status is not 2xx. */
export const errorBody = v.object({
  error: v.object({ code, message: v.text(1024), evidence, next: v.text(512) }),
});

/**
 * Reads the body of an error response.
 * @returns undefined if it is something else, such as the page of a proxy
 */
export function refusalIn(text: string): HoldfastError | undefined {
  try {
    const { code, message, evidence } = v.parse(errorBody, JSON.parse(text)).error;
    return new HoldfastError(code, message, evidence);
  } catch {
    return undefined;
  }
}
