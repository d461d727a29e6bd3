/** How a node's server gathers votes for a client, and the description of its API. */

export { openApi } from '../codec/openapi.ts';
export { type AttemptOutcome, coordinateAttempt } from '../quorum/coordinator/attempt.ts';
export { coordinateConfirm } from '../quorum/coordinator/confirm.ts';
export { coordinateLock } from '../quorum/coordinator/lock.ts';
export { eventsMatcher, type QuorumRequest } from '../quorum/coordinator/match-reply.ts';
export { coordinatePoll, isPoll } from '../quorum/coordinator/poll.ts';
export { coordinateQuorum } from '../quorum/coordinator/quorum.ts';
export { coordinateStatus } from '../quorum/coordinator/status.ts';
