/**
 * Imports the approved snapshot, one page for each call (docs/spec/restore.md, "Restoring"). Counters only rise, so
 * an import may end at any step and begin again.
 */
import { SnapshotCipher } from '#hsm/token';
import { oneAtATime } from '#platform/system';
import { type Code, fail, HoldfastError, type Id, utf8 } from '#protocol/base';
import type { Restored } from '#protocol/fleet';
import {
  type LostSlot,
  nextPartDigest,
  type PageItem,
  type SnapshotPart,
  type VerifiedPart,
  verifySnapshot,
} from '#protocol/fleet-snapshots';
import { importLostSlot, importProof, type Proof, type ProvenRegistration } from '#protocol/member';
import { hash } from '#protocol/statements';
import { registrationOf, type SnapshotVotes, weakQuorum, withVotes } from '#protocol/votes';
import { reservedSlots } from '../counters/token-limits.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import { completedProof, newParts, slotsOf } from '../member/proof-diff.ts';
import type { SnapshotRequest } from './api.ts';

const CENSUS = hash(utf8('restore'));
const INVALID_PROOF: readonly Code[] = [
  'malformed',
  'too-large',
  'not-certified',
  'not-signed',
  'wrong-fleet',
];

/** The error codes that a faulty node's snapshot key or page causes. */
const UNREADABLE: readonly Code[] = ['malformed', 'share-refused'];

interface ImporterDependencies extends MemberDependencies {
  readonly syncToken?: () => void;
}

/** A part that is being read. */
interface Cursor {
  readonly part: VerifiedPart;
  /** Undefined once the part has proved unreadable. */
  cipher: SnapshotCipher | undefined;
  index: number;
  digest: Id;
  readonly lost: LostSlot[];
}

interface Job {
  readonly snapshot: Id;
  readonly takenMs: number;
  readonly cursors: readonly Cursor[];
  votes: SnapshotVotes;
}

export class SnapshotImporter {
  readonly #dependencies: ImporterDependencies;
  readonly #driver: Driver;
  readonly #inTurn = oneAtATime();
  #job: Job | undefined;

  constructor(dependencies: ImporterDependencies, driver: Driver) {
    this.#dependencies = dependencies;
    this.#driver = driver;
  }

