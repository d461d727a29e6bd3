/**
 * Reports the progress of an announced change at this member: when its wait ends, and whether it has expired
 * (docs/spec/formats.md, "Account events").
 */

import { type SlotAddress, slotId } from '../../registration/slot.ts';
import { weakQuorum } from '../certificate.ts';
import { type Machine, perform } from '../effects.ts';
import type { AccountEvent, SlotEvent } from '../record.ts';
import { isRefusal, type Member } from '../requests.ts';
import { hasExpired, isCancelled } from './announce.ts';
import { accountOfOne, coolingOffSeconds, loadAccount, objectorsId } from './authority.ts';
import { mayHaveVotedFor } from './cancel.ts';
import { passedMs } from './cooling-off.ts';

/**
 * Loads all slots of the account, so the driver must hold their locks.
 * @param line an event of kind `announced` in the history of this slot
 */
export function* announcementState(
  member: Member,
  place: SlotAddress,
  line: SlotEvent,
): Machine<Pick<AccountEvent, 'readyTime' | 'expired'>> {
  const { generation, digest } = line;
  const slot = slotId(place);
  const state = yield* perform('load', { slot });
  const { record = { place }, counters } = state;
  if (generation <= counters.active || isCancelled(record, digest)) return {};
  // Report no expiry if this member may have voted for the change: whoever holds votes can use them at any
  // time.
  if (mayHaveVotedFor(member, state, { slot, generation, digest })) return {};
  // A record that this member lacks counts as lost. That gives the longest wait, and so the latest expiry.
  const whole = yield* loadAccount(member, place, weakQuorum(member.fleet));
  if (isRefusal(whole)) return {};
  const account = line.change === 'recovery' && whole.current ? accountOfOne(whole.current) : whole;
  const waitMs = Math.max(0, coolingOffSeconds(member, account) * 1000);
  const announcement = record.announcements?.find((candidate) => candidate.digest === digest);
  // An announcement is dropped from a full slot only after its wait.
  const waitedMs = announcement ? passedMs(announcement.waited, member.now) : waitMs;
  // If the owner keys have changed since the announcement, its waiting time is not known. The client then
  // estimates the date.
  const isCurrent = announcement?.objectors === objectorsId(account);
  return {
    ...(isCurrent && { readyTime: Math.max(0, Math.floor(member.now.wallMs + waitMs - waitedMs)) }),
    ...(hasExpired(member, announcement?.waitMs ?? waitMs, waitedMs, line) && { expired: true }),
  };
}
