/**
 * Runs the calls of a `Vault`: one at a time, each in the fleet that has the account when the call starts.
 */
import { type Id, loadScript } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import type { Account } from './account.ts';
import { afterShowing, inTurn, once } from './call-queue.ts';
import type { CallOptions, CodeOptions } from './results.ts';
import { isFleetFailure } from './transport/fleet-failure.ts';

export interface Device {
  /** Identifies the device. It is the same for all vaults with one client key. */
  readonly name: string;
  /** Whether the app chose the fleet. */
  readonly isFleetNamed: boolean;
  /**
   * Returns the account in a fleet.
   * @param fleet by default the one that `connect` found
   */
  account(signal?: AbortSignal, fleet?: Id): Account;
  /** Implements `Vault.flush` for all fleets. */
  flush(): Promise<boolean>;
}

/** Loads the operations that change a vault. A page that only recovers never needs them. */
export const changes = () => loadScript(() => import('./changes.ts'));

type Work<T> = (account: Account) => Promise<T>;

export class Connection {
  readonly #device: Device;
  readonly #name: string;
  #fleet: Id;

  constructor(device: Device, fleet: Id) {
    this.#device = device;
    this.#fleet = fleet;
    this.#name = `${device.name} ${device.account().client.slot(PASSCODE)}`;
  }

  /**
   * Queues a call. Identical concurrent calls run only once.
   * @param call the name and arguments that identify the call
   */
  call<T>(call: readonly unknown[], options: CallOptions, work: Work<T>): Promise<T> {
    return once(this.#nameOf(call), () => this.inTurn(options, work), options.signal);
  }

  /** Queues a call that locates the account itself, and may move it. Later calls use the fleet in its result. */
  callAndFollow<T extends { readonly fleet: Id }>(
    call: readonly unknown[],
    options: CallOptions,
    work: Work<T>,
  ): Promise<T> {
    const result = once(this.#nameOf(call), () => this.inTurnHere(options, work), options.signal);
    return result.then((done) => {
      this.#fleet = done.fleet;
      return done;
    });
  }

  /** Makes a code, shows it, and then stores it. Other calls can run while it is shown. */
  callWithCode(
    call: readonly unknown[],
    options: CodeOptions,
    make: Work<string>,
    store: (account: Account, code: string) => Promise<void>,
  ): Promise<string> {
    const steps = {
      make: () => this.inTurn(options, make),
      show: async (code: string) => options.show?.(code),
      store: (code: string) => this.inTurn(options, (account) => store(account, code)),
    };
    return afterShowing(this.#nameOf(call), steps, options.signal);
  }

  inTurn<T>(options: CallOptions, work: Work<T>): Promise<T> {
    return this.inTurnHere(options, async (account) => work(await this.#follow(account)));
  }

  /** Queues work in the current fleet, without checking whether the account has moved. */
  inTurnHere<T>({ signal }: CallOptions, work: Work<T>): Promise<T> {
    return inTurn(this.#name, async () => work(this.#device.account(signal, this.#fleet)), signal);
  }

  flush(): Promise<boolean> {
    return this.#device.flush();
  }

  /**
   * Switches to the active fleet if the passcode is there by now. Another device, or an interrupted call, may
   * have moved it.
   */
  async #follow(account: Account): Promise<Account> {
    if (account.isActive || this.#device.isFleetNamed) return account;
    try {
      const home = await account.home();
      if (!home.isActive || (await home.client.registration(PASSCODE)) === undefined) return account;
      this.#fleet = home.fleet.id;
      return home;
    } catch (error) {
      if (isFleetFailure(error)) return account;
      throw error;
    }
  }

  #nameOf(call: readonly unknown[]): string {
    return `${this.#name} ${this.#fleet} ${JSON.stringify(call)}`;
  }
}
