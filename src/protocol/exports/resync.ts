/** Resynchronisation: a member that has lost its counters rebuilds them from the other members' lists. */

export {
  acceptRequest,
  type CountersReply,
  type Entry,
  ListWriter,
  OBSTACLES,
  type Obstacle,
  type Page,
  resyncNonce,
  type UnsignedPage,
  verifyPage,
} from '../quorum/resync/list.ts';
export { ListMerge, type MergedSlot, resyncSlot } from '../quorum/resync/list-merge.ts';
export { isAtTarget, lacksProof } from '../quorum/resync/merge.ts';
