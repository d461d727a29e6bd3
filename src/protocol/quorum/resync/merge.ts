/**
 * Decides which counters a member in quarantine adopts from the lists of n-q+1 or more other members
 * (docs/spec/resync.md).
 *
 * If a vote of this member is in a certificate, q-1 others gave the same vote, so at most n-q reporters lack
 * it. The (n-q+1)-th lowest report is therefore high enough. But it may be a liar's, and a token can never
 * lower what it committed. So the member takes it only if a certificate or the reports of n-q+1 members
 * support it, and waits otherwise.
 */

import type { Id } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import type { Fleet } from '../../fleet/fleet.ts';
import { decodeMessage } from '../../statements/message.ts';
import { type Signed, tryVerify } from '../../statements/signed.ts';
import { maxFaulty } from '../certificate.ts';
import {
  ALL_SKIPPED,
  afterActivation,
  afterVote,
  type Counters,
  GENERATION_STEP,
  GUESSES_LEFT,
  isExhausted,
  isGuessable,
  UNPROVEN,
} from '../counters.ts';
import { type Machine, perform, type SlotState } from '../effects.ts';
import { activeRegistration } from '../member/active-registration.ts';
import { statusesProveCounted } from '../member/next-number.ts';
import { isRefusal, type Member } from '../requests.ts';
import { epochOf, startsId } from '../rollback-evidence.ts';
import type { Entry, Page } from './list.ts';

type Head = Pick<Page['head'], 'pages' | 'floor' | 'fences' | 'readmitted'>;
type Position = Pick<Counters, 'active' | 'tried'>;

/** The values to which a slot's counters must be raised. */
export interface Target extends Entry {
  /** The highest values that more than `maxFaulty` members reported, so that liars cannot have inflated them. */
  readonly supported: Pick<Counters, 'voted' | 'active' | 'tried'>;
  /** Statuses that prove `supported`, if the reports alone do not. */
  readonly shown?: readonly Signed[];
}

/** Returns the (n-q+1)-th report in this order. */
function covering<T>(fleet: Fleet, reports: readonly T[], compare: (a: T, b: T) => number): T {
  const report = reports.toSorted(compare)[maxFaulty(fleet)];
  assert(report !== undefined, 'n-q+1 members reported');
  return report;
}

/** Skips the n-q lowest reports, whose members may have missed a vote. */
const trimmedMin = (fleet: Fleet, reports: readonly number[]) => covering(fleet, reports, (a, b) => a - b);
/** Skips the n-q highest reports, which may be lies. */
const trimmedMax = (fleet: Fleet, reports: readonly number[]) => covering(fleet, reports, (a, b) => b - a);
const byPosition = (a: Position, b: Position): number => a.active - b.active || a.tried - b.tried;

/**
 * Limits a reported `voted` or floor. Votes that led to no registration leave no proof, so a liar could
 * report any number, and use up the slot's generations. The member therefore goes only as far beyond the
 * supported number as it would accept from a client (`GENERATION_STEP`). If a higher report was true, a
 * generation may get a second certificate, which invariant 1 tolerates (docs/spec/resync.md, "Why invariant 1
 * holds").
 */
const withinStep = (reported: number, supported: number): number =>
  Math.min(reported, supported + GENERATION_STEP);

/** Merges the headers of the lists, whose values apply to all slots. */
export function mergeHeads(fleet: Fleet, heads: readonly Head[]): Head {
  const all = (of: (head: Head) => number) => heads.map(of);
  const floors = all(({ floor }) => floor);
  return {
    pages: trimmedMin(
      fleet,
      all(({ pages }) => pages),
    ),
    floor: withinStep(trimmedMin(fleet, floors), trimmedMax(fleet, floors)),
    fences: fleet.nodes.map((_, i) =>
      trimmedMin(
        fleet,
        all(({ fences }) => fences[i] ?? 0),
      ),
    ),
    // A readmission takes guesses away from owners, so it counts only if more than `maxFaulty` members report it.
    readmitted: trimmedMax(
      fleet,
      all(({ readmitted }) => readmitted),
    ),
  };
}

