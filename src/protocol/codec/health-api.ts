/**
 * The schemas of a node's responses to liveness and readiness probes. Apps do not need these schemas, so they are
 * not in client-api.ts.
 */
import * as v from '../base/schema.ts';
import { id } from './values.ts';

/** GET /health */
export const health = v.strictObject({ alive: v.boolean() });

/** GET /ready: 200 while `ready`, else 503. */
export const readiness = v.strictObject({
  ready: v.boolean(),
  /** Whether the security module answers. */
  token: v.boolean(),
  /** The function of the security module that answers every call with an error, and that error (CKR_*). */
  failing: v.optional(v.strictObject({ call: v.text(64), returned: v.text(64) })),
  /** Only there while the node's store does not answer, or its disk is full. */
  store: v.optional(v.literal(false)),
  /** The node was asked to stop, and serves for a little longer. */
  stopping: v.optional(v.literal(true)),
  /**
   * Problems that need the operator's attention, such as `clock-differs`. Each has a section in
   * docs/troubleshooting.md. On the metrics listener, each also says whom or what it affects.
   */
  troubles: v.optional(v.pipe(v.array(v.text(512)), v.maxLength(1024))),
  membership: v.picklist(['voting', 'starting', 'quarantined', 'replaced']),
  /** Number of nodes that were recently reachable, including this one. The node needs a quorum. */
  inReach: v.int(),
  quorum: v.int(),
  /**
   * The measurement of the running code; zeros in development. It helps to compare nodes, and proves nothing.
   */
  measurement: id,
});
export type Readiness = v.Output<typeof readiness>;
