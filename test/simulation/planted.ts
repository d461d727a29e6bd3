/**
 * The faults that the simulation must find: what each does wrong, in which profiles it shows, and which invariants
 * may find it.
 */
import { handleRequest } from '../../src/protocol/quorum/member/handler.ts';
import * as attempt from './faults/attempt.ts';
import * as passkey from './faults/passkey.ts';
import * as record from './faults/record.ts';
import { type Machines, REAL } from './machines.ts';
import type { Profile } from './plan.ts';

export interface Planted {
  readonly profiles: readonly Profile[];
  /** Any of these invariants may find it, and no other. */
  readonly breaks: readonly string[];
  readonly machines: Machines;
  /** The seed to begin with, for faults that few seeds show: all seeds before it would take minutes. */
  readonly from?: number;
}

const replying = (reply: Machines['reply']): Machines => ({ ...REAL, reply });
const hostile: readonly Profile[] = ['lying coordinators', 'compromised', 'restored disks'];

export const PLANTED: Readonly<Record<string, Planted>> = {
  'votes twice for one number': {
    profiles: hostile,
    breaks: ['vote once', 'invariant 1', 'delays'],
    machines: replying(attempt.votesTwice),
  },
  'signs a repeat again when its store lost it': {
    profiles: ['restored disks'],
    breaks: ['vote once', 'invariant 1', 'delays'],
    machines: replying(attempt.signsARepeatAgain),
  },
  'ignores the budget': {
    profiles: hostile,
    breaks: ['invariant 1', 'delays', 'only upwards'],
    machines: replying(attempt.ignoresTheBudget),
  },
  'answers without counting': {
    profiles: hostile,
    breaks: ['invariant 3'],
    machines: replying(attempt.answersUncounted),
  },
  'answers without the votes of a quorum': {
    profiles: hostile,
    breaks: ['invariant 1', 'liveness'],
    machines: replying(attempt.answersUncertified),
    from: 397,
  },
  'answers to votes from before a restart': {
    profiles: ['rolled back'],
    breaks: ['invariant 1'],
    machines: replying(attempt.ignoresRestarts),
  },
  'counts what it refuses': {
    profiles: hostile,
    breaks: ['invariant 5', 'delays'],
    machines: replying(attempt.countsWhatItRefuses),
  },
  'folds counters field by field': {
    profiles: hostile,
    breaks: ['invariant 1', 'delays', 'liveness', 'convergence'],
    machines: replying(record.foldsFieldByField),
  },
  'activates an equal generation again': {
    profiles: hostile,
    breaks: ['only upwards'],
    machines: replying(record.activatesAgain),
  },
  'confirms without a quorum certificate': {
    profiles: hostile,
    breaks: ['invariant 1', 'invariant 8', 'delays', 'liveness', 'convergence'],
    machines: replying(record.confirmsUncertified),
  },
  'counts guesses at once': {
    profiles: hostile,
    breaks: ['delays'],
    machines: replying((member, ask, self) => handleRequest({ ...member, guessDelaysMs: [] }, ask, self)),
  },
  'erases on its own view': {
    profiles: ['crashes'],
    breaks: ['invariant 8', 'liveness'],
    machines: { ...REAL, ...record.locksOnItsOwnView },
  },
  'accepts catch-up unproven': {
    profiles: hostile,
    breaks: ['invariant 1', 'delays', 'liveness', 'convergence'],
    machines: { ...REAL, learn: record.learnsUnproven },
  },
  'replaces at once': {
    profiles: hostile,
    breaks: ['cooling-off'],
    machines: replying(record.replacesAtOnce),
  },
  'believes the wall clock': {
    profiles: hostile,
    breaks: ['cooling-off'],
    machines: { ...REAL, moment: (read) => ({ ...read, run: '', steadyMs: read.wallMs }) },
  },
  'forgets what its owner cancelled': {
    profiles: ['lying coordinators'],
    breaks: ['cancellation'],
    machines: { ...REAL, cancel: record.forgetsObjections },
    from: 5024,
  },
  'keeps announcements to itself': {
    profiles: hostile,
    breaks: ['feed'],
    machines: { ...REAL, history: (events) => events.filter(({ kind }) => kind !== 'announced') },
    from: 290,
  },
  'answers a passkey for nonces that are used or from before its start': {
    profiles: hostile,
    breaks: ['passkey'],
    machines: replying(passkey.takesOldNonces),
    from: 43,
  },
  'believes every assertion': {
    profiles: hostile,
    breaks: ['passkey'],
    machines: replying(passkey.believesAssertions),
  },
  'rejoins on one word': {
    profiles: ['rolled back'],
    breaks: ['invariant 1'],
    machines: { ...REAL, rejoin: record.rejoinsOnOneWord },
  },
  'quarantines itself for a lost start': {
    profiles: ['bad days'],
    breaks: ['liveness'],
    machines: { ...REAL, rejoin: record.condemnsLostStarts },
  },
  'learns nothing from the others': {
    profiles: ['bad days'],
    breaks: ['invariant 2', 'liveness', 'convergence'],
    machines: { ...REAL, learn: record.learnsNothing },
    from: 108,
  },
  'wants more members than live': {
    profiles: ['bad days'],
    breaks: ['liveness'],
    machines: { ...REAL, rejoin: record.waitsForAll },
  },
  'takes its first start for its past': {
    profiles: ['rolled back'],
    breaks: ['invariant 1'],
    machines: { ...REAL, remembersVouched: false },
  },
  'states a lock before it asked for confirmations': {
    profiles: ['rolled back'],
    breaks: ['invariant 8', 'liveness', 'convergence'],
    machines: { ...REAL, asksBeforeLock: false },
  },
  'takes numbers from one liar': {
    profiles: ['liars without login'],
    breaks: ['liveness'],
    machines: { ...REAL, fleetOfClients: (fleet) => ({ ...fleet, quorum: fleet.nodes.length }) },
    from: 387,
  },
};