/**
 * Finds the members that report a fence which this member would have to adopt, and which nothing supports. A liar
 * could otherwise report a huge epoch, and this member would refuse an honest member's votes for ever. A fence is
 * supported by n-q+1 reports, by a known start of the fenced member, or by that member's own report.
 */
export function* unsupportedFences(
  { fleet, self }: Pick<Member, 'fleet' | 'self'>,
  heads: readonly (Head & { readonly signer: Id })[],
): Machine<Id[]> {
  const { fences } = mergeHeads(fleet, heads);
  const found: Id[] = [];
  for (const [i, { id }] of fleet.nodes.entries()) {
    const of = (head: Head | undefined): number => head?.fences[i] ?? 0;
    const started = epochOf(yield* perform('lastSequence', { node: startsId(id) }));
    const supported = Math.max(
      trimmedMax(fleet, heads.map(of)),
      started,
      of(heads.find(({ signer }) => signer === id)),
    );
    if (id !== self && (fences[i] ?? 0) > supported)
      found.push(...heads.filter((head) => of(head) > supported).map(({ signer }) => signer));
  }
  return found;
}

/**
 * Leaves out lists that are far longer than the others. Otherwise a liar could keep the member in quarantine by
 * sending pages without end.
 */
export function plausible<L extends { readonly head: Head }>(fleet: Fleet, lists: readonly L[]): L[] {
  const { pages } = mergeHeads(
    fleet,
    lists.map(({ head }) => head),
  );
  return lists.filter(({ head }) => head.pages <= 2 * pages + 1);
}

/**
 * Computes the target of a slot's counters from the lists.
 * @param reports for each list, its floor, and its entry for this slot if it has one
 */
export function mergeSlot(
  fleet: Fleet,
  slot: Id,
  reports: readonly { readonly floor: number; readonly entry: Entry | undefined }[],
): Target {
  const entries = reports.map(({ entry }) => entry ?? { slot, voted: 0, active: 0, tried: 0, skipped: 0 });
  const position = covering(fleet, entries, byPosition);
  const floors = reports.map(({ floor }) => floor);
  const bounds = reports.map(({ floor, entry }) => Math.max(floor, entry?.voted ?? 0));
  const bound = trimmedMin(fleet, bounds);
  const { active, tried } = covering(fleet, entries, (a, b) => byPosition(b, a));
  return {
    ...position,
    // If the floor that this member will adopt covers the bound, do not raise the slot's `voted` to it. A `voted`
    // above `active` would look as if somebody held votes for a registration there.
    voted:
      bound <= trimmedMin(fleet, floors)
        ? trimmedMin(
            fleet,
            entries.map(({ voted }) => voted),
          )
        : bound,
    supported: { voted: trimmedMax(fleet, bounds), active, tried },
  };
}

/** Raises the counters to the target. A list never confirms a success or sets a lock: only proofs do. */
export function afterResync(counters: Counters, target: Target): Counters {
  const generation = withinStep(target.voted, Math.max(target.supported.voted, target.active));
  const voted = generation > counters.voted ? afterVote(counters, generation) : counters;
  if (byPosition(target, counters) <= 0) return voted;
  const current = target.active > counters.active ? afterActivation(voted, target.active) : voted;
  const isSupported = byPosition(target, target.supported) <= 0 || target.tried === 0;
  return { ...current, tried: target.tried, guess: isSupported ? 0n : UNPROVEN };
}

/**
 * Tells whether a slot needs neither a proof nor a commit, which is true of most slots once the peers' change
 * feeds are read. No counter then depends on the slot's record, so the record need not be verified.
 * @param readmitted as in `raiseSlot`
 */
export function isAtTarget(
  { counters, record }: Pick<SlotState, 'counters' | 'record'>,
  target: Target,
  readmitted: number,
): boolean {
  const activation = record?.activeRegistration?.activation;
  const stored = activation && tryVerify(() => decodeMessage('unlock/activate', activation.bytes));
  return (
    readmitted === 0 &&
    stored?.generation === counters.active &&
    // If `tried` and `cleared` differ, the guesses may be used up, and this member may lack the lock.
    counters.tried === counters.cleared &&
    // If the target is beyond `supported`, the record must store the statuses that support it.
    byPosition(target, target.supported) <= 0 &&
    afterResync(counters, target) === counters
  );
}

