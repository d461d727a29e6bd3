/** Judges registrations that arrive after their tokens were replaced (docs/spec/restore.md, "Late records"). */

import type { Id } from '#protocol/base';
import type { Restored } from '#protocol/fleet';
import {
  accountSlots,
  deletesAccount,
  isLocked,
  isOnHold,
  type Proof,
  type ProvenRegistration,
  type Refusal,
  refuse,
  shareHolders,
} from '#protocol/member';
import { type SlotAddress, slotId } from '#protocol/registration';
import {
  isByLaterTokens,
  mergeCopies,
  registrationOf,
  sideOfRestore,
  verifyProvenRegistration,
  votersOf,
} from '#protocol/votes';
import { incarnationAt, presentTokens } from '../fleet/tokens-in-force.ts';
import type { MemberDependencies } from '../member/dependencies.ts';
import type { Driver } from '../member/driver.ts';
import { openShare } from '../member/own-shares.ts';

type Arrival = Pick<Proof, 'copies' | 'lock'> & { readonly activeRegistration: ProvenRegistration };
type Sender = 'client' | 'peer';

export class LateRecords {
  readonly #dependencies: MemberDependencies;
  readonly #driver: Driver;

  constructor(dependencies: MemberDependencies, driver: Driver) {
    this.#dependencies = dependencies;
    this.#driver = driver;
  }

  /** Tells whether a record needs `check`. The driver must have loaded its state. */
  isLate(activeRegistration: ProvenRegistration, from: Sender): boolean {
    const { restore, isNewSuccessor, isMergingLists } = this.#driver;
    if (from === 'peer') {
      // A resynchronisation ends only when the token has all that the others have, in any order.
      if (isNewSuccessor) return !isMergingLists;
      if (restore.latest === undefined || this.#dependencies.token.counters.quarantined) return false;
    }
    if (restore.latest !== undefined && sideOfRestore(restore.latest, activeRegistration) !== 'after')
      return true;
    return votersOf(activeRegistration).some(
      ({ node, incarnation }) => incarnation < incarnationAt(this.#dependencies, restore.latest, node),
    );
  }

  /** @returns undefined if the usual rules apply */
  async check(arrival: Arrival, from: Sender): Promise<Refusal | undefined> {
    const { fleet, token } = this.#dependencies;
    const { restore, isNewSuccessor } = this.#driver;
    const { activeRegistration } = arrival;
    const { slot, generation, core } = registrationOf(activeRegistration, fleet);
    const { active } = await token.counters.read(slot);
    if (generation <= active) return undefined;
    if (restore.latest !== undefined && !isNewSuccessor) {
      verifyProvenRegistration(this.#dependencies, activeRegistration);
      if (await this.#hasChanged(restore.latest, activeRegistration))
        return refuse('stale-generation', 'the account has changed since the restore');
      if (this.#driver.isHealing && (await this.#lacksRecordOf(core.place))) {
        this.#driver.deferred.add(slot, generation);
        return refuse('unknown-generation', 'the store cannot tell whether the account has changed');
      }
      // What one member has taken in time, all must take from it.
      if (from === 'client' && active > 0 && (await this.#deletesTooLate(restore.latest, activeRegistration)))
        return refuse('stale-generation', 'the owner may rely on the restored key by now');
    }
    if (core.tombstone || isLocked(this.#dependencies, arrival)) return undefined;
    // It displaces nothing, and says who owns the account.
    if (from === 'peer' && active === 0 && !isNewSuccessor && !restore.isPending) return undefined;
    if (await this.#canBeOpened(arrival, from)) return undefined;
    if (isNewSuccessor) this.#driver.deferred.add(slot, generation);
    return refuse(
      'share-refused',
      'this registration is from replaced tokens, and lacks copies for those in force',
    );
  }

  /** For a returning token: notes a peer's registration that its own, from before the restore, keeps out. */
  async noteChange(activeRegistration: ProvenRegistration): Promise<void> {
    const { slot, generation, digest } = verifyProvenRegistration(this.#dependencies, activeRegistration);
    const stored = (await this.#driver.load(slot))?.activeRegistration;
    if (stored === undefined || !isByLaterTokens(activeRegistration, stored)) return;
    const own = registrationOf(stored, this.#dependencies.fleet);
    if (own.generation >= generation && own.digest !== digest) this.#driver.absence.overwritten.add(slot);
  }

  /** Recovering a key changes nothing in its account, so only the time tells that it may be in use again. */
  async #deletesTooLate(restored: Restored, late: ProvenRegistration): Promise<boolean> {
    const { fleet } = this.#dependencies;
    const registration = registrationOf(late, fleet);
    if (!deletesAccount(registration) || sideOfRestore(restored, late) !== 'before') return false;
    const stored = (await this.#driver.load(registration.slot))?.activeRegistration;
    if (stored !== undefined && registrationOf(stored, fleet).core.tombstone) return false;
    const { place } = registration.core;
    const slots = accountSlots(place).map(slotId);
    return !(await this.#driver.run(slots, (member) => isOnHold(member, place), place.tenant));
  }

  /** While a store heals, a peer's late record may come before the change that shuts it out. */
  async #lacksRecordOf(place: SlotAddress): Promise<boolean> {
    const { fleet, token } = this.#dependencies;
    const isLacking = async (slot: Id): Promise<boolean> => {
      const { active } = await token.counters.read(slot);
      const activeRegistration = (await this.#driver.load(slot))?.activeRegistration;
      return active > (activeRegistration ? registrationOf(activeRegistration, fleet).generation : 0);
    };
    return (await Promise.all(accountSlots(place).map(slotId).map(isLacking))).includes(true);
  }

  /** (Attack: the owner rotates the key here. The thief writes higher generations in the old fleet, and sends them.) */
  async #hasChanged(restored: Restored, late: ProvenRegistration): Promise<boolean> {
    const { place } = registrationOf(late, this.#dependencies.fleet).core;
    const records = await Promise.all(
      accountSlots(place).map((address) => this.#driver.load(slotId(address))),
    );
    // Only the latest restore is known. A lower generation by later tokens is a change since an earlier one.
    const current = records[0]?.activeRegistration;
    if (current !== undefined && isByLaterTokens(current, late)) return true;
    if (sideOfRestore(restored, late) !== 'before') return false;
    return records.some(
      (record) =>
        record?.activeRegistration && sideOfRestore(restored, record.activeRegistration) === 'after',
    );
  }

  /** (Attack: with a login alone, send the record without its copies. Then neither passcode would work.) */
  async #canBeOpened({ activeRegistration, copies: received }: Arrival, from: Sender): Promise<boolean> {
    const { fleet, self } = this.#dependencies;
    const registration = verifyProvenRegistration(this.#dependencies, activeRegistration);
    // Only what an activation verifies and keeps. A thief could add altered copies that it drops unread.
    const copies = mergeCopies(this.#dependencies, registration, undefined, received);
    const holders = shareHolders(
      this.#dependencies,
      presentTokens(this.#dependencies, this.#driver.restore.latest),
      activeRegistration,
      copies,
    );
    if (holders.length < fleet.threshold) return false;
    // A new successor does not know yet which other tokens are dead, so it relies on none of them.
    if (!holders.includes(self)) return !this.#driver.isNewSuccessor;
    if (from === 'peer') return true;
    return await openShare(this.#dependencies, { registration, copies });
  }
}
