/** Deposits and deletes one recovery method. `VaultClient` documents these operations. */

import { equalBytes, fail, type Id, Secret, unlessLost } from '#protocol/base';
import {
  type AccountEvents,
  type Client,
  type ClientMachine,
  type Deposited,
  dealAgain,
  dealRegistration,
  dealTombstone,
  deposit,
  type Input,
  type Owner,
  ownerOf,
  type PendingDeposit,
  type Permission,
  type SlotStatus,
  type SlotVersion,
} from '#protocol/client';
import {
  ALL_METHODS,
  DEFAULT_KDF,
  isRemoval,
  KDF_MIN,
  PASSCODE,
  parseRegistration,
  type RecoveryMethodId,
  type Registration,
  type SlotAddress,
} from '#protocol/registration';
import { decodeMessage } from '#protocol/statements';
import {
  dropDeposit,
  forgetUnacknowledged,
  isTombstone,
  loadKept,
  saveKept,
} from '../device-state/kept-registration.ts';
import { noteOwnWrite } from '../device-state/own-writes.ts';
import { memoryPendingStore, type PendingStore } from '../device-state/pending-store.ts';
import { endConflict } from '../fleet-restore/records.ts';
import { fleetForClosing } from '../move/tombstones.ts';
import { passcodeSalt, standInSalt } from '../passcode/encoding.ts';
import { DEFAULT_POLICY, type DepositOptions, type RemoveOptions, type SwapOptions } from './options.ts';
import type { Inputs, Session } from './session.ts';

/** The methods of the account's `VaultClient` that a deposit needs. */
interface Account {
  events(method: RecoveryMethodId): Promise<AccountEvents>;
  holds(method: RecoveryMethodId): Promise<'registration' | 'lost' | 'votes' | 'nothing'>;
  hasUnfinished(method: RecoveryMethodId): Promise<boolean>;
  remove(method: RecoveryMethodId, options: RemoveOptions): Promise<Deposited>;
  slot(method: RecoveryMethodId): Id;
  status(method: RecoveryMethodId): Promise<SlotStatus>;
}

type Run = (start: (client: Client) => ClientMachine<Deposited>, inputs: Inputs) => Promise<Deposited>;
type SendOptions = Permission & Pick<SwapOptions, 'isTransient' | 'precondition'>;
type Deal = NonNullable<Inputs['deal']>;

const NOT_ANNOUNCED = {
  code: 'not-allowed',
  evidence: {},
  message: 'the nodes list no announcement of it, so it is dropped: repeat it if you still want it',
} as const;

export class Depositor {
  readonly #account: Account;
  readonly #session: Session;
  readonly #place: SlotAddress;
  readonly #run: Run;

  constructor(account: Account, session: Session, place: SlotAddress, run: Run) {
    this.#account = account;
    this.#session = session;
    this.#place = place;
    this.#run = run;
  }

