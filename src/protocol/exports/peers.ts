/** The operations and limits of the API between nodes. */

export {
  CHANGES_MAX,
  credentials,
  PEER_BODY_BYTES_MAX,
  PEER_REPLY_BYTES_MAX,
  type PeerOperation,
  type PeerRequest,
  peerOperations,
  summary,
} from '../codec/peer-api.ts';