/** Tells whether the others may have a proof of the slot that this member should learn first. */
export function* lacksProof(member: Member, target: Target): Machine<boolean> {
  const state = yield* perform('load', { slot: target.slot });
  if (byPosition(target, state.counters) > 0) return true;
  const registration = activeRegistration(member, state);
  if (isRefusal(registration)) return target.active > 0;
  return isExhausted(state.counters, registration.core.policy.guesses) && state.record?.lock === undefined;
}

/**
 * Raises `supported` where an honest member's count can be far ahead of all certificates: if signed statuses prove
 * the previous attempt number, or if a readmission raised the count.
 * @param shown for each reporter, the signed statuses that justified its last vote
 * @param readmitted as in `raiseSlot`
 */
export function* withSupport(
  member: Member,
  target: Target,
  shown: readonly (readonly Signed[])[],
  readmitted: number,
): Machine<Target> {
  const state = yield* perform('load', { slot: target.slot });
  const registration = activeRegistration(member, state);
  const { active, tried, supported } = target;
  if (isRefusal(registration) || registration.generation !== active || byPosition(target, supported) <= 0)
    return target;
  const { guesses } = registration.core.policy;
  // No invariant limits the guesses at a recovery code, and a member follows any number that a quorum certified.
  if (!isGuessable(guesses)) return { ...target, tried: supported.active === active ? supported.tried : 0 };
  const proof = shown.find((statuses) => statusesProveCounted(member, registration, tried - 1, statuses));
  if (proof !== undefined)
    return { ...target, supported: { ...supported, active, tried: tried - 1 }, shown: proof };
  const raised = { active, tried: state.counters.cleared + guesses - GUESSES_LEFT };
  return readmitted > 0 && byPosition(raised, supported) > 0
    ? { ...target, supported: { ...supported, ...raised } }
    : target;
}

/**
 * Tells whether the target is at most one attempt beyond what is proven. That one is allowed, because an honest
 * reporter counts a guess before it has a certificate, and a hostile server may hide that the guess was answered.
 */
function isWithinSupport(counters: Counters, target: Target): boolean {
  const own = { ...counters, tried: counters.tried - (counters.guess === UNPROVEN ? 1 : 0) };
  return [own, target.supported].some(
    ({ active, tried }) => byPosition(target, { active, tried: tried + 1 }) <= 0,
  );
}

/** Tells whether a report is among those that set the target. */
export const reaches = (entry: Entry | undefined, target: Target): boolean =>
  entry !== undefined && byPosition(entry, target) >= 0;

/**
 * Commits the target counters of a slot to the token.
 * @param readmitted the readmission for which the reporters have raised all their counts; 0 for none
 * @returns false if there is no evidence for the target. Then nothing is committed.
 */
export function* raiseSlot(target: Target, readmitted: number): Machine<boolean> {
  const { slot, active: generation, tried, skipped, shown } = target;
  const state: SlotState = yield* perform('load', { slot });
  if (!isWithinSupport(state.counters, target)) return false;
  const counters = afterResync(state.counters, target);
  // Note in the token that all these attempt numbers were skipped and not guessed, as member/readmission.ts
  // does. A note in the store would be lost when the store is rebuilt.
  const isRaised = byPosition(target, state.counters) > 0 && counters.guess !== UNPROVEN;
  const isAllSkipped = readmitted > 0 && isRaised && skipped > 0 && skipped === tried - counters.cleared;
  if (counters !== state.counters)
    yield* perform('commit', {
      slot,
      counters: isAllSkipped ? { ...counters, guess: ALL_SKIPPED } : counters,
    });
  const { record } = state;
  // Note that the reported count already includes the readmission. Otherwise this member would raise it again, and
  // take away guesses that a success has refilled since.
  const raised = readmitted > 0 && { raised: { entry: readmitted, generation, tried, skipped } };
  if ((raised || shown) && record !== undefined && generation > 0 && counters.active === generation)
    yield* perform('save', { slot, record: { ...record, ...raised, ...(shown && { shown }) } });
  return true;
}
