/** What only operators and witnesses need: making roots and cosignatures, and their APIs. */

export {
  type Expiry,
  type NodeOverview,
  type NodeState,
  type Overview,
  type Sample,
  stateProblem,
} from '../codec/overview.ts';
export type { AdmissionItem, admitted, notAdmitted } from '../codec/witness-api.ts';
export { forEarlierReleases, withTakeover } from '../fleet/entry-successions.ts';
export { cosign, cosignatureMessage, cosignatureTime } from '../tlog/cosignature.ts';
export { formatAddEntries, type MirrorInfo, nextPackage, parseMirrorInfo } from '../tlog/mirror.ts';
export { assembleRoot, makeRoot, serialiseRoot } from '../trust/make-root.ts';
export { policyOf } from '../trust/tlog-policy.ts';
