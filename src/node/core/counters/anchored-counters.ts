/**
 * Binds counters that are files to the TPM of an appliance (docs/spec/resync.md, "Counters on an appliance"). After
 * a power cut nobody can tell whether the files are current, so the member is in quarantine. But the TPM knows a
 * recent sequence, the anchor, and no slot has counted more than three guesses since.
 */
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import type { TokenCounters } from '#hsm/token';
import { type Code, fail, type Id } from '#protocol/base';
import { epochOf } from '#protocol/member';
import { GUESSES_LEFT } from '#protocol/votes';
import type { TakeoverPort } from '../tasks/takeover.ts';
import {
  type AllowancePort,
  isVote,
  LOSS,
  type Loss,
  limitForgetting,
  refuseGuess,
} from './forgotten-votes.ts';
import { RESTORE_SLOTS } from './token-limits.ts';

/** What the agent keeps under the TPM's counter (appliance/anchor.ts). Sequences are decimal. */
export interface AnchorPort extends AllowancePort {
  /** @returns the anchor, and where the last process stopped, which counts for one start only */
  start(): Promise<{ readonly anchor: string; readonly stopped?: string | undefined }>;
  raise(sequence: string): Promise<unknown>;
  stop(sequence: string): Promise<unknown>;
}

export interface AnchoredCounters extends TokenCounters {
  /** Lets the quarantine end without a resynchronisation, if the files are no older than the anchor. */
  allowUnverified(): Promise<boolean>;
  /** Spares the next start the quarantine. No commit follows. */
  stop(): Promise<void>;
}

/** A TPM wears out, and anybody with an account can cause writes. So 72 are free, and then one in 20 minutes. */
const [WRITE_MS, WRITES_MAX] = [20 * 60_000, 72];
const SLOTS_MAX = 100_000;

export async function anchorCounters(
  counters: TokenCounters,
  port: AnchorPort,
  syncToken: () => void,
  monotonicMs: () => number,
): Promise<AnchoredCounters> {
  const started = await port.start();
  let anchor = BigInt(started.anchor);
  // Otherwise two copies could both be above the anchor.
  if (epochOf(counters.sequence) <= epochOf(anchor)) await counters.restart(anchor);
  const isAtAnchor = counters.vouchedSequence >= anchor;
  // The token's own mark means that it lost counts in another way, so this quarantine is only kept in memory.
  const isRecent = anchor > 0n && isAtAnchor && !counters.quarantined;
  // A start that failed before it came here has given no vote.
  const isAtStop = [counters.foundSequence, counters.vouchedSequence].some(
    (one) => `${one}` === started.stopped,
  );
  // Attack on the sequence alone: start an old copy until it happens to have the one at which the host will stop.
  let isUnverified = anchor > 0n && !(isAtAnchor && isAtStop);
  let phase: 'starting' | 'voting' | 'stopped' = 'starting';
  /** By slot: the sequences of its last counts. */
  const counted = new Map<Id, readonly bigint[]>();
  let paidUntilMs = Number.NEGATIVE_INFINITY;
  let raising: Promise<void> | undefined;

  const raise = async (): Promise<void> => {
    const { sequence } = counters;
    syncToken();
    await port.raise(`${sequence}`);
    anchor = sequence;
    for (const [slot, all] of counted) if (all.every((one) => one <= anchor)) counted.delete(slot);
  };
  const raiseSparingly = (): Promise<void> => {
    const leftMs = paidUntilMs - (WRITES_MAX - 1) * WRITE_MS - monotonicMs();
    if (leftMs > 0)
      fail('rate-limited', 'the TPM must record the last guesses first', {
        secondsLeft: Math.ceil(leftMs / 1000),
      });
    paidUntilMs = Math.max(paidUntilMs, monotonicMs()) + WRITE_MS;
    return raise().finally(() => {
      raising = undefined;
    });
  };
  const isDue = (slot: Id): boolean =>
    counted.size >= SLOTS_MAX || (counted.get(slot)?.at(-GUESSES_LEFT) ?? 0n) > anchor;

  const own: Partial<AnchoredCounters> = {
    get quarantined() {
      return isUnverified || counters.quarantined;
    },
    async commit(slot, next) {
      const before = await counters.read(slot);
      const votes = isVote(before, next);
      // Votes on new generations would be in no anchor.
      if (phase === 'stopped' || (phase === 'starting' && votes)) refuseGuess();
      const counts =
        votes || (phase === 'voting' && next.tried > (next.active === before.active ? before.tried : 0));
      // The clock of a restore counts seconds, and losing some only makes owner keys wait longer.
      if (!counts || slot === RESTORE_SLOTS.clock) return counters.commit(slot, next);
      // Before the commit, because a vote that is asked for again commits nothing.
      while (isDue(slot)) {
        raising ??= raiseSparingly();
        await raising;
      }
      return counters.commit(slot, next).finally(() => {
        counted.set(slot, [...(counted.get(slot) ?? []), counters.sequence].slice(-GUESSES_LEFT));
      });
    },
    async restart(above) {
      // Attack: keep that copy. It is vouched for, and above the anchors of the next starts.
      if (phase !== 'starting')
        fail('not-allowed', 'the others know a later start of this token: restart the node');
      return counters.restart(above);
    },
    async vouch() {
      // First, so that a copy which was vouched for is below the anchor as soon as another copy is.
      await raise();
      await counters.vouch();
      [phase, isUnverified] = ['voting', false];
    },
    allowUnverified: async () => isRecent && port.allowUnverified().then(() => true),
    async stop() {
      phase = 'stopped';
      syncToken();
      if (!isUnverified) await port.stop(`${counters.sequence}`);
    },
  };
  const loss = (): Loss => {
    if (counters.quarantined) return LOSS.all;
    if (!isUnverified) return LOSS.none;
    return isAtAnchor ? LOSS.sinceAnchor : LOSS.all;
  };
  return limitForgetting<AnchoredCounters>(Object.setPrototypeOf(own, counters), port, loss, anchor > 0n);
}

