/**
 * Makes a registration the active one: a quorum voted for it, and the depositor's unlock key signed the activation.
 * Nodes count guesses at the registration only after its activation. The activation comes from a client or by
 * catch-up, and carries its proof in both cases.
 */

import { equalBytes } from '../../base/bytes.ts';
import { addShares, type Registration } from '../../registration/registration.ts';
import { decodeMessage } from '../../statements/message.ts';
import type { Signed } from '../../statements/signed.ts';
import { mergeCopies } from '../copies.ts';
import { afterActivation, afterVote, type Counters } from '../counters.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { registrationOf, verifyProvenRegistration } from '../proofs.ts';
import type { EventKind, ProvenRegistration, SlotRecord } from '../record.ts';
import { type Member, type Reply, refuse } from '../requests.ts';
import { lacksShare } from './active-registration.ts';
import { recordVotes } from './rollback.ts';
import { signStatement, storedStatement } from './sign.ts';

/**
 * Verifies a registration's proof, makes it active, and returns the signed acknowledgement.
 * @param sharesGone true if this registration has a lock certificate: its shares may be erased everywhere
 * @param received copies for spares, which are added to those that this member has
 */
export function* activate(
  member: Member,
  proven: ProvenRegistration,
  sharesGone = false,
  received?: readonly Signed[],
): Machine<Reply> {
  const registration = verifyProvenRegistration(member, proven);
  const { slot, generation, digest } = registration;
  const state = yield* perform('load', { slot });
  const { counters, record } = state;
  if (generation < counters.active) {
    return refuse('stale-generation', 'a later generation is active', { active: counters.active });
  }
  // Refuse a new registration that lacks this member's sealed share. The digest covers only the shares'
  // hashes. (Attack: a coordinator cuts the shares off an activation. If members accepted it, neither the old
  // nor the new passcode would work.) A member in quarantine accepts it even without its share, because it
  // cannot finish resynchronising until it has every generation that the others report (resync/merge.ts).
  const mayLack = sharesGone || typeof state.membership === 'object';
  if (generation > counters.active && lacksShare(member, registration) && !mayLack) {
    return refuse(
      'share-refused',
      'the registration came without the share of this member: send it with its shares',
    );
  }
  const stored = record?.activeRegistration && registrationOf(record.activeRegistration, member.fleet);
  // If the stored record lacks this member's share, because its sender had erased it or left it out, a
  // registration that includes the share repairs it.
  const isRepair =
    stored !== undefined &&
    !record?.erased &&
    lacksShare(member, stored) &&
    !lacksShare(member, registration);
  // Trust the token, not the record: a power cut can undo a commit in the token but leave the record on disk.
  const isDuplicate = generation === counters.active && stored?.digest === digest && !isRepair;
  const storedAck = isDuplicate
    ? storedStatement(member, 'node/activation-ack', record?.activationAck, { slot, generation, digest })
    : undefined;
  const existing = stored?.digest === digest ? record : undefined;
  // Merge the sealed shares, and never drop a stored one: members that heal need theirs from this record, and a
  // copy for a spare is useless without its share. Otherwise a hostile node could send everybody the registration
  // with shares left out, until it alone has the whole record.
  let merged = registration;
  if (existing && stored) merged = existing.erased ? stored : addShares(stored, registration, member.fleet);
  // Once the shares are erased, keep no copies for spares either.
  const copies = existing?.erased ? undefined : mergeCopies(member, merged, existing?.copies, received);
  const activeRegistration = withRegistration((storedAck && existing?.activeRegistration) ?? proven, merged);
  const active = { activeRegistration, ...(copies && { copies }) };
  if (storedAck !== undefined && existing !== undefined) {
    if (merged === stored && copies === existing.copies) return storedAck;
    // If the share did not open last time, go on and try again: a successor may just have received the copy that it
    // needs.
    if (decodeMessage('node/activation-ack', storedAck.bytes).opened) {
      yield* perform('save', { slot, record: { ...existing, ...active } });
      return storedAck;
    }
  }
  if (generation === counters.active) return yield* completeRecord(member, state, active, merged);
  return yield* supersede(member, state, active, merged);
}

/** Returns the same object if the bytes are unchanged, so that its cached parsing and encoding stay valid. */
function withRegistration(
  activeRegistration: ProvenRegistration,
  { bytes }: Registration,
): ProvenRegistration {
  return equalBytes(activeRegistration.registration, bytes)
    ? activeRegistration
    : { ...activeRegistration, registration: bytes };
}

/** The parts of a record that are replaced together with its registration. */
type Active = Pick<SlotRecord, 'copies'> & { readonly activeRegistration: ProvenRegistration };

/**
 * Moves the slot to a later generation. It saves the record before it commits to the token, because the token
 * can catch up with the record (restore-counters.ts). In the other order, a crash or a full disk at all
 * members would end the old registration before any of them has stored the new one.
 */
