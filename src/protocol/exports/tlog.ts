/** The transparency log of C2SP: checkpoints, cosignatures and Merkle proofs. */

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
  isSubtree,
  LEAF_BYTES_MAX,
  leafHash,
  nodeHash,
  type Subtree,
  verifyConsistency,
  verifyInclusion,
  verifySubtree,
} from '../tlog/merkle.ts';
export {
  consistencyProof,
  type HashReader,
  inclusionProof,
  MemoryTree,
  subtreeProof,
  treeRoot,
} from '../tlog/merkle-tree.ts';
export { formatProof, parseProof } from '../tlog/proof.ts';
