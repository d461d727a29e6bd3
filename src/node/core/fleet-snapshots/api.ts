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
  /** `digest` is that of the part so far. The statement follows the last page. */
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
      /** A spare that runs, and has no slot yet. Only a snapshot or a surviving node can bring its shares. */
      isNewSuccessor: v.boolean(),
      /** The one that the fleet entry approves, and whether this token has yet to import it. */
      snapshot: v.optional(id),
      isPending: v.boolean(),
      /** After the import: for how many other nodes nobody waits. */
      othersAbsent: v.int(0),
    }),
  },
  beginRestore: { request: v.strictObject({ parts: snapshotParts }), reply: empty },
  /** `first` names the part. */
  restorePage: { request: v.strictObject({ first: id, index: v.int(0), page }), reply: empty },
  endRestore: { request: empty, reply: empty },
} as const;

/** For a node with a new address. The core writes the request itself, so the caller chooses only host names. */
export const certificateRequest = {
  request: v.strictObject({ hosts: v.list(v.pipe(v.string(), v.regex(/^[a-z0-9.-]{1,253}$/)), 1, 32) }),
  reply: v.strictObject({ pem: v.text(16_384) }),
} as const;

/** What only the snapshot job knows. Nodes keep it for the alerts, and serve it at GET /snapshot-job. */
export const jobReport = v.object({
  /** How many stored snapshots have outlived the retention. */
  overdue: v.int(0),
  /** When the first of the deployment's own certificate authorities ends. */
  authorityEndsMs: v.optional(v.int(0)),
});

export type JobReport = v.Output<typeof jobReport>;

/** All routes. The server itself takes reports of a saved snapshot, and of a drill (`node/drilled`). */
export const snapshotApi = {
  ...snapshotOperations,
  certificateRequest,
  reportJob: { request: jobReport, reply: empty },
  report: {
    request: v.strictObject({ parts: v.optional(snapshotParts), receipt: v.optional(signedStatement) }),
    reply: empty,
  },
} as const;

/** GET /snapshots: for each site with a spare, in milliseconds since 1970; 0 for never. */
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