function* supersede(
  member: Member,
  state: SlotState,
  active: Active,
  registration: Registration,
): Machine<Reply> {
  const { slot, generation, digest } = registration;
  const { counters } = state;
  yield* recordVotes(active.activeRegistration.votes);
  // If the token has no room for a new slot, this commit fails before the record is saved. Otherwise the store
  // would keep a registration that the token can never count.
  if (counters.voted === 0 && !state.hasRoom)
    yield* perform('commit', { slot, counters: afterVote(counters, generation) });
  const opened = yield* opens(member, state, active, registration);
  const kind = state.record?.pendingReset?.for === digest ? 'freed' : eventOf(registration, counters);
  const record = supersedingRecord(state, registration, active);
  yield* perform('save', { slot, record, event: { kind, generation, digest, attempt: 0 } });
  const sequence = yield* perform('commit', { slot, counters: afterActivation(counters, generation) });
  const ack = yield* acknowledge(member, registration, opened, { counters, sequence });
  // Load the record again, because the driver added to it when it saved the event.
  const saved = yield* perform('load', { slot });
  yield* perform('save', { slot, record: { ...(saved.record ?? record), activationAck: ack } });
  return ack;
}

/**
 * Completes the record of the active generation after a crash before the acknowledgement, or a rollback of
 * the disk. It leaves the counters unchanged: setting them to zero again would refill the guesses.
 */
function* completeRecord(
  member: Member,
  state: SlotState,
  active: Active,
  registration: Registration,
): Machine<Reply> {
  const { slot, generation, digest } = registration;
  const stored =
    state.record?.activeRegistration && registrationOf(state.record.activeRegistration, member.fleet);
  const isSame = stored?.digest === digest;
  if (stored?.generation === generation && !isSame) {
    return refuse('stale-generation', 'another registration is active under this generation');
  }
  const opened = yield* opens(member, state, active, registration);
  const ack = yield* acknowledge(member, registration, opened, state);
  const record = isSame
    ? { ...state.record, place: registration.core.place, ...active }
    : supersedingRecord(state, registration, active);
  yield* perform('save', { slot, record: { ...record, activationAck: ack } });
  return ack;
}

/**
 * Tells whether this member's share opens. Its own vote proves that without a call to the token, because it votes
 * only after the share has opened, and the digest covers the share. A successor opens it again: it may have voted
 * with a copy that the activation lacks.
 */
function* opens(
  member: Member,
  { record }: SlotState,
  { activeRegistration, copies }: Active,
  registration: Registration,
): Machine<boolean> {
  if (registration.core.tombstone) return true;
  const { slot, generation, digest } = registration;
  const stored = storedStatement(member, 'node/register-vote', record?.registerVote, {
    slot,
    generation,
    digest,
  });
  // A member that has lost its store finds its vote in the verified certificate.
  const isOwn = ({ bytes, chain }: Signed): boolean =>
    chain === undefined && decodeMessage('node/register-vote', bytes).signer === member.self;
  const hasVoted = stored !== undefined || activeRegistration.votes.some(isOwn);
  if (hasVoted && member.chain === undefined && !lacksShare(member, registration)) return true;
  return yield* perform('open', { registration, copies });
}

/**
 * Returns the record of the new registration. Drops the old generation's data, and keeps pending requests for later
 * generations.
 */
function supersedingRecord(state: SlotState, registration: Registration, active: Active): SlotRecord {
  const { registerVote, votedOwner, heirs, announcements, cancels, pendingReset } = state.record ?? {};
  return {
    place: registration.core.place,
    ...active,
    ...(registerVote && { registerVote }),
    ...(votedOwner && { votedOwner }),
    ...(heirs && state.counters.voted > registration.generation && { heirs }),
    ...(announcements && {
      announcements: announcements.filter((waiting) => waiting.generation > registration.generation),
    }),
    ...(cancels && { cancels }),
    ...(pendingReset && pendingReset.for !== registration.digest && { pendingReset }),
  };
}

/**
 * Signs the acknowledgement. It includes the counters from before the activation, so that the depositor can see
 * whether somebody guessed at the old registration.
 */
function acknowledge(
  member: Member,
  { slot, generation, digest }: Registration,
  opened: boolean,
  { counters, sequence }: Pick<SlotState, 'counters' | 'sequence'>,
): Machine<Signed> {
  const old = { oldGeneration: counters.active, oldTried: counters.tried, oldCleared: counters.cleared };
  return signStatement(member, 'node/activation-ack', { slot, generation, digest, opened, ...old, sequence });
}

function eventOf(registration: Registration, counters: Counters): EventKind {
  if (registration.core.tombstone) return 'deleted';
  return counters.active === 0 ? 'registered' : 'replaced';
}
