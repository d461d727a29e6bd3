/** The refusal of a member that may not vote now (rollback.ts). */
import type { Membership } from '../effects.ts';
import { type Refusal, refuse } from '../requests.ts';

/**
 * Returns the refusal of a member that is starting or in quarantine. A starting member only waits for the others'
 * answers, and its token is not suspect. It uses `no-quorum`, because existing clients would respond to a new error
 * code by telling users to update the program.
 */
export function refuseVote(membership: Membership): Refusal {
  return membership === 'none'
    ? refuse('no-quorum', 'this member is starting, and votes when enough others have answered it', {
        starting: true,
      })
    : refuse('quarantined', 'this member is in quarantine, and does not vote on this');
}
