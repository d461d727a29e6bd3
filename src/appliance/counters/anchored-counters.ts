/**
 * Protects file-based guess counters against rollback with an appliance's TPM (docs/spec/resync.md, "Counters on an
 * appliance"). After a power cut nobody can tell whether the files are current, so the node is in quarantine. But
 * the TPM protects a recent commit sequence, the anchor, and no slot has counted more than three guesses since.
 */
import type { TokenCounters } from '#hsm/token';
import { RESTORE_SLOTS } from '#node/host-agent';
import { fail, type Id } from '#protocol/base';
import { epochOf } from '#protocol/member';
import { type Counters, GUESSES_LEFT } from '#protocol/votes';
import {
  type AllowancePort,
  type FallibleCounters,
  isVote,
  LOSS,
  type Loss,
  LossRecordingCounters,
  refuseGuess,
} from './forgotten-votes.ts';
import { ForwardingCounters } from './forwarding-counters.ts';
import { TpmWriteLimit } from './tpm-write-limit.ts';

/** Access to the anchor, which the agent protects with a TPM counter (agent/anchor.ts). Sequences are decimal. */
export interface AnchorPort extends AllowancePort {
  /** @returns the anchor, and the sequence of the last clean stop. That stop is reported to one start only. */
  start(): Promise<{ readonly anchor: string; readonly stopped?: string | undefined }>;
  raise(sequence: string): Promise<unknown>;
  stop(sequence: string): Promise<unknown>;
}

/** The most slots to track since the anchor was last raised. It bounds memory use. */
const SLOTS_MAX = 100_000;

interface Dependencies {
  readonly port: AnchorPort;
  /** Returns when the token's files are on the disk. */
  readonly syncToken: () => void;
  readonly writeLimit: TpmWriteLimit;
}

export async function anchorCounters(
  counters: TokenCounters,
  port: AnchorPort,
  syncToken: () => void,
  monotonicMs: () => number,
): Promise<AnchoredCounters> {
  const started = await port.start();
  const anchor = BigInt(started.anchor);
  // Begin an epoch (the high bits of a sequence) above the anchor's. Otherwise an operator could keep two copies of
  // the files that are both above the anchor, and each would look current.
  if (epochOf(counters.sequence) <= epochOf(anchor)) await counters.restart(anchor);
  const dependencies = { port, syncToken, writeLimit: new TpmWriteLimit(monotonicMs) };
  return new AnchoredCounters(new FileCounters(counters, anchor, started.stopped, dependencies), port);
}

export class AnchoredCounters extends LossRecordingCounters {
  readonly #files: FileCounters;

  constructor(files: FileCounters, port: AllowancePort) {
    super(files, port);
    this.#files = files;
  }

  /** Lets the quarantine end without a resynchronisation, if the files are no older than the anchor. */
  allowUnverified(): Promise<boolean> {
    return this.#files.allowUnverified();
  }

  /** Records a clean stop, so that the next start needs no quarantine. No commit follows. */
  stop(): Promise<void> {
    return this.#files.stop();
  }
}

/** Compares the files with the anchor at the start, and raises the anchor before a slot gets too far ahead of it. */
class FileCounters extends ForwardingCounters implements FallibleCounters {
  readonly hasVoted: boolean;
  readonly #dependencies: Dependencies;
  /** Whether the files were no older than the anchor at the start. */
  readonly #wasAtAnchor: boolean;
  readonly #mayGoOnUnverified: boolean;
  /** For each slot, the commit sequences of its most recently counted guesses. */
  readonly #counted = new Map<Id, readonly bigint[]>();
  #anchor: bigint;
  /**
   * Quarantine after an unclean stop. Kept only in memory, because the token's stored flag means that it may have
   * lost all counts.
   */
  #isUnverified: boolean;
  #phase: 'starting' | 'voting' | 'stopped' = 'starting';
  #raising: Promise<void> | undefined;

