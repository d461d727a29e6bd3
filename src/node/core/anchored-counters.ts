/**
 * Binds counters that are files to the TPM of an appliance (docs/spec/resync.md, "Counters on an appliance"). After
 * a power cut nobody can tell whether the files are current, so the member is in quarantine. But the TPM knows a
 * recent sequence, the anchor, and no slot has counted more than three guesses since.
 */
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import type { TokenCounters } from '#hsm/token';
import { type Code, fail, type Id } from '#protocol/base';
import { GUESSES_LEFT, UNPROVEN } from '#protocol/formats';
import { epochOf } from '#protocol/member';

/** What the agent keeps under the TPM's counter (appliance/anchor.ts). Sequences are decimal. */
export interface AnchorPort {
  /** @returns the anchor, and where the last process stopped, which counts for one start only */
  start(): Promise<{ readonly anchor: string; readonly stopped?: string | undefined }>;
  raise(sequence: string): Promise<unknown>;
  stop(sequence: string): Promise<unknown>;
  /** Records an unverified start. @throws `rate-limited` if this month has had its share */
  allowUnverified(): Promise<unknown>;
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
  // The token's own mark means that it lost counts in another way, so this quarantine is only kept in memory.
  const isRecent = anchor > 0n && counters.vouchedSequence >= anchor && !counters.quarantined;
  let isUnverified = anchor > 0n && `${counters.foundSequence}` !== started.stopped;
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
      const isVote = next.guess !== before.guess && next.guess > UNPROVEN;
      // Votes on new generations would be in no anchor.
      if (phase === 'stopped' || (phase === 'starting' && isVote))
        fail('quarantined', 'this node counts no guess until its counters are known to be current');
      const counts =
        isVote || (phase === 'voting' && next.tried > (next.active === before.active ? before.tried : 0));
      if (!counts) return counters.commit(slot, next);
      // Before the commit, because a vote that is asked for again commits nothing.
      while (isDue(slot)) {
        raising ??= raiseSparingly();
        await raising;
      }
      return counters.commit(slot, next).finally(() => {
        counted.set(slot, [...(counted.get(slot) ?? []), counters.sequence].slice(-GUESSES_LEFT));
      });
    },
    async vouch() {
      // First, so that a copy which was vouched for is below the anchor as soon as another copy is.
      await raise();
      await counters.vouch();
      [phase, isUnverified] = ['voting', false];
    },
    async readmit(entry, lifts) {
      // Attack: the operator publishes a readmission for each rollback, which gives three guesses.
      if (lifts && own.quarantined && entry > counters.readmitted) await port.allowUnverified();
      await counters.readmit(entry, lifts);
    },
    allowUnverified: async () => isRecent && port.allowUnverified().then(() => true),
    async stop() {
      phase = 'stopped';
      syncToken();
      if (!isUnverified) await port.stop(`${counters.sequence}`);
    },
  };
  return Object.setPrototypeOf(own, counters);
}

/** Its calls throw what the agent refuses, and errors of its socket. */
export function agentAt(socketPath: string): AnchorPort {
  const ask = (name: keyof AnchorPort) => async (sequence?: string) => {
    const answer = await new Promise<unknown>((resolve, reject) =>
      request({ socketPath, method: 'POST', path: `/${name}?${sequence}`, agent: false }, (it) =>
        resolve(json(it)),
      )
        .on('error', reject)
        .end(),
    );
    const { error, ...value } = answer as { anchor: string; error?: { code: Code; message: string } };
    return error === undefined ? value : fail(error.code, error.message);
  };
  return {
    start: ask('start'),
    raise: ask('raise'),
    stop: ask('stop'),
    allowUnverified: ask('allowUnverified'),
  };
}
