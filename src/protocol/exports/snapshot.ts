/** The file with a fleet's records, encrypted for its spares. */

export {
  encodeManifest,
  firstPartDigest,
  isSnapshot,
  nextPartDigest,
  readSnapshot,
  type SealedSnapshotKey,
  type Snapshot,
  type SnapshotFile,
  type SnapshotPage,
  type SnapshotPart,
  sealedSnapshotKey,
  snapshotParts,
  type VerifiedPart,
  verifySnapshot,
} from '../codec/snapshot.ts';
