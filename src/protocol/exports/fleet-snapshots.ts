/** The file with a fleet's records, encrypted for its spares. */

export {
  encodeManifest,
  type FleetSnapshot,
  firstPartDigest,
  isSnapshot,
  nextPartDigest,
  type PageItem,
  pageItems,
  readSnapshot,
  type SealedSnapshotKey,
  type SnapshotFile,
  type SnapshotPage,
  type SnapshotPart,
  sealedSnapshotKey,
  snapshotParts,
  type VerifiedPart,
  verifyPart,
  verifySnapshot,
} from '../codec/fleet-snapshot.ts';
export type { LostSlot } from '../quorum/record.ts';
