/**
 * The bodies that nodes exchange through the peer listener (POST /peer/v1/<operation>). A request for a
 * member carries the client's access token and signed request, so that every node checks both itself and need
 * not trust the coordinator.
 */

import * as v from '../base/schema.ts';
import { OBSTACLES, PAGE_BYTES_MAX, PAGE_ENTRIES, type Shown } from '../quorum/resync/list.ts';
import {
  ACCESS_TOKEN_LENGTH_MAX,
  EVENTS_LENGTH_MAX,
  refusal,
  registration,
  requestBody,
} from './api-parts.ts';
import { helloReply, memory, proof } from './member-values.ts';
import {
  assertion,
  binary,
  cancelled,
  checked,
  confirmed,
  copies,
  id,
  NODES_MAX,
  owners,
  place,
  point,
  provenRegistration,
  recoveryMethodId,
  signedStatement,
  votes,
  withdrawals,
} from './values.ts';
import { WIRE_NAMES } from './wire-names.ts';

/** Maximum length of a request. The proofs of one slot with all parts take up to half of it. */
export const PEER_BODY_BYTES_MAX = 256 * 1024;
/** Maximum length of a response: one page of the change feed. */
export const PEER_REPLY_BYTES_MAX = 32 * 1024 * 1024;
/** Maximum number of changes in one page. */
export const CHANGES_MAX = 200;
const BUNDLE_LENGTH_MAX = 256 * 1024;

const caller = { pass: v.text(ACCESS_TOKEN_LENGTH_MAX), way: recoveryMethodId, clientKey: point };
const authorised = { ...caller, request: signedStatement };

/** The credentials from which each node identifies the caller by itself. */
export const credentials = requestBody(caller);

/**
 * `MemberRequest` of quorum/requests.ts in JSON. The caller is given by access token, recovery method and
 * client key.
 */
const peerRequestJson = v.variant('op', [
  v.strictObject({ op: v.literal('status'), ...authorised }),
  v.strictObject({ op: v.literal('wait'), ...authorised }),
  v.strictObject({ op: v.literal('owners'), ...authorised }),
  v.strictObject({ op: v.literal('nonce'), ...authorised }),
  v.strictObject({ op: v.literal('assert'), ...authorised, element: checked, assertion }),
  v.strictObject({
    op: v.literal('register-vote'),
    ...authorised,
    registration,
    approval: v.exactOptional(signedStatement),
    owners: v.exactOptional(owners),
    freed: v.exactOptional(votes),
    copies: v.exactOptional(copies),
  }),
  v.strictObject({ op: v.literal('attempt-vote'), ...authorised, element: checked, shown: votes }),
  v.strictObject({ op: v.literal('answer'), ...authorised, element: checked, votes }),
  v.strictObject({
    op: v.literal('activate'),
    standing: provenRegistration,
    copies: v.exactOptional(copies),
  }),
  v.strictObject({ op: v.literal('confirm'), confirmed }),
  v.strictObject({ op: v.literal('lock'), place }),
  v.strictObject({ op: v.literal('poll'), place, nonce: binary(32) }),
  v.strictObject({ op: v.literal('hello'), hello: signedStatement, memory }),
]);
export const peerRequest = v.renamed(WIRE_NAMES, peerRequestJson);
export type PeerRequest = v.Output<typeof peerRequest>;

const reply = v.oneOf([signedStatement, helloReply, refusal], (value) =>
  'refused' in value ? refusal : 'memory' in value ? helloReply : signedStatement,
);
const recorded = v.literal(true);
const cursor = v.int(0);
const attempt = v.int(0, 0xffff_ffff);
export const summary = v.strictObject({ attempt, confirmed: attempt, acks: v.boolean(), rest: binary(16) });
const change = v.strictObject({ cursor, slot: id, proof, summary: v.exactOptional(summary) });

/** Maximum number of slots in one page of an inventory. */
const HOLDINGS_MAX = 1000;
const recipients: v.Schema<readonly number[]> = v.pipe(
  v.array(v.int(0, 0xffff_ffff)),
  v.maxLength(NODES_MAX),
);
const holding = v.strictObject({
  slot: id,
  generation: v.int(1, 0xffff_ffff),
  share: v.picklist(['held', 'missing', 'erased', 'deleted', 'moved']),
  copies: v.exactOptional(recipients),
});

const shown: v.Schema<readonly Shown[]> = v.list(
  v.strictObject({ slot: id, statuses: votes }),
  0,
  PAGE_ENTRIES,
);
const countersPage = v.strictObject({
  signed: signedStatement,
  entries: binary(PAGE_BYTES_MAX),
  shown: v.exactOptional(shown),
});
const noPage = v.strictObject({ obstacle: v.picklist(OBSTACLES) });

export const peerOperations = {
  ask: { request: peerRequest, reply },
  cancel: {
    request: v.strictObject({ place, cancelled }),
    reply: v.oneOf([recorded, refusal], (value) => (value === true ? recorded : refusal)),
  },
  /** Sends a slot's proof to a node that is behind. */
  teach: { request: v.strictObject({ proof }), reply: v.strictObject({}) },
  proof: { request: v.strictObject({ slot: id }), reply: v.strictObject({ proof: v.exactOptional(proof) }) },
  changes: {
    request: v.strictObject({
      after: cursor,
      limit: v.int(1, CHANGES_MAX),
      brief: v.exactOptional(v.boolean()),
    }),
    reply: v.strictObject({
      changes: v.pipe(v.array(change), v.maxLength(CHANGES_MAX)),
      next: cursor,
      head: cursor,
    }),
  },
  /**
   * Lists the state of this member's share in each slot, ordered by slot. The operator counts shares with it
   * (monitoring/share-counts.ts).
   */
  inventory: {
    request: v.strictObject({ after: v.exactOptional(id), limit: v.int(1, HOLDINGS_MAX) }),
    reply: v.strictObject({
      holdings: v.pipe(v.array(holding), v.maxLength(HOLDINGS_MAX)),
      next: v.exactOptional(id),
    }),
  },
  /** A page of all counters, for a member that resynchronises. */
  counters: {
    request: v.strictObject({ hello: signedStatement, page: v.int(0, 0xffff_ffff) }),
    reply: v.oneOf([countersPage, noPage], (value) => ('obstacle' in value ? noPage : countersPage)),
  },
  /**
   * Returns the bundle that the peer serves, unless its digest is `have`. The bundle carries its own proofs.
   */
  bundle: {
    request: v.strictObject({ have: id }),
    reply: v.strictObject({ bundle: v.exactOptional(v.text(BUNDLE_LENGTH_MAX)) }),
  },
  /**
   * Sends all `node/spare` statements (each names a member's spare token) that the sender knows, and any
   * withdrawals of spares.
   */
  spares: {
    request: v.strictObject({ spares: votes, withdrawals: v.exactOptional(withdrawals) }),
    reply: v.strictObject({}),
  },
  events: {
    request: requestBody(authorised),
    reply: v.strictObject({ events: v.text(EVENTS_LENGTH_MAX), signed: signedStatement }),
  },
} as const;

export type PeerOperation = keyof typeof peerOperations;
