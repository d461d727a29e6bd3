/**
 * Signs and stores this member's copy of a share for its spare (../copies.ts). Other members get it when they catch
 * up.
 */
import type { Message } from '../../statements/message.ts';
import { selectCopies } from '../copies.ts';
import { type Machine, perform } from '../effects.ts';
import { isRefusal, type Member } from '../requests.ts';
import { activeRegistrationFor, lacksShare } from './active-registration.ts';
import { signStatement } from './sign.ts';

/** @returns false if the registration was replaced or erased meanwhile, or has a copy for a later spare */
export function* keepOwnCopy(
  member: Member,
  copy: Omit<Message<'node/copy'>, 'fleet' | 'signer'>,
  withdrawals = 0,
): Machine<boolean> {
  const state = yield* perform('load', { slot: copy.slot });
  const registration = activeRegistrationFor(member, state, copy);
  const { record } = state;
  if (isRefusal(registration) || record === undefined || lacksShare(member, registration)) return false;
  const signed =
    withdrawals === 0
      ? yield* signStatement(member, 'node/copy', copy)
      : yield* signStatement(member, 'node/recopy', { ...copy, withdrawals });
  const copies = selectCopies([signed, ...(record.copies ?? [])]);
  // Save only if the new copy is kept. Otherwise each save would put the slot into the change feed again, and
  // it would be copied without end.
  if (!copies.includes(signed)) return false;
  yield* perform('save', { slot: copy.slot, record: { ...record, copies } });
  return true;
}
