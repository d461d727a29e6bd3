/**
 * The client of a vault fleet. It deposits the backup key under a passcode, and recovers it on any device with a
 * login. It trusts only statements that the keys in the fleet entry have signed.
 */

import type { Id } from '#protocol/base';
import {
  type AccountEvents,
  type Announced,
  type Authority,
  type Client,
  type ClientMachine,
  type Deposited,
  fetchGuessDelay,
  fetchHasOwner,
  fetchQuorumStatus,
  type Input,
  type Objected,
  type Objector,
  type PollReport,
  pushActivation,
  pushConfirmation,
  type Recovered,
  type SlotStatus,
} from '#protocol/client';
import {
  asSecret,
  type KeyOrSecret,
  PASSCODE,
  type RecoveryMethodId,
  type Registration,
  type SlotAddress,
  slotId,
} from '#protocol/registration';
import { type Verify, verifyP256 } from '#protocol/statements';
import { abortable } from '../transport/abort.ts';
import type { Depositor } from './depositor.ts';
import { loadOnDemand } from './load-on-demand.ts';
import { openSession } from './open-session.ts';
import type {
  DepositOptions,
  RecoverOptions,
  RemoveOptions,
  SwapOptions,
  VaultClientOptions,
} from './options.ts';
import { objectorOf, type WithOwnerOrKey, withOwner } from './owner-or-key.ts';
import { Recoveries, readContents, readSlotStatus, type SlotClient } from './recoveries.ts';
import { runMachine, version1Of } from './run-machine.ts';
import type { Inputs, Session } from './session.ts';

/**
 * The client of one account in one fleet. It does nothing between calls. If a call is interrupted, the next
 * one finishes it.
 *
 * The methods list their own errors. Where a method lists `no-quorum`, it throws the refusal of the nodes
 * instead if most of them give the same one, such as `pass-refused`. Errors of your store and client key
 * pass through.
 */
export class VaultClient {
  readonly #options: VaultClientOptions;
  #session: Session;
  readonly #account: Omit<SlotAddress, 'method'>;
  readonly #verify: Verify;
  readonly #requireRegistering: () => void;
  #recoveries = new Recoveries();
  #signal: AbortSignal | undefined;

  /**
   * Makes a client. It does not contact the nodes yet.
   * @param options the fleet entry or learned fleet, the tenant, access token, client key and store of pending operations
   * @throws `pass-refused` if the access token names no account; `not-found` if the entry has no active fleet;
   *   `wrong-fleet` if it does not list `fleet`; `untrusted-answer` for simulated tokens without
   *   `allowSimulated`; `untrusted-bundle` if a check of the learned bundle fails for `fleet`
   */
  constructor(options: VaultClientOptions) {
    const { session, account, requireRegistering } = openSession(options);
    this.#options = options;
    this.#session = session;
    this.#account = account;
    this.#requireRegistering = requireRegistering;
    this.#verify = options.verify ?? verifyP256;
  }

