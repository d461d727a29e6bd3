/**
 * Members that believe too much or keep too little: activation, confirmation, erasure, catch-up, replacement
 * and rejoining.
 */

import type { CoordinatorMachine } from '../../../src/protocol/quorum/coordinator/gather.ts';
import { type RejoinVerdict, rejoin } from '../../../src/protocol/quorum/coordinator/rejoin.ts';
import { afterActivation, afterConfirmation, isExhausted } from '../../../src/protocol/quorum/counters.ts';
import { type Machine, perform, type SlotState } from '../../../src/protocol/quorum/effects.ts';
import { activeRegistration } from '../../../src/protocol/quorum/member/active-registration.ts';
import { loadAccount, objectorsId } from '../../../src/protocol/quorum/member/authority.ts';
import { cancel } from '../../../src/protocol/quorum/member/cancel.ts';
import { learn } from '../../../src/protocol/quorum/member/catch-up.ts';
import { handleRequest } from '../../../src/protocol/quorum/member/handler.ts';
import { learnLock } from '../../../src/protocol/quorum/member/lock.ts';
import { signStatement } from '../../../src/protocol/quorum/member/sign.ts';
import type { Confirmed, SlotRecord } from '../../../src/protocol/quorum/record.ts';
import { isRefusal, type Member, type MemberRequest } from '../../../src/protocol/quorum/requests.ts';
import { dropShares, parseRegistration } from '../../../src/protocol/registration/registration.ts';
import { type SlotAddress, slotId } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import type { Signed } from '../../../src/protocol/statements/signed.ts';
import type { Machines } from '../machines.ts';
import { altered } from './altered.ts';

type Reply = typeof handleRequest;

/** Takes the greater of each counter, as if they meant the same in every generation. */
export const foldsFieldByField: Reply = (member, ask, self) => {
  let before: SlotState['counters'] | undefined;
  return ask.op !== 'activate'
    ? handleRequest(member, ask, self)
    : altered(handleRequest(member, ask, self), (effect) => {
        if (effect.kind === 'load') {
          return {
            turns: (view: SlotState) => {
              before = view.counters;
              return view;
            },
          };
        }
        if (effect.kind !== 'commit' || before === undefined) return undefined;
        const { tried, cleared } = before;
        return { perform: { ...effect, counters: { ...effect.counters, tried, cleared } } };
      });
};

/** Activates what is active as if for the first time. */
export const activatesAgain: Reply = (member, ask, self) =>
  ask.op === 'activate' ? activateAgain(member, ask, self) : handleRequest(member, ask, self);

function* activateAgain(
  member: Member,
  ask: MemberRequest & { op: 'activate' },
  self: Parameters<Reply>[2],
): ReturnType<Reply> {
  const said = yield* handleRequest(member, ask, self);
  const { slot, generation } = decodeMessage('unlock/activate', ask.activeRegistration.activation.bytes);
  const { counters } = yield* perform('load', { slot });
  if (!isRefusal(said) && counters.active === generation && counters.tried > 0) {
    yield* perform('commit', { slot, counters: afterActivation(counters, generation) });
  }
  return said;
}

/** Accepts a confirmation by the unlock key, whatever the votes say. */
export const confirmsUncertified: Reply = (member, ask, self) =>
  ask.op === 'confirm' ? confirmAnything(member, ask.confirmed) : handleRequest(member, ask, self);

function* confirmAnything(member: Member, { confirm }: Confirmed): ReturnType<Reply> {
  const { slot, generation, digest, attempt } = decodeMessage('unlock/confirm', confirm.bytes);
  const view = yield* perform('load', { slot });
  const current = activeRegistration(member, view);
  if ('refused' in current || current.digest !== digest || view.counters.locked)
    return { refused: 'locked', message: 'not even so' };
  let { sequence } = view;
  if (view.counters.cleared < attempt)
    sequence = yield* perform('commit', { slot, counters: afterConfirmation(view.counters, attempt) });
  return yield* signStatement(member, 'node/confirmation-ack', {
    slot,
    generation,
    digest,
    attempt,
    sequence,
  });
}

const places = new WeakMap<readonly Signed[], SlotAddress>();

