/**
 * After its start this member asks the others whether its token was rolled back
 * (quorum/coordinator/rejoin.ts). It does not vote until it knows. A token of class `device` keeps its
 * counters in the HSM and votes at once. It asks all the same, because HSMs can be restored too.
 *
 * In quarantine, generations count as new from this start on, and not from the beginning of the quarantine.
 * The store could not prove that what it remembers belongs to this quarantine and not to an earlier one.
 */

import type { Id } from '#protocol/base';
import { type Membership, mergeEvidence } from '#protocol/member';
import { INCARNATION_SHIFT } from '#protocol/statements';
import type { Readmission } from '../counters/readmission.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import type { ServerPort } from '../ports.ts';
import { type HelloOptions, helloSender } from './hello.ts';
import type { Resync } from './resync.ts';
import type { Turn } from './tasks.ts';

export interface RejoinTaskOptions extends HelloOptions {
  readonly intervalMs: number;
  /** Returns the resynchronisation, if one is allowed. Without one, only a readmission ends a quarantine. */
  readonly resync?: () => Resync | undefined;
  /**
   * Asks the host to allow an unverified start. Called if no resynchronisation can finish, because a quorum
   * does not vote (anchored-counters.ts).
   */
  readonly allowUnverified?: (() => Promise<boolean>) | undefined;
}

/**
 * How many turns to wait for members that are still starting, before asking for an unverified start. A host
 * allows only a few of those.
 */
const PATIENCE = 20;

export function firstMembership(tokenClass: 'device' | 'host', quarantined: boolean): Membership {
  return tokenClass === 'device' && !quarantined ? 'full' : 'none';
}