  /**
   * Makes calls abortable. An aborted call's progress is saved, as after any other interruption.
   * @param signal aborts the returned client's calls with the error `aborted`
   * @returns a client in the same session
   */
  withSignal(signal: AbortSignal | undefined): this {
    if (signal === undefined) return this;
    const bound = new (this.constructor as new (options: VaultClientOptions) => this)(this.#options);
    [bound.#session, bound.#recoveries, bound.#signal] = [this.#session, this.#recoveries, signal];
    return bound;
  }

  /** The id of the fleet, 64 hex digits. Store it with the backup. */
  get fleet(): Id {
    return this.#session.fleet.id;
  }

  /**
   * Computes the id of a slot. It does not contact the nodes.
   * @param method `PASSCODE`, `RECOVERY_CODE`, or the `method` of a passkey
   * @returns the id of this recovery method's slot, as `events` names it
   * @throws nothing for a valid tenant and recovery method
   */
  slot(method: RecoveryMethodId): Id {
    return slotId(this.place(method));
  }

  /**
   * Asks the nodes for the status of a recovery method: the active registration, and each node's counters. If
   * the nodes have lost its record and this device has it, the client brings it back.
   * @param method `PASSCODE`, `RECOVERY_CODE`, or the `method` of a passkey
   * @returns the active registration, if there is one, whether it is locked, and the report of each node
   * @throws `no-quorum` if fewer than a quorum of nodes answer; `record-lost` if none has any record of it
   */
  async status(method: RecoveryMethodId): Promise<SlotStatus> {
    return readSlotStatus(this.#at(method));
  }

  /** @internal As `status`, with the limits of `fetchQuorumStatus`. */
  quorumStatus(method: RecoveryMethodId): Promise<SlotStatus> {
    return readSlotStatus(this.#at(method), fetchQuorumStatus);
  }

  /** @internal Asks each node for a digest of the account's state. */
  async poll(): Promise<readonly PollReport[] | 'unsupported'> {
    return this.run(PASSCODE, (await loadOnDemand()).fetchPoll);
  }

  /**
   * Asks the nodes whether a recovery method keeps a key.
   * @param method `PASSCODE`, `RECOVERY_CODE`, or the `method` of a passkey
   * @returns the active registration, locked or not; undefined if there is none, or it was deleted
   * @throws `no-quorum` if fewer than a quorum of nodes answer
   */
  async registration(method: RecoveryMethodId): Promise<Registration | undefined> {
    const { registration } = await this.status(method);
    return registration?.core.tombstone === false ? registration : undefined;
  }

  /**
   * Deposits a key under a recovery method. If this device has an unfinished deposit of the same recovery
   * method, the client finishes that one instead, and returns its `note`, unless the nodes refuse it.
   * @param method `PASSCODE` or `RECOVERY_CODE`
   * @param secret the backup key
   * @param input the result of `choosePasscode` or `readRecoveryCode`
   * @param options the policy, the hardening of the passcode, and who approves the deposit
   * @returns `deposited` when the key is in the fleet; `waiting` if the account has another owner, who may
   *   cancel it first
   * @throws `not-allowed` if the fleet takes no registrations any more; `untrusted-bundle` if a check of the
   *   fleet's bundle failed; `no-quorum`
   */
  async deposit(
    method: RecoveryMethodId,
    secret: KeyOrSecret,
    input: Input,
    options: WithOwnerOrKey<DepositOptions> = {},
  ): Promise<Deposited> {
    this.requireRegistering();
    return (await this.#depositor(method)).deposit(asSecret(secret), input, withOwner(options));
  }

  /**
   * Copies a registration to this fleet under the same passcode. It needs the backup key, and not the
   * passcode. If this device has an unfinished deposit of the same recovery method, the client finishes that
   * one instead.
   * @param method the recovery method of the registration
   * @param old the registration, from `status` at the fleet that holds it
   * @param backupKey 64 hex digits, or 32 bytes
   * @param note a public text that the deposit returns
   * @param options what the copy replaces, as for `deposit`
   * @returns as `deposit`
   * @throws as `deposit`; `not-allowed` if the registration was not made with this backup key
   */
  depositAgain(
    method: RecoveryMethodId,
    old: Registration,
    backupKey: KeyOrSecret,
    note?: string,
    options: SwapOptions = {},
  ): Promise<Deposited> {
    this.requireRegistering();
    return this.#depositor(method).then((depositor) =>
      depositor.depositAgain(old, asSecret(backupKey), note, options),
    );
  }

  /**
   * Reads the status for the next `recover`, which then begins with the guess. Call it when you ask the
   * person for the passcode. It uses no guess.
   * @param method `PASSCODE` or `RECOVERY_CODE`
   * @param options a callback that is called if the passcode is from before a fleet restore
   * @throws nothing: if it fails, `recover` asks again
   */
  async prepare(method: RecoveryMethodId, options: Pick<RecoverOptions, 'onRestored'> = {}): Promise<void> {
    return this.#recoveries.prepare(this.#at(method), options);
  }

  /**
   * Makes one guess. First it sends any requests that an earlier call left unfinished.
   * @param method `PASSCODE` or `RECOVERY_CODE`
   * @param input the result of `normalisePasscode` or `readRecoveryCode`
   * @param options whether to return the secret before the nodes know of the success
   * @returns `opened` with the secret, `wrong` with the number of guesses left, or the reason why no guess was made
   * @throws `no-quorum` if too few nodes answer; `record-lost`
   */
  async recover(method: RecoveryMethodId, input: Input, options: RecoverOptions = {}): Promise<Recovered> {
    return this.#recoveries.recover(this.#at(method), input, options);
  }

  /**
   * Waits until the confirmation of the last recovery with `confirmLater` is sent.
   * @returns false if too few nodes took it: it stays saved, and the next `push` or `recover` sends it
   */
  flush(): Promise<boolean> {
    return this.#recoveries.confirming;
  }

  /**
   * Asks how long the person must wait before the next guess.
   * @param method `PASSCODE`, `RECOVERY_CODE`, or the `method` of a passkey; only a passcode has a wait
   * @returns milliseconds; 0 if a guess is allowed now or the nodes do not say
   * @throws nothing if the nodes are unreachable or refuse: the result is then 0
   */
  wait(method: RecoveryMethodId): Promise<number> {
    return this.run(method, fetchGuessDelay);
  }

  /**
   * Deletes a recovery method from the fleet. With the account's owner key this happens at once, otherwise
   * after the waiting time.
   * @param method `PASSCODE`, `RECOVERY_CODE`, or the `method` of a passkey
   * @param options who approves the deletion, and the fleet to which the key moved
   * @returns as `deposit`
   * @throws `no-quorum`
   */
  async remove(method: RecoveryMethodId, options: WithOwnerOrKey<RemoveOptions> = {}): Promise<Deposited> {
    const version1Fleet = version1Of(this.#session);
    if (version1Fleet !== undefined) return this.run(method, (client) => version1Fleet.remove(client));
    return (await this.#depositor(method)).remove(withOwner(options));
  }

  /**
   * Returns the nodes' event log for the whole account, including other people's guesses.
   * @param method any recovery method of the account
   * @returns the events of all recovery methods of the account
   * @throws `no-quorum` if fewer than a quorum of nodes answer
   */
  async events(method: RecoveryMethodId): Promise<AccountEvents> {
    return this.run(method, (await loadOnDemand()).fetchEvents);
  }

  /**
   * Cancels a registration that somebody announced.
   * @param method the recovery method for which it was announced
   * @param announced its generation and digest, from `events`
   * @param by what `recover` returned for any recovery method of the account; or the backup key or owner key,
   *   and an active registration that names it
   * @returns `cancelled` when a quorum of nodes has the cancellation; `late` if the change has already taken
   *   effect
   * @throws `no-quorum`
   */
  async cancel(
    method: RecoveryMethodId,
    announced: Announced,
    by: WithOwnerOrKey<Objector> | Authority,
  ): Promise<Objected> {
    const { cancel } = await loadOnDemand();
    return this.run(method, (client) => cancel(client, announced, objectorOf(by)));
  }

  /**
   * Tells whether there is anything to delete in this recovery method.
   * @param method `PASSCODE`, `RECOVERY_CODE`, or the `method` of a passkey
   * @returns `registration` if one is active; `lost` if nodes count one and none shows its record; `votes` if
   *   somebody may hold votes for one that is not active; otherwise `nothing`
   * @throws `no-quorum`
   */
  async holds(method: RecoveryMethodId): Promise<'registration' | 'lost' | 'votes' | 'nothing'> {
    return readContents(this.#at(method));
  }

  /** @internal Replaces a registration by one that names the same owner key, and that nothing opens. */
  async depositPlaceholder(old: Registration, options: RemoveOptions): Promise<Deposited> {
    return (await this.#depositor(old.core.place.method)).depositPlaceholder(old, options);
  }

  /** @internal The generation that a deposit would take now. */
  async nextGeneration(method: RecoveryMethodId): Promise<number> {
    return this.run(method, (await loadOnDemand()).fetchNextGeneration);
  }

  /** @internal Sends the following requests through another node. */
  switchCoordinator(): void {
    this.#session.http.switchCoordinator();
  }

  /** @internal Whether any key controls the account in this fleet; undefined if too few nodes agree. */
  hasOwner(): Promise<boolean | undefined> {
    return this.run(PASSCODE, fetchHasOwner);
  }

  /**
   * Tells whether this device has a deposit that it began and did not finish.
   * @param method `PASSCODE`, `RECOVERY_CODE`, or the `method` of a passkey
   * @returns true if `finish` has work to do
   * @throws only what the store of pending operations throws
   */
  async hasUnfinished(method: RecoveryMethodId): Promise<boolean> {
    const { deposit: pending } = await this.#session.pendingStore.load(this.slot(method));
    return pending !== undefined && pending.told === undefined;
  }

  /**
   * Continues the deposit that this device began.
   * @param method `PASSCODE`, `RECOVERY_CODE`, or the `method` of a passkey
   * @param options what it replaces, if it was begun without saying so
   * @returns as `deposit`; undefined if there is no such deposit
   * @throws `stale-generation` if another registration overtook it before it was activated: make a new
   *   deposit; `no-quorum`
   */
  async finish(method: RecoveryMethodId, options: SwapOptions = {}): Promise<Deposited | undefined> {
    if (!(await this.hasUnfinished(method))) return undefined;
    return (await this.#depositor(method)).finish(undefined, options);
  }

  /**
   * Resends the confirmations and activations that nodes have not acknowledged yet.
   * @param method `PASSCODE`, `RECOVERY_CODE`, or the `method` of a passkey
   * @returns whether nothing is left to send
   * @throws `no-quorum` if too few nodes answer. What is left stays saved for the next call.
   */
  async push(method: RecoveryMethodId): Promise<boolean> {
    const confirmed = await this.run(method, pushConfirmation);
    return (await this.run(method, pushActivation)) && confirmed;
  }

  /**
   * Checks whether the fleet takes registrations. Call it before you ask a person for a passcode.
   * @throws `not-allowed` if the fleet takes no registrations any more; `untrusted-bundle` if its bundle failed a check
   */
  requireRegistering(): void {
    this.#requireRegistering();
  }

  /** Runs one protocol machine against the fleet. Subclasses add operations with it. */
  protected async run<T>(
    method: RecoveryMethodId,
    start: (client: Client) => ClientMachine<T>,
    inputs: Inputs = {},
  ): Promise<T> {
    await abortable(() => this.#recoveries.confirming, this.#signal);
    const client = this.#clientAt(method);
    return runMachine(this.#session, client, start(client), { signal: this.#signal, ...inputs });
  }

  async #depositor(method: RecoveryMethodId): Promise<Depositor> {
    const { Depositor } = await loadOnDemand();
    return new Depositor(this, this.#session, this.place(method), this.#at(method).run);
  }

  #at(method: RecoveryMethodId): SlotClient {
    const slot = { id: this.slot(method), session: this.#session, client: this.#clientAt(method) };
    const runAt = this.run.bind(this);
    return {
      ...slot,
      runAt,
      run: (start, inputs) => runAt(method, start, inputs),
      push: () => this.push(method),
    };
  }

  #clientAt(method: RecoveryMethodId): Client {
    return { fleet: this.#session.fleet, place: this.place(method), verify: this.#verify };
  }

  /** @internal */
  place(method: RecoveryMethodId): SlotAddress {
    return { ...this.#account, method };
  }
}
