/** The requests by which an operator takes and restores snapshots (docs/spec/restore.md). */
import { id, point, signedStatement, votes } from '#protocol/api';
import { sealedSnapshotKey, snapshotParts } from '#protocol/fleet-snapshots';
import * as v from '#protocol/schema';

export const SNAPSHOT_PAGE_LENGTH_MAX = 3 << 20;

/** Where the public listener has the operator's routes. */
export const OPERATOR_PATH = '/operator';

const page = v.pipe(v.string(), v.maxLength(SNAPSHOT_PAGE_LENGTH_MAX), v.regex(/^[\w-]+$/));

const empty = v.strictObject({});

/** What the operator asks of a core, through the metrics listener of its server. */
export const snapshotOperations = {
  /** The server adds the `node/spare` statements that it knows. */
  beginSnapshot: {
    request: v.strictObject({ spares: v.optional(votes) }),
    reply: sealedSnapshotKey,
  },
  /**
   * Returns the next page, or the signed statement after the last page. `digest` is the digest of the part so
   * far.
   */
  snapshotPage: {
    request: v.strictObject({ digest: id }),
    reply: v.strictObject({ page: v.exactOptional(page), signed: v.exactOptional(signedStatement) }),
  },
  /** The number of the latest readmission that the token has recorded; 0 for none. */
  readmission: { request: empty, reply: v.object({ entry: v.int(0) }) },
  restoreState: {
    request: empty,
    reply: v.strictObject({
      node: id,
      sealingKey: v.optional(point),
      votes: v.boolean(),
      /**
       * Whether the token is a running spare that has no slot yet. Only a snapshot or a surviving node can
       * supply its shares.
       */
      isNewSuccessor: v.boolean(),
      /**
       * The snapshot that the fleet entry approves. `isPending` says whether this token has yet to import it.
       */
      snapshot: v.optional(id),
      isPending: v.boolean(),
      /**
       * After the import: the number of other nodes that the entry states as absent. Nobody waits for them.
       */
      othersAbsent: v.int(0),
    }),
  },
  beginRestore: { request: v.strictObject({ parts: snapshotParts }), reply: empty },
  /** Imports one page. `first` is the first digest of the page's part, and identifies that part. */
  restorePage: { request: v.strictObject({ first: id, index: v.int(0), page }), reply: empty },
  endRestore: { request: empty, reply: empty },
} as const;

/**
 * Creates a TLS certificate request for a node with a new address. The core writes the request itself, so the
 * caller chooses only host names.
 */
export const certificateRequest = {
  request: v.strictObject({ hosts: v.list(v.pipe(v.string(), v.regex(/^[a-z0-9.-]{1,253}$/)), 1, 32) }),
  reply: v.strictObject({ pem: v.text(16_384) }),
} as const;

/**
 * Figures that only the snapshot job knows. Nodes keep them for alerts, and serve them at GET /snapshot-job.
 */
export const jobReport = v.object({
  /** How many stored snapshots are older than the retention period. */
  overdue: v.int(0),
  /** When the first of the deployment's own certificate authorities expires. */
  authorityEndsMs: v.optional(v.int(0)),
});

export type JobReport = v.Output<typeof jobReport>;

/**
 * All routes. The server, not the core, handles the reports of a saved snapshot, and of a drill
 * (`node/drilled`).
 */
export const snapshotApi = {
  ...snapshotOperations,
  certificateRequest,
  reportJob: { request: jobReport, reply: empty },
  /** Posts a signed message without notices to each tenant's webhook, for the job's daily check. */
  testWebhooks: { request: empty, reply: v.object({ refusals: v.array(v.string()) }) },
  report: {
    request: v.strictObject({ parts: v.optional(snapshotParts), receipt: v.optional(signedStatement) }),
    reply: empty,
  },
} as const;

/**
 * The reply to GET /snapshots: the times of the last snapshot and drill for each site with a spare, in
 * milliseconds since 1970; 0 for never.
 */
export const siteAges = v.array(
  v.object({
    name: v.text(255),
    snapshotMs: v.int(0),
    /** Whether that snapshot lacks records. */
    isPartial: v.optional(v.boolean()),
    drilledMs: v.int(0),
  }),
);

export type SiteAges = v.Output<typeof siteAges>;

type Operations = typeof snapshotApi;

export type SnapshotOperation = keyof Operations;

export type SnapshotRequest<Op extends SnapshotOperation> = v.Output<Operations[Op]['request']>;

export type SnapshotReply<Op extends SnapshotOperation> = v.Output<Operations[Op]['reply']>;
