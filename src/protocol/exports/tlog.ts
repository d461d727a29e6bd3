/** The transparency log of C2SP: checkpoints, cosignatures, Merkle proofs and tiles. */

export {
  type Checkpoint,
  checkpointText,
  openCheckpoint,
  openCheckpointWith,
  parseCheckpoint,
  parseDecimal,
  parseHash,
  type SignedCheckpoint,
  type TreeHead,
} from '../tlog/checkpoint.ts';
export { cosign, cosignatureMessage, cosignatureTime } from '../tlog/cosignature.ts';
export {
  type Algorithms,
  cosignSubtree,
  type LogSubtree,
  mayHaveMlDsa,
  wholeTree,
} from '../tlog/cosignature-format.ts';
export {
  consistencyProof,
  type HashReader,
  inclusionProof,
  isSubtree,
  LEAF_BYTES_MAX,
  leafHash,
  MemoryTree,
  type Subtree,
  treeRoot,
  verifyConsistency,
  verifyInclusion,
  verifySubtree,
} from '../tlog/merkle.ts';
export { formatAddEntries, type MirrorInfo, nextPackage, parseMirrorInfo } from '../tlog/mirror.ts';
export { formatProof, parseProof } from '../tlog/proof.ts';
export {
  encodeEntries,
  narrowed,
  newTiles,
  parseEntries,
  parseTilePath,
  TILE_WIDTH,
  type Tile,
  tileBytes,
  tilePath,
  tileReader,
} from '../tlog/tile.ts';