  /** @param stopped the sequence at which the last process stopped, if it stopped cleanly */
  constructor(
    counters: TokenCounters,
    anchor: bigint,
    stopped: string | undefined,
    dependencies: Dependencies,
  ) {
    super(counters);
    this.#dependencies = dependencies;
    this.#anchor = anchor;
    this.hasVoted = anchor > 0n;
    this.#wasAtAnchor = counters.vouchedSequence >= anchor;
    this.#mayGoOnUnverified = this.hasVoted && this.#wasAtAnchor && !counters.quarantined;
    // `foundSequence` is ahead of `vouchedSequence` if a start opened the token, and failed before it asked the
    // agent. Such a start gave no vote, so either sequence may match the clean stop.
    const isAtStop = `${counters.foundSequence}` === stopped || `${counters.vouchedSequence}` === stopped;
    // A matching sequence alone proves nothing. An operator could start an old copy repeatedly, until it has the
    // sequence at which the host will stop, and so roll back unnoticed. `vouch` was never called for those starts,
    // so that copy fails `#wasAtAnchor`.
    this.#isUnverified = this.hasVoted && !(this.#wasAtAnchor && isAtStop);
  }

  override get quarantined(): boolean {
    return this.#isUnverified || super.quarantined;
  }

  get loss(): Loss {
    if (super.quarantined) return LOSS.all;
    if (!this.#isUnverified) return LOSS.none;
    return this.#wasAtAnchor ? LOSS.sinceAnchor : LOSS.all;
  }

  override async commit(slot: Id, next: Counters): Promise<bigint> {
    const before = await this.read(slot);
    const votes = isVote(before, next);
    // Refuse: the anchor has not been raised for this start yet, or it has stopped, so a rollback could hide its
    // votes, even those on new generations.
    if (this.#phase === 'stopped' || (this.#phase === 'starting' && votes)) refuseGuess();
    const attemptsBefore = next.active === before.active ? before.tried : 0;
    const countsGuess = votes || (this.#phase === 'voting' && next.tried > attemptsBefore);
    // The restore clock's slot counts seconds, not guesses. Losing some only makes owner keys wait longer.
    if (!countsGuess || slot === RESTORE_SLOTS.clock) return super.commit(slot, next);

    // Raise the anchor before the commit. In the other order, if raising failed, a client could repeat the guess
    // and get a vote that no anchor covers, because a repeated guess needs no commit.
    while (this.#needsRaise(slot)) await this.#raiseWithinLimit();
    try {
      return await super.commit(slot, next);
    } finally {
      const earlier = this.#counted.get(slot) ?? [];
      this.#counted.set(slot, [...earlier, this.sequence].slice(-GUESSES_LEFT));
    }
  }

  override async restart(above: bigint): Promise<bigint> {
    // After `vouch`, a new epoch could lift the files' sequence above the anchors of the next starts. An operator
    // could keep a copy, and later roll back to it: it would pass as recent, however many guesses it lacks.
    if (this.#phase !== 'starting')
      fail('not-allowed', 'the others know a later start of this token: restart the node');
    return super.restart(above);
  }

  override async vouch(): Promise<void> {
    // Raise the anchor first, so that every copy of the files that was accepted as current before is below the
    // anchor by the time this copy votes.
    await this.#raise();
    await super.vouch();
    this.#phase = 'voting';
    this.#isUnverified = false;
  }

  async allowUnverified(): Promise<boolean> {
    if (!this.#mayGoOnUnverified) return false;
    await this.#dependencies.port.allowUnverified();
    return true;
  }

  async stop(): Promise<void> {
    this.#phase = 'stopped';
    this.#dependencies.syncToken();
    if (!this.#isUnverified) await this.#dependencies.port.stop(`${this.sequence}`);
  }

  #needsRaise(slot: Id): boolean {
    const oldestCount = this.#counted.get(slot)?.at(-GUESSES_LEFT) ?? 0n;
    return this.#counted.size >= SLOTS_MAX || oldestCount > this.#anchor;
  }

  /** Concurrent commits share one write to the TPM. */
  #raiseWithinLimit(): Promise<void> {
    if (this.#raising === undefined) {
      this.#dependencies.writeLimit.take();
      this.#raising = this.#raise().finally(() => {
        this.#raising = undefined;
      });
    }
    return this.#raising;
  }

  async #raise(): Promise<void> {
    const { sequence } = this;
    this.#dependencies.syncToken();
    await this.#dependencies.port.raise(`${sequence}`);
    this.#anchor = sequence;
    for (const [slot, counts] of this.#counted)
      if (counts.every((count) => count <= sequence)) this.#counted.delete(slot);
  }
}
