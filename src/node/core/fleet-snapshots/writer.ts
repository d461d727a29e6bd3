/** Writes this member's part of a snapshot, one page for each call (docs/spec/restore.md, "Taking a snapshot"). */
import { SnapshotCipher } from '#hsm/token';
import { oneAtATime } from '#platform/system';
import { equalBytes, fail, type Id, utf8 } from '#protocol/base';
import {
  firstPartDigest,
  nextPartDigest,
  type PageItem,
  type SealedSnapshotKey,
} from '#protocol/fleet-snapshots';
import { type Proof, perform, signStatement } from '#protocol/member';
import { drillShareOf } from '#protocol/spares';
import { hash, type Signed } from '#protocol/statements';
import { mergeSpares, registrationOf } from '#protocol/votes';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import type { ServerPort } from '../ports.ts';
import { proofOf } from '../store/row.ts';
import type { SnapshotReply } from './api.ts';

const CENSUS = hash(utf8('snapshot'));
const FETCHED_PER_PAGE = 32;

type WriterDependencies = MemberDependencies & { readonly server: Pick<ServerPort, 'pull'> };

interface Item {
  readonly slot: Id;
  readonly proof: PageItem;
}

interface Job {
  /** The digest of the pages written so far. */
  readonly digest: Id;
  readonly pages: AsyncGenerator<string, Signed>;
}

export class SnapshotWriter {
  readonly #dependencies: WriterDependencies;
  readonly #driver: Driver;
  readonly #inTurn = oneAtATime();
  #job: Job | undefined;

  constructor(dependencies: WriterDependencies, driver: Driver) {
    this.#dependencies = dependencies;
    this.#driver = driver;
  }

  /**
   * Begins a snapshot, and cancels any earlier one.
   * @param statements `node/spare` statements, from any source
   */
  begin(statements: readonly Signed[] = []): Promise<SealedSnapshotKey> {
    return this.#inTurn(async () => {
      const { fleet, verify } = this.#dependencies;
      this.#requireVoting();
      const spares = [...mergeSpares(fleet, verify, statements).values()];
      if (spares.length < fleet.quorum)
        fail(
          'not-allowed',
          `a snapshot needs the spares of ${fleet.quorum} sites, and this node knows of ${spares.length}`,
        );
      const { cipher, key } = SnapshotCipher.create(spares);
      this.#job = { digest: firstPartDigest(key), pages: this.#write(cipher, key) };
      return key;
    });
  }

  next(digest: Id): Promise<SnapshotReply<'snapshotPage'>> {
    return this.#inTurn(async () => {
      const job = this.#job;
      if (job?.digest !== digest)
        return fail('superseded', 'another snapshot has begun at this node, or it has restarted');
      // A job that fails or ends is dropped, and its key with it.
      this.#job = undefined;
      const step = await job.pages.next();
      if (step.done) return { signed: step.value };
      this.#job = { ...job, digest: nextPartDigest(digest, step.value) };
      return { page: step.value };
    });
  }

  async *#write(cipher: SnapshotCipher, key: SealedSnapshotKey): AsyncGenerator<string, Signed> {
    const { fleet, clock } = this.#dependencies;
    const time = BigInt(Math.floor(clock() / 1000));
    const first = firstPartDigest(key);
    const written = { last: first, pages: 0, records: 0 };
    /** For each slot that some spare cannot open: the number of spares that can. */
    const incomplete = new Map<Id, number>();
    const losses = { lost: 0, unnamed: 0 };
    for await (const items of this.#pages(losses)) {
      for (const { slot, proof } of items) {
        const spares = this.#sparesFor(proof, key);
        if (spares < key.recipients.length) incomplete.set(slot, spares);
        else incomplete.delete(slot);
      }
      const page = cipher.encrypt(
        written.pages,
        items.map(({ proof }) => proof),
      );
      written.last = nextPartDigest(written.last, page);
      written.pages += 1;
      written.records += items.filter(({ proof }) => proof.lost === undefined).length;
      yield page;
    }
    this.#requireVoting();
    const unrestorable = [...incomplete.values()].filter((spares) => spares < fleet.threshold).length;
    const fields = { ...written, time, first, incomplete: incomplete.size, unrestorable };
    // If records are missing, sign the snapshot as partial. (Attack: the server leaves a record out, and the
    // operator discards the last snapshot that has it.)
    return await this.#driver.run([], (member) =>
      losses.lost === 0
        ? signStatement(member, 'node/snapshot', fields)
        : signStatement(member, 'node/partial-snapshot', { ...fields, ...losses }),
    );
  }

  /**
   * Yields the pages of the change feed, and then the records that were missing from it.
   * @param losses receives the numbers of lost records
   */
  async *#pages(losses: Record<'lost' | 'unnamed', number>): AsyncGenerator<readonly Item[]> {
    const { slots, unnamed } = yield* this.#driver.missing.checkedFeed(CENSUS);
    losses.lost = unnamed;
    losses.unnamed = unnamed;
    for (let at = 0; at < slots.length; at += FETCHED_PER_PAGE) {
      const items = await Promise.all(
        slots.slice(at, at + FETCHED_PER_PAGE).map((slot) => this.#fetch(slot)),
      );
      losses.lost += items.filter(({ proof }) => proof.lost).length;
      yield items;
    }
  }

  /**
   * Fetches a missing record from the peers.
   * @returns that record, or else the token's counters, marked as lost
   */
  async #fetch(slot: Id): Promise<Item> {
    await this.#dependencies.server.pull(slot);
    const { counters, record } = await this.#driver.run([slot], () => perform('load', { slot }));
    const proof = record ? proofOf(record) : {};
    if (!this.#driver.missing.isBehind(counters, proof)) return { slot, proof };
    const lost = { slot, generation: counters.active, wrongGuesses: counters.tried - counters.cleared };
    return { slot, proof: { ...proof, lost } };
  }

  /** Returns how many of the snapshot's spares have all that they need to restore this slot. */
  #sparesFor(proof: Proof, { recipients }: SealedSnapshotKey): number {
    const { fleet } = this.#dependencies;
    const { activeRegistration, lock } = proof;
    if (activeRegistration === undefined || lock || registrationOf(activeRegistration, fleet).core.tombstone)
      return recipients.length;
    return recipients.filter(({ node, to }) =>
      drillShareOf(fleet, node, proof)?.copies.some((copy) => equalBytes(copy.to, to)),
    ).length;
  }

  #requireVoting(): void {
    if (this.#driver.membership !== 'full')
      fail('no-quorum', 'this node does not vote, so it cannot know that it has all its records');
  }
}
