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
  consistencyProof,
  type HashReader,
  inclusionProof,
  isSubtree,
  LEAF_BYTES_MAX,
  leafHash,
  MemoryTree,
  nodeHash,
  type Subtree,
  subtreeProof,
  treeRoot,
  verifyConsistency,
  verifyInclusion,
  verifySubtree,
} from '../tlog/merkle.ts';
export { formatProof, parseProof } from '../tlog/proof.ts';