  begin(given: readonly SnapshotPart[]): Promise<void> {
    return this.#inTurn(async () => {
      const { fleet, self, token, verify } = this.#dependencies;
      const { digest, parts, takenMs } = verifySnapshot(fleet, given, verify);
      await this.#requireApproved(digest);
      const opened = await Promise.allSettled(
        parts.map(({ key }) =>
          SnapshotCipher.open(key, self, ({ sealed, context, copy }, element) =>
            token.evaluate(sealed, context, element, copy),
          ),
        ),
      );
      const cursors = parts.map((part, i): Cursor => {
        const cipher = opened[i]?.status === 'fulfilled' ? opened[i].value : undefined;
        return { part, cipher, index: 0, digest: part.first, lost: [] };
      });
      for (const [i, cursor] of cursors.entries())
        if (opened[i]?.status === 'rejected') this.#leaveOut(cursor, cursors, opened[i].reason);
      this.#job = { snapshot: digest, takenMs, cursors, votes: [] };
    });
  }

  add({ first, index, page }: SnapshotRequest<'restorePage'>): Promise<void> {
    return this.#inTurn(async () => {
      const job = this.#job;
      const cursor = job?.cursors.find((cursor) => cursor.part.first === first && cursor.index === index);
      if (job === undefined || cursor === undefined)
        return fail(
          'superseded',
          'another import has begun at this node, or it has restarted: run the command again',
        );
      const proofs = this.#decrypt(cursor, job.cursors, page);
      const verified = await Promise.all(proofs.map((proof) => this.#learn(proof, cursor.part.signer)));
      for (const certificate of verified)
        if (certificate) job.votes = withVotes(this.#dependencies.fleet, job.votes, certificate);
      cursor.lost.push(...proofs.flatMap(({ lost }) => lost ?? []));
      cursor.index += 1;
      cursor.digest = nextPartDigest(cursor.digest, page);
    });
  }

  end(): Promise<void> {
    return this.#inTurn(async () => {
      const job = this.#job;
      if (!job?.cursors.every(({ part, digest }) => digest === part.last))
        return fail('not-allowed', 'this node has not imported the whole snapshot');
      const restored = await this.#requireApproved(job.snapshot);
      for (const { part } of job.cursors.filter(({ cipher }) => cipher === undefined))
        this.#dependencies.logEvent('proof-refused', {
          peer: part.signer,
          why: 'its part of the snapshot is unreadable',
        });
      const lostBefore = await this.#importLostSlots(job.cursors);
      const { slots, unnamed } = await this.#driver.missing.count(CENSUS);
      const lost = unnamed + slots.filter((slot) => !lostBefore.has(slot)).length;
      if (lost > 0)
        fail('store-unavailable', 'the store lacks records that the token counts: run the command again', {
          lost,
        });
      // Sync the token before marking the import as complete. Otherwise a power cut could keep the mark, but
      // lose guess counts.
      this.#dependencies.syncToken?.();
      await this.#driver.restore.markImported(restored, job.takenMs, job.votes);
      this.#job = undefined;
      this.#dependencies.logEvent('restored', { snapshot: job.snapshot, entry: restored.entry });
    });
  }

  #decrypt(cursor: Cursor, cursors: readonly Cursor[], page: string): readonly PageItem[] {
    try {
      return cursor.cipher?.decrypt(cursor.index, page) ?? [];
    } catch (error) {
      this.#leaveOut(cursor, cursors, error);
      return [];
    }
  }

  /**
   * Skips the rest of an unreadable part. Only a spare can tell that a part is unreadable. (Attack: one node
   * signs such a part each day, and no snapshot can be restored.) The part must still end in its signed
   * digest, so a server cannot drop one by damaging a page.
   * @throws the error, unless the other parts have every acknowledged record
   */
  #leaveOut(cursor: Cursor, cursors: readonly Cursor[], error: unknown): void {
    const { fleet } = this.#dependencies;
    if (!(error instanceof HoldfastError && UNREADABLE.includes(error.code))) throw error;
    const whole = cursors.filter((other) => other !== cursor && other.cipher && other.part.lost === 0);
    if (new Set(whole.map(({ part }) => part.signer)).size < weakQuorum(fleet)) throw error;
    cursor.cipher = undefined;
  }

  /**
   * Imports the counters of slots whose records the nodes had lost. These reports have no proof, so they are
   * used only after every part has matched its signed digest.
   */
  async #importLostSlots(cursors: readonly Cursor[]): Promise<ReadonlySet<Id>> {
    const reports = cursors.flatMap(({ part: { signer }, lost }) =>
      lost.map((lostSlot) => ({ ...lostSlot, signer })),
    );
    const bySlot = Map.groupBy(reports, ({ slot }) => slot);
    for (const slot of reservedSlots(this.#dependencies.fleet)) bySlot.delete(slot);
    for (const [slot, all] of bySlot) {
      const byNode = new Map(all.map((report) => [report.signer, report]));
      await this.#driver.run([slot], (member) => importLostSlot(member, slot, [...byNode.values()]));
      this.#driver.missing.withoutRow.add(slot);
    }
    return new Set(bySlot.keys());
  }

  async #requireApproved(snapshot: Id): Promise<Restored> {
    const { restore } = this.#driver;
    await restore.load();
    const { own, isPending } = restore;
    if (own?.snapshot !== snapshot)
      return fail('not-allowed', 'the fleet entry approves no restore of this snapshot by this token');
    return isPending ? own : fail('not-allowed', 'this token has used the approval already');
  }

  /**
   * Imports one proof. Skips an invalid one, because otherwise one lying node could spoil the whole snapshot.
   * @returns the proof's registration with verified votes
   */
  async #learn(proof: Proof, peer: Id): Promise<ProvenRegistration | undefined> {
    const { fleet, logEvent } = this.#dependencies;
    const slotOf = (activeRegistration: ProvenRegistration): Id =>
      registrationOf(activeRegistration, fleet).slot;
    try {
      const stored = proof.activeRegistration && (await this.#driver.load(slotOf(proof.activeRegistration)));
      // The token must count the guesses of a lock, also if the record has that lock already.
      const unknown = proof.lock ? proof : newParts(completedProof(stored), proof);
      if (unknown) await this.#driver.run(slotsOf(unknown, slotOf), (member) => importProof(member, unknown));
      return unknown?.activeRegistration ?? stored?.activeRegistration;
    } catch (error) {
      if (!(error instanceof HoldfastError && INVALID_PROOF.includes(error.code))) throw error;
      logEvent('proof-refused', { peer, code: error.code, why: error.message });
      return undefined;
    }
  }
}
