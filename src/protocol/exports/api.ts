/** The JSON bodies, headers and limits of a node's HTTP API. */

export { ACCESS_TOKEN_LENGTH_MAX } from '../codec/api-parts.ts';
export {
  BUNDLE_HEADER,
  bundleReceipt,
  CANDIDATE_BYTES_MAX,
  type Candidate,
  candidate,
  nodeStatement,
} from '../codec/bundle-api.ts';
export {
  ACCEPTS_CHAINS,
  type Envelope,
  envelope,
  errorBody,
  PUBLIC_BODY_BYTES_MAX,
  type PublicOperation,
  publicOperations,
  type RequestOf,
  refusalIn,
  requests,
} from '../codec/client-api.ts';
export { history, parseEvents, slotEvent } from '../codec/events.ts';
export { type Readiness, readiness } from '../codec/health-api.ts';
export { decodeJson, decodeText, encodeJson, encodeText } from '../codec/json.ts';
export { helloReply, memory, proof, proofParts } from '../codec/member-values.ts';
export { type NodeState, stateProblem } from '../codec/node-state.ts';
export { newRequestId, REQUEST_ID_HEADER, requestIdIn, traceparentOf } from '../codec/request-id.ts';
export { binary, id, NODES_MAX, place, point, signedStatement, votes, withdrawals } from '../codec/values.ts';
export { WIRE_NAMES } from '../codec/wire-names.ts';