/** Creates the task. @returns one iteration of it, for `startLoop` */
export function rejoinTask(
  dependencies: MemberDependencies,
  driver: Driver,
  server: Pick<ServerPort, 'greet'>,
  options: RejoinTaskOptions,
): Turn {
  const { fleet, token, clock, logEvent } = dependencies;
  const { absence } = driver;
  const sayHello = helloSender(dependencies, driver, server, options);
  const { foundSequence, vouchedSequence } = token.counters;
  const votesAtOnce = driver.membership === 'full';
  // The sequence that the hello reports as found in the token. If the token votes from the start, others see
  // its commits before anybody vouches for it.
  let found = votesAtOnce ? foundSequence : vouchedSequence;
  let { sequence: started } = token.counters;
  let synced: bigint | undefined;
  /** Ranges of sequences from earlier starts of this process. A lost start is followed by another one. */
  const earlierStarts: { readonly from: bigint; readonly to: bigint }[] = [];
  const isOwn = (sequence: bigint) =>
    (started <= sequence && sequence <= token.counters.sequence) ||
    earlierStarts.some(({ from, to }) => from <= sequence && sequence <= to);
  const restart = async (above: bigint) => {
    earlierStarts.push({ from: started, to: token.counters.sequence });
    started = await token.counters.restart(above);
  };
  /**
   * Records that the others vouch for the token, and syncs that before the first vote. Otherwise a power cut could
   * undo the record. A vote that was repeated meanwhile would then look forgotten, and put the member in
   * quarantine.
   */
  const vouch = async () => {
    await token.counters.vouch();
    options.syncToken();
  };
  const newSince = new Map<Id, bigint>();
  /**
   * The number of answers that was last logged, so that a member that waits for hours reports it only once.
   */
  let answered: number | undefined;
  const others = fleet.nodes.length - 1;
  /**
   * Whether a readmission is new to this member. It counts once for each entry. A rollback that is found
   * later counts as usual.
   */
  const isNew = (readmission: Readmission | undefined) =>
    readmission?.self === true && readmission.entry > token.counters.readmitted;
  const helloFields = () => {
    if (synced !== started) options.syncToken();
    synced = started;
    return { found, started, readmitted: token.counters.readmitted, measurement: options.measurement };
  };
  let isResynced = false;
  let hasBegunReturn = false;
  let stuckTurns = 0;
  const startsUnverified = async ({ obstacles }: Resync): Promise<boolean> => {
    const notVoting = [...obstacles.values()].filter((why) => why === 'not-voting').length;
    stuckTurns = driver.merged && notVoting + 1 >= fleet.quorum ? stuckTurns + 1 : 0;
    if (stuckTurns < PATIENCE) return false;
    stuckTurns = 0;
    if (!(await options.allowUnverified?.())) return false;
    logEvent('unverified-start', { notVoting });
    return true;
  };
  const inQuarantine: Turn = async (stop) => {
    const resync = options.resync?.();
    if (resync === undefined) return options.intervalMs;
    isResynced ||= await resync.turn(helloFields(), stop);
    // A token that missed a restore gets no unverified start. It may have reset slots, so it can lack more than the
    // three guesses that the anchor allows for.
    isResynced ||= !absence.isReturning && (await startsUnverified(resync));
    if (!isResynced) return options.intervalMs;
    // Vouch before the quarantine ends. In the other order, after a crash in between, the next start would find the
    // forgotten votes again, and put the token back in quarantine.
    await token.counters.vouch();
    await token.counters.endQuarantine();
    if (hasBegunReturn) await token.counters.readmit(resync.readmitted, false);
    options.syncToken();
    driver.membership = 'full';
    logEvent('resynced', { reported: others - resync.obstacles.size });
    return undefined;
  };
  const beginReturn = async (): Promise<void> => {
    absence.beginReturn();
    driver.membership = 'none';
    await token.counters.quarantine();
    await driver.locks.drain();
    // Begin a new epoch. The peers that send their counter lists fence only earlier epochs, and must also
    // refuse the votes that this token has given since its start.
    await restart(token.counters.sequence);
    hasBegunReturn = true;
    logEvent('restore-missed', { entry: absence.missedEntry });
  };
  return async (stop) => {
    if (absence.isReturning && !hasBegunReturn && !isResynced) await beginReturn();
    const resync = options.resync?.();
    // A resynchronisation also needs enough answers to one and the same hello.
    const hasHeardAll = newSince.size === others && (driver.merged || resync === undefined);
    if (isResynced || (token.counters.quarantined && hasHeardAll && !isNew(options.readmission())))
      return inQuarantine(stop);
    const fields = helloFields();
    const verdict = await sayHello(fields, isOwn);
    const latest = 'above' in verdict ? (verdict.above ?? 0n) : 0n;
    if (latest >> INCARNATION_SHIFT > started >> INCARNATION_SHIFT) {
      driver.membership = 'none';
      driver.isReplaced = true;
      logEvent('replaced', { by: Number(latest >> INCARNATION_SHIFT) });
      return undefined;
    }
    // Merge the others' rollback evidence before this member vouches for anybody, because its own store may
    // have lost that evidence.
    await driver.run([], (member) => mergeEvidence(member, verdict.memory));
    // Record the readmission that the others say this token has used. Otherwise a host could roll the token
    // back to before it again and again, and the same fleet entry would readmit it each time.
    await token.counters.readmit(verdict.readmitted, false);
    // Say hello again at once. The others have not stored this hello, so they do not know of this start yet.
    if (verdict.readmitted > fields.readmitted) return 0;
    driver.merged ||= verdict.newSince.size >= options.answers;
    absence.learnFromHellos(verdict.memory, verdict.newSince);
    if (absence.isReturning && !hasBegunReturn) return 0;
    // A token that missed a restore ignores the readmission while it can resynchronise, because only a
    // resynchronisation finds the records that the restored fleet has overruled.
    const readmission = absence.isReturning && resync?.isPossible ? undefined : options.readmission();
    const isFound = verdict.kind === 'rolled-back' || token.counters.quarantined;
    const mayReturn = readmission?.self && (!isFound || isNew(readmission));
    if (mayReturn && verdict.newSince.size >= others - readmission.othersAbsent) {
      const above = 'above' in verdict ? verdict.above : undefined;
      if (readmission.entry > token.counters.readmitted || above !== undefined) {
        await token.counters.readmit(readmission.entry, true);
        // Begin a new start and tell the others before voting. If they have heard of a later start than the
        // token knows, they would refuse votes from before it.
        await restart(above ?? token.counters.sequence);
        await token.counters.vouch();
        found = token.counters.sequence;
        return 0;
      }
      await vouch();
      if (driver.membership !== 'full')
        logEvent('readmitted', { entry: readmission.entry, answered: verdict.newSince.size });
      driver.membership = 'full';
      // Keep sending hellos until this member may vouch for others. A lost member may come back and need
      // that.
      return driver.merged ? undefined : options.intervalMs;
    }
    if (verdict.kind === 'rolled-back' && !token.counters.quarantined) {
      await token.counters.quarantine();
      logEvent('rolled-back', { found: `${found}`, vote: `${verdict.vote.sequence}` });
    }
    // Move above the epoch that the others know. Otherwise they would refuse this member's votes, even on new
    // generations (rule 2).
    if ('above' in verdict && verdict.above !== undefined) {
      await restart(verdict.above);
      driver.startLostMs = clock();
      logEvent('start-lost', { above: `${verdict.above}` });
      if (verdict.kind === 'start-lost') return 0;
    }
    if (token.counters.quarantined) {
      // Only the first answer of each member counts. Later ones would make fewer generations new.
      for (const [node, sequence] of verdict.newSince) if (!newSince.has(node)) newSince.set(node, sequence);
      driver.membership = { newSince: new Map(newSince) };
      return resync ? inQuarantine(stop) : options.intervalMs;
    }
    if (verdict.kind === 'rejoined') {
      await vouch();
      driver.membership = 'full';
      logEvent('rejoined', { answered: verdict.newSince.size });
      return undefined;
    }
    if (driver.membership === 'full' && !votesAtOnce) return driver.merged ? undefined : options.intervalMs;
    if (answered !== verdict.newSince.size) logEvent('rejoin-undecided', { answered: verdict.newSince.size });
    answered = verdict.newSince.size;
    return options.intervalMs;
  };
}