  async deposit(secret: Secret<Uint8Array>, input: Input, options: DepositOptions): Promise<Deposited> {
    const { policy = DEFAULT_POLICY, kdf = DEFAULT_KDF, note, credential, pinDigits } = options;
    const { fleet, tools } = this.#session;
    const deal: Deal = async (generation, spares) => {
      const salted = this.#place.method.kind === 'passcode' && {
        salt: options.isStandIn ? standInSalt(tools.random) : passcodeSalt(input, tools.random, pinDigits),
      };
      const what = { secret, input, policy, kdf, ...(credential && { credential }), ...salted };
      const dealt = await dealRegistration(fleet, this.#place, generation, what, tools, spares);
      return { ...dealt, ...(note !== undefined && { note }) };
    };
    if (options.replaces !== undefined && !isTransient(options))
      await this.#dropSavedIf((saved) => isTombstone(saved, fleet) && saved.votes === undefined);
    const outcome = await this.#send({ deal }, options);
    return outcome.kind === 'refused' && (await this.#closeOpenVotes(authorityOf(options, secret)))
      ? this.#send({ deal }, options)
      : outcome;
  }

  depositAgain(
    old: Registration,
    backupKey: Secret<Uint8Array>,
    note: string | undefined,
    options: SwapOptions,
  ): Promise<Deposited> {
    const { fleet, tools } = this.#session;
    const deal: Deal = (generation, spares) => ({
      ...dealAgain(fleet, this.#place, generation, old, backupKey, tools, spares),
      ...(note !== undefined && { note }),
    });
    return this.#send({ deal }, options);
  }

  depositPlaceholder({ core }: Registration, options: RemoveOptions): Promise<Deposited> {
    const { fleet, tools } = this.#session;
    const { ownerKey, policy, credential } = core;
    const kdf = this.#place.method.kind === 'passcode' ? KDF_MIN : ({ kind: 'none' } as const);
    const secret = new Secret(tools.random(32));
    const input = new Secret(tools.random(32));
    const what = { secret, input, policy, kdf, credential, ownerKey };
    const deal: Deal = (generation, spares) =>
      dealRegistration(fleet, this.#place, generation, what, tools, spares);
    return this.#send({ deal }, options);
  }

  async remove(options: RemoveOptions): Promise<Deposited> {
    const { policy = DEFAULT_POLICY, movedTo, pendingStore } = options;
    const { fleet, tools } = this.#session;
    const { method } = this.#place;
    const deal: Deal = (generation) => dealTombstone(fleet, this.#place, generation, policy, tools, movedTo);
    if (pendingStore !== undefined) {
      const { deposit: saved } = await pendingStore.load(this.#account.slot(method));
      return saved && !saved.told
        ? this.finish(pendingStore, options)
        : this.#send({ deal, pendingStore }, options);
    }
    if (isTransient(options)) return this.#send({ deal }, options);
    if (options.replaces !== undefined)
      await this.#dropSavedIf(async (saved) => !(await this.#continues(saved, options)));
    const wasUnfinished = options.replaces === undefined && (await this.#account.hasUnfinished(method));
    const outcome = await this.#send({ deal }, options);
    // The call above may have finished this device's earlier deposit instead. The method is then still active, so
    // send the deletion again.
    const isStillActive =
      wasUnfinished && outcome.kind === 'deposited' && (await this.#account.holds(method)) === 'registration';
    return isStillActive ? this.#send({ deal }, options) : outcome;
  }

  async finish(
    pendingStore = this.#session.pendingStore,
    { replaces, precondition }: SwapOptions = {},
  ): Promise<Deposited> {
    if (await this.#dropUnlisted(pendingStore))
      return { kind: 'refused', refusals: [], agreed: NOT_ANNOUNCED };
    const overtaken = () =>
      fail('stale-generation', 'another registration superseded the one that this device began');
    return this.#send({ deal: overtaken, pendingStore }, { replaces, precondition }, false);
  }

  /** Drops an unfinished change of this device, which would otherwise be finished in place of the new one. */
  async #dropSavedIf(isObsolete: (saved: PendingDeposit) => boolean | Promise<boolean>): Promise<void> {
    const { pendingStore } = this.#session;
    const slot = this.#account.slot(this.#place.method);
    const { deposit: saved } = await pendingStore.load(slot);
    if (saved !== undefined && !saved.told && (await isObsolete(saved)))
      await dropDeposit(pendingStore, slot);
  }

  /**
   * Tells whether a deletion can continue the saved deposit. That must be a tombstone, and its approval must still
   * match the caller's.
   */
  async #continues(saved: PendingDeposit, { owner, resetOrder }: RemoveOptions): Promise<boolean> {
    if (!isTombstone(saved, this.#session.fleet)) return false;
    if (owner === undefined) return saved.approval === undefined || saved.announced === true;
    // Start a new deletion if this key controls the account, because it need not wait.
    return resetOrder !== undefined || !(await this.#controlsAccount(owner));
  }

  async #controlsAccount({ publicKey }: Owner): Promise<boolean> {
    for (const method of ALL_METHODS) {
      const status = await this.#account.status(method).catch(unlessLost);
      if (status?.registration && !status.lost && equalBytes(status.registration.core.ownerKey, publicKey))
        return true;
    }
    return false;
  }

  /**
   * Drops a saved deposit that is waiting without being announced. Nodes also make an owner key wait, after a
   * restore or while that key is being replaced. They announce nothing then, so nobody could see or cancel the
   * change. Only their signed events distinguish this from an announced wait.
   * @returns whether it dropped the deposit
   */
  async #dropUnlisted(pendingStore: PendingStore): Promise<boolean> {
    const { method } = this.#place;
    const slot = this.#account.slot(method);
    const { deposit: saved } = await pendingStore.load(slot);
    if (!saved?.announced || !saved.approval || saved.votes || saved.freed) return false;
    const { digest } = decodeMessage('unlock/activate', saved.activation.bytes);
    if ((await this.#account.events(method)).events.some((event) => event.digest === digest)) return false;
    const { deposit: _, ...rest } = await pendingStore.load(slot);
    await pendingStore.save(slot, rest);
    return true;
  }

  async #send(
    inputs: Inputs & { readonly deal: Deal },
    options: SendOptions,
    mayDeal = true,
  ): Promise<Deposited> {
    const slot = this.#account.slot(this.#place.method);
    await forgetUnacknowledged(this.#session.pendingStore, slot);
    const forgetful = isTransient(options) && { pendingStore: memoryPendingStore() };
    const { precondition } = options;
    const permission = { ...options, hasPrecondition: precondition !== undefined };
    const deal: Deal = async (generation, spares) => {
      const dealt = await inputs.deal(generation, spares);
      const { digest } = parseRegistration(dealt.registration, this.#session.fleet);
      await noteOwnWrite(this.#session.pendingStore, slot, digest);
      return dealt;
    };
    const outcome = await this.#run((client) => deposit(client, permission, mayDeal), {
      ...inputs,
      deal,
      precondition,
      ...forgetful,
    });
    const { pendingStore } = { ...this.#session, ...inputs, ...forgetful };
    if (outcome.kind === 'waiting' && (await this.#dropUnlisted(pendingStore)))
      return { ...outcome, onHold: true };
    if (isDenied(outcome)) {
      const { deposit: denied, ...rest } = await pendingStore.load(slot);
      if (!denied?.announced) await pendingStore.save(slot, rest);
    }
    if (outcome.kind !== 'deposited') return outcome;
    // Copy the record to the durable store now, because the fleet may be lost before this device reads the slot
    // again.
    const kept = forgetful && (await loadKept(forgetful.pendingStore, slot));
    if (kept) await saveKept(this.#session.pendingStore, slot, kept);
    await endConflict(this.#session.pendingStore, this.#account.slot(PASSCODE), slot);
    return outcome;
  }

  /**
   * Invalidates open votes for a recovery code or a passkey that was never activated, by deleting its slot. Nodes
   * refuse another owner's deposit while somebody may hold such votes.
   * @returns whether there were such votes, and none is left
   */
  async #closeOpenVotes(by: RemoveOptions): Promise<boolean> {
    const account = this.#account;
    const own = account.slot(this.#place.method);
    let hasClosed = false;
    for (const other of ALL_METHODS.filter(
      (candidate) => candidate.kind !== 'passcode' && account.slot(candidate) !== own,
    )) {
      if ((await account.holds(other)) !== 'votes') continue;
      const { registration } = await account.status(other);
      const movedTo = fleetForClosing(this.#session.fleet.id, isRemoval(registration));
      // Skip the slot if the registration with those votes has been activated since the `holds` call.
      if (registration?.core.tombstone === false) continue;
      const replaces: SlotVersion = registration?.digest ?? 'unused';
      const options = { ...by, replaces, ...(movedTo && { movedTo }) };
      if ((await account.remove(other, options)).kind !== 'deposited') return false;
      hasClosed = true;
    }
    return hasClosed;
  }
}

const isTransient = (options: SendOptions): boolean =>
  options.isTransient === true || options.basedOn !== undefined;

/** Returns who approves a deposit, for the deletions that prepare it. */
function authorityOf(options: DepositOptions, secret: Secret<Uint8Array>): RemoveOptions {
  const { owner = options.authority?.opened.owner ?? ownerOf(secret), resetOrder } = options;
  return { ...(!options.withoutApproval && { owner }), ...(resetOrder && { resetOrder }) };
}

/**
 * Tells whether the nodes denied the deposit, as opposed to an outage. A denied registration is not saved, or it
 * could take effect when nobody expects it.
 */
function isDenied(outcome: Deposited): boolean {
  if (outcome.kind !== 'refused' || outcome.agreed === undefined) return false;
  const { code, evidence } = outcome.agreed;
  return (
    ['not-allowed', 'not-found', 'tenant-full', 'token-full'].includes(code) || 'announcements' in evidence
  );
}