/**
 * A token of class `device` cannot be rolled back. But the operator can delete its counter tree, and so quarantine it.
 * Its anchor only says that it has voted.
 */
export async function limitDevice(counters: TokenCounters, port: AnchorPort): Promise<TokenCounters> {
  let hasVoted = BigInt((await port.start()).anchor) > 0n;
  const commit: TokenCounters['commit'] = async (slot, next) => {
    if (!hasVoted && isVote(await counters.read(slot), next)) {
      await port.raise(`${counters.sequence}`);
      hasVoted = true;
    }
    return counters.commit(slot, next);
  };
  const loss = (): Loss => (counters.quarantined ? LOSS.all : LOSS.none);
  return limitForgetting(Object.setPrototypeOf({ commit }, counters), port, loss, hasVoted);
}

/** Its calls throw what the agent refuses, and errors of its socket. */
export function agentAt(socketPath: string): AnchorPort & TakeoverPort {
  const ask = (name: keyof AnchorPort | keyof TakeoverPort) => async (sequence?: string) => {
    const answer = await new Promise<unknown>((resolve, reject) =>
      request({ socketPath, method: 'POST', path: `/${name}?${sequence}`, agent: false }, (it) =>
        resolve(json(it)),
      )
        .on('error', reject)
        .end(),
    );
    const { error, ...value } = answer as {
      anchor: string;
      lacking?: number;
      error?: { code: Code; message: string };
    };
    return error === undefined ? value : fail(error.code, error.message);
  };
  return {
    start: ask('start'),
    raise: ask('raise'),
    stop: ask('stop'),
    allowUnverified: ask('allowUnverified'),
    allowUnclean: ask('allowUnclean'),
    allowReset: ask('allowReset'),
    lastTakeover: ask('lastTakeover'),
    tookOver: ask('tookOver'),
  };
}