/** Erases its share when its own guesses are used up, without asking the others. */
export const locksOnItsOwnView: Pick<Machines, 'coordinateLock' | 'learnLock'> = {
  // biome-ignore lint/correctness/useYield: it asks nobody
  *coordinateLock(_fleet, _verify, place) {
    const nobody: readonly Signed[] = [];
    places.set(nobody, place);
    return nobody;
  },
  learnLock(member, statements) {
    const place = places.get(statements);
    return place === undefined ? learnLock(member, statements) : eraseOnOwnView(member, place);
  },
};

function* eraseOnOwnView(member: Member, place: SlotAddress): ReturnType<typeof learnLock> {
  const slot = slotId(place);
  const view = yield* perform('load', { slot });
  const current = activeRegistration(member, view);
  const { record } = view;
  if ('refused' in current || record?.activeRegistration === undefined || record.erased) return false;
  if (current.core.tombstone || !isExhausted(view.counters, current.core.policy.guesses)) return false;
  const registration = dropShares(
    parseRegistration(record.activeRegistration.registration, member.fleet),
    member.fleet,
  ).bytes;
  const erased = { ...record.activeRegistration, registration };
  const event = {
    kind: 'erased',
    generation: current.generation,
    digest: current.digest,
    attempt: view.counters.tried,
  } as const;
  yield* perform('save', { slot, record: { ...record, activeRegistration: erased, erased: true }, event });
  return true;
}

/** Reads the others' feeds, and keeps nothing. */
export const learnsNothing: typeof learn = function* (): Machine<void> {};

/** Believes a peer's claim of a success. */
export const learnsUnproven: typeof learn = function* (member, proof): Machine<void> {
  if (proof.confirmation !== undefined) {
    const { slot, generation, attempt } = decodeMessage('unlock/confirm', proof.confirmation.confirm.bytes);
    const { counters } = yield* perform('load', { slot });
    if (counters.active === generation && counters.cleared < attempt && !counters.locked) {
      yield* perform('commit', { slot, counters: afterConfirmation(counters, attempt) });
    }
  }
  yield* learn(member, proof);
};

/** Lets anyone with a login replace what is active at once. */
export const replacesAtOnce: Reply = function* (member, ask, self) {
  const account =
    ask.op === 'register-vote' && (yield* loadAccount(member, ask.caller.place, self.peersSynced));
  if (ask.op !== 'register-vote' || !account || 'refused' in account)
    return yield* handleRequest(member, ask, self);
  const { digest, generation } = ask.registration;
  const waited = { passedMs: Number.MAX_SAFE_INTEGER, noted: member.now };
  const announced = { digest, generation, waited, objectors: objectorsId(account) };
  return yield* altered(handleRequest(member, ask, self), (effect) =>
    effect.kind === 'load'
      ? {
          turns: (view: SlotState) =>
            view.record ? { ...view, record: { ...view.record, announcements: [announced] } } : view,
        }
      : undefined,
  );
};

/** Tells the owner that the cancellation stands, and keeps the announcement. */
export const forgetsObjections: Machines['cancel'] = (...given) => {
  let before: SlotRecord | undefined;
  return altered(cancel(...given), (effect) => {
    if (effect.kind === 'load') {
      return {
        turns: (view: SlotState) => {
          before = view.record;
          return view;
        },
      };
    }
    return effect.kind === 'save' && before !== undefined
      ? { perform: { ...effect, record: before } }
      : undefined;
  });
};

/** Votes again as soon as any one member knows of nothing. */
export const rejoinsOnOneWord: typeof rejoin = function* (...given): CoordinatorMachine<RejoinVerdict> {
  const verdict = yield* rejoin(...given);
  return verdict.newSince.size > 0 && verdict.kind === 'undecided'
    ? { ...verdict, kind: 'rejoined' }
    : verdict;
};

/** Takes a start that its token lost as proof that the token was put back. */
export const condemnsLostStarts: typeof rejoin = function* (...given): CoordinatorMachine<RejoinVerdict> {
  const verdict = yield* rejoin(...given);
  if (verdict.kind !== 'start-lost') return verdict;
  const vote = {
    node: given[2].self,
    signer: given[2].self,
    sequence: verdict.above,
    kind: 'vote',
    by: given[2].hello,
  } as const;
  return { newSince: verdict.newSince, memory: verdict.memory, readmitted: 0, kind: 'rolled-back', vote };
};

/** Votes again only when every other member vouches for it. */
export const waitsForAll: typeof rejoin = (fleet, verify, how, patience) =>
  rejoin(fleet, verify, { ...how, answers: fleet.nodes.length - 1 }, patience);
