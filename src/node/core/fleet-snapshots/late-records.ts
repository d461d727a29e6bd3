/**
 * Decides whether to accept a registration that arrives after the tokens that voted for it were replaced
 * (docs/spec/restore.md, "Late records").
 */

import type { Id } from '#protocol/base';
import type { Restored } from '#protocol/fleet';
import {
  accountSlots,
  isLocked,
  isOnHold,
  type Proof,
  type ProvenRegistration,
  type Refusal,
  refuse,
  shareHolders,
  voidsGuesses,
} from '#protocol/member';
import { type SlotAddress, slotId } from '#protocol/registration';
import {
  countedVersion,
  mergeCopies,
  type Precedence,
  precedenceOf,
  registrationOf,
  sideOfRestore,
  storedVersion,
  verifyProvenRegistration,
  versionOf,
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
      // A new successor skips the check while it merges counter lists: a resynchronisation ends only when the
      // token has all that the others have, in any order.
      if (isNewSuccessor) return !isMergingLists;
      if (restore.latest === undefined || this.#dependencies.token.counters.quarantined) return false;
    }
    if (restore.latest !== undefined && sideOfRestore(restore.latest, activeRegistration) !== 'after')
      return true;
    return votersOf(activeRegistration).some(
      ({ node, incarnation }) => incarnation < incarnationAt(this.#dependencies, restore.latest, node),
    );
  }

  /** Checks a late registration. @returns a refusal, or undefined if the usual rules apply */
  async check(arrival: Arrival, from: Sender): Promise<Refusal | undefined> {
    const { fleet, token } = this.#dependencies;
    const { restore, isNewSuccessor } = this.#driver;
    const { activeRegistration } = arrival;
    const { slot, generation, core } = registrationOf(activeRegistration, fleet);
    const { active } = await token.counters.read(slot);
    if (generation <= active) return undefined;
    if (restore.latest !== undefined && !isNewSuccessor) {
      verifyProvenRegistration(this.#dependencies, activeRegistration);
      const precedence = await this.#precedenceOf(activeRegistration, active, restore.latest, from);
      if (precedence === 'overruled')
        return refuse('stale-generation', 'the account has changed since the restore');
      if (this.#driver.isHealing && (await this.#lacksRecordOf(core.place))) {
        this.#driver.deferred.add(slot, generation);
        return refuse('unknown-generation', 'the store cannot tell whether the account has changed');
      }
      if (precedence === 'too-late')
        return refuse('stale-generation', 'the owner may rely on the restored key by now');
    }
    if (core.tombstone || isLocked(this.#dependencies, arrival)) return undefined;
    // Accept a peer's record for an empty slot: it replaces nothing, and it says who owns the account.
    if (from === 'peer' && active === 0 && !isNewSuccessor && !restore.isPending) return undefined;
    if (await this.#canBeOpened(arrival, from)) return undefined;
    if (isNewSuccessor) this.#driver.deferred.add(slot, generation);
    return refuse(
      'share-refused',
      'this registration is from replaced tokens, and lacks copies for the active tokens',
    );
  }

  /**
   * For a token that missed a restore: notes in `Absence` a peer's registration or success that the token's
   * own record, from before the restore, blocks.
   */
  async noteChange(proof: Proof): Promise<void> {
    const { activeRegistration, confirmation } = proof;
    if (activeRegistration === undefined) return;
    const { fleet } = this.#dependencies;
    const registration = registrationOf(activeRegistration, fleet);
    const record = await this.#driver.load(registration.slot);
    if (record?.activeRegistration === undefined) return;
    const own = registrationOf(record.activeRegistration, fleet);
    const contest = {
      candidate: versionOf(record.activeRegistration, own),
      inForce: versionOf(activeRegistration, registration),
    };
    const isKeptOut =
      own.digest === registration.digest
        ? confirmation !== undefined && voidsGuesses(this.#dependencies, confirmation, record)
        : own.generation >= registration.generation && precedenceOf(contest) === 'overruled';
    const isClosed =
      own.generation > registration.generation &&
      (contest.inForce.isClosed || isLocked(this.#dependencies, proof));
    if (!isKeptOut && !isClosed) return;
    const { slot, generation } = verifyProvenRegistration(this.#dependencies, activeRegistration);
    if (isKeptOut) this.#driver.absence.overwritten.add(slot);
    else this.#driver.absence.closed.add(`${slot} at ${generation}`);
  }

  /**
   * Decides whether a late registration takes precedence over the account's records.
   * @param active the slot's active generation in the token
   */
  async #precedenceOf(
    late: ProvenRegistration,
    active: number,
    restore: Restored,
    from: Sender,
  ): Promise<Precedence> {
    const { fleet } = this.#dependencies;
    const registration = registrationOf(late, fleet);
    const { place } = registration.core;
    const slots = accountSlots(place).map(slotId);
    const records = await Promise.all(slots.map((slot) => this.#driver.load(slot)));
    const account = records.map((record) => storedVersion(fleet, record));
    const candidate = versionOf(late, registration);
    // Apply the time limit only to clients. If one member accepted the record in time, all others must accept
    // it from that member.
    const isHoldOver =
      from === 'client' &&
      candidate.isClosed &&
      !(await this.#driver.run(slots, (member) => isOnHold(member, place), place.tenant));
    return precedenceOf({
      candidate,
      inForce: account[slots.indexOf(registration.slot)] ?? countedVersion(active),
      restore,
      account: account.filter((version) => version !== undefined),
      isHoldOver,
    });
  }

  /**
   * Whether the store is behind the token in any slot of this account. While a store heals, a peer's late
   * record may arrive before the change that overrules it.
   */
  async #lacksRecordOf(place: SlotAddress): Promise<boolean> {
    const { fleet, token } = this.#dependencies;
    const isLacking = async (slot: Id): Promise<boolean> => {
      const { active } = await token.counters.read(slot);
      const activeRegistration = (await this.#driver.load(slot))?.activeRegistration;
      return active > (activeRegistration ? registrationOf(activeRegistration, fleet).generation : 0);
    };
    return (await Promise.all(accountSlots(place).map(slotId).map(isLacking))).includes(true);
  }

  /**
   * Whether enough of the current tokens can decrypt their shares of this registration. (Attack: with a login
   * alone, send the record without its copies. Then neither passcode would work.)
   */
  async #canBeOpened({ activeRegistration, copies: received }: Arrival, from: Sender): Promise<boolean> {
    const { fleet, self } = this.#dependencies;
    const registration = verifyProvenRegistration(this.#dependencies, activeRegistration);
    // Count only the copies that an activation verifies and keeps. A thief could add altered copies, which an
    // activation drops unread.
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
