/** The requests by which an operator takes and restores snapshots. */

export {
  jobReport,
  OPERATOR_PATH,
  type SiteAges,
  type SnapshotOperation,
  type SnapshotReply,
  type SnapshotRequest,
  siteAges,
  snapshotApi,
} from '../core/fleet-snapshots/api.ts';
