/** The requests by which an operator takes and restores snapshots. */

export {
  type SnapshotOperation,
  type SnapshotReply,
  type SnapshotRequest,
  siteAges,
  snapshotApi,
} from '../core/snapshot/api.ts';
