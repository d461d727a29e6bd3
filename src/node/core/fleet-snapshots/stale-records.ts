/**
 * Drops the records of a token that missed a restore, if the restored fleet has overruled them
 * (docs/spec/restore.md, "A node returns"). It runs only during a resynchronisation, which then gives those
 * slots the other members' counters.
 */
import { fail, type Id } from '#protocol/base';
import { accountSlots, perform } from '#protocol/member';
import { ALL_METHODS, KEY_HISTORY, slotId } from '#protocol/registration';
import type { MergedSlot } from '#protocol/resync';
import {
  countedVersion,
  NEW_COUNTERS,
  precedenceOf,
  type RecordVersion,
  storedVersion,
  weakQuorum,
} from '#protocol/votes';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import type { ServerPort } from '../ports.ts';

type Dependencies = MemberDependencies & { readonly server: Pick<ServerPort, 'pull'> };

const PAGE = 64;
const TRIES_PER_SLOT = 3;

export class StaleRecords {
  readonly #dependencies: Dependencies;
  readonly #driver: Driver;
  readonly #listed = new Set<Id>();
  /**
   * Slots in which this token is ahead of the peers' counter lists, each with its entry in those lists, if
   * any.
   */
  readonly #ahead = new Map<Id, MergedSlot | undefined>();

  constructor(dependencies: Dependencies, driver: Driver) {
    this.#dependencies = dependencies;
    this.#driver = driver;
  }

  /**
   * Drops the slot's record if it blocks a peer's change from after the restore. Call it for each slot of the
   * counter lists, before raising the slot's counters.
   */
  async dropIfOverwritten(merged: MergedSlot): Promise<void> {
    const { slot, active } = merged.target;
    this.#listed.add(slot);
    // Fetch the peers' records. Counter lists have no digests, and this token and the restored fleet may have
    // used the same generation for different registrations.
    await this.#pull(slot);
    if (this.#driver.absence.overwritten.has(slot)) await this.#drop(slot);
    const { counters } = await this.#driver.run([slot], () => perform('load', { slot }));
    if (counters.active > active) this.#ahead.set(slot, merged);
  }

  /**
   * Drops stale records in accounts that have changed since the restore. Call it after the last slot of the
   * counter lists. In an unchanged account, a late record stays, and spreads to the peers.
   * @returns the slots whose counters must be raised again
   */
  async dropInChangedAccounts(stop: AbortSignal): Promise<readonly MergedSlot[]> {
    await this.#addUnlisted(stop);
    const dropped: MergedSlot[] = [];
    for (const slot of this.#ahead.keys()) {
      stop.throwIfAborted();
      for (const stale of await this.#staleWith(slot)) {
        await this.#drop(stale);
        const merged = this.#ahead.get(stale);
        if (merged !== undefined) dropped.push(merged);
      }
    }
    return dropped;
  }

  /** @returns the slots that must be dropped because of this slot's record */
  async #staleWith(slot: Id): Promise<readonly Id[]> {
    const record = await this.#driver.load(slot);
    const candidate = storedVersion(this.#dependencies.fleet, record);
    if (record === undefined || candidate === undefined) return [];
    const slots = accountSlots(record.place).map(slotId);
    const { restore, absence } = this.#driver;
    const active = this.#ahead.get(slot)?.target.active ?? 0;
    const precedence = precedenceOf({
      candidate,
      inForce: countedVersion(active, absence.closed.has(`${slot} at ${active}`)),
      // Pass the restore only if it is the missed one. With an older fleet entry, this node knows only of
      // restores that came before its own records.
      restore: restore.latest?.entry === absence.missedEntry ? restore.latest : undefined,
      account: await this.#recordsIn(slots),
      agreed: await this.#recordsIn(slots.filter((other) => !this.#ahead.has(other))),
      // This token cannot know for how long the owner has had a restored key back.
      isHoldOver: true,
    });
    if (precedence === 'overruled') return [slot];
    if (precedence !== 'too-late') return [];
    // Drop the passcode's slot last, so that a run after a crash finds the deletion again.
    const inOrder = [...ALL_METHODS, KEY_HISTORY]
      .map((method) => slotId({ ...record.place, method }))
      .reverse();
    return inOrder.filter((other) => this.#ahead.has(other));
  }

  async #recordsIn(slots: readonly Id[]): Promise<readonly RecordVersion[]> {
    const records = await Promise.all(slots.map((slot) => this.#driver.load(slot)));
    return records.flatMap((record) => storedVersion(this.#dependencies.fleet, record) ?? []);
  }

  async #addUnlisted(stop: AbortSignal): Promise<void> {
    let after: Id | undefined;
    do {
      stop.throwIfAborted();
      const { records, next } = await this.#dependencies.store.recordsAfter(after, PAGE);
      for (const { slot } of records) if (!this.#listed.has(slot)) this.#ahead.set(slot, undefined);
      after = next;
    } while (after !== undefined);
  }

  async #drop(slot: Id): Promise<void> {
    const { token, store, logEvent } = this.#dependencies;
    await this.#driver.locks.hold([slot], async () => {
      const record = await store.load(slot);
      // Reset the token's counters first. After a crash they are restored from the row, and the next run
      // drops both.
      await token.counters.commit(slot, NEW_COUNTERS);
      if (record !== undefined) await store.save(slot, { place: record.place });
      this.#driver.absence.overwritten.delete(slot);
    });
    logEvent('record-dropped', { slot });
    await this.#pull(slot);
  }

  async #pull(slot: Id): Promise<void> {
    const { fleet, server } = this.#dependencies;
    for (let tries = 0; tries < TRIES_PER_SLOT; tries += 1)
      if ((await server.pull(slot)) >= weakQuorum(fleet)) return;
    fail('no-quorum', 'too few nodes show their records: the resynchronisation begins again');
  }
}
