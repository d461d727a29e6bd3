/** Runs the calls of a `Vault`: one at a time, and in the fleet that has the account by then. */
import { type Id, loadScript } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { isFleetFailure } from '../transport/fleet-failure.ts';
import type { Account } from './account/account.ts';
import { afterShowing, inTurn, once } from './call-queue.ts';
import type { CallOptions, CodeOptions } from './results.ts';

export interface Device {
  /** The same for all vaults with one client key. */
  readonly name: string;
  /** Whether the app chose the fleet. */
  readonly isFleetNamed: boolean;
  /** @param fleet by default the one that `connect` found */
  account(signal?: AbortSignal, fleet?: Id): Account;
  /** As `Vault.flush`, for all fleets. */
  flush(): Promise<boolean>;
}

/** A page that only recovers never loads the other calls. */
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

  /** @param call its name and arguments: identical concurrent calls run only once */
  call<T>(call: readonly unknown[], options: CallOptions, work: Work<T>): Promise<T> {
    return once(this.#nameOf(call), () => this.inTurn(options, work), options.signal);
  }

  /** As `call`, for work that finds the account itself, and may take it to another fleet. */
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

  /** Makes a code, shows it, and then stores it. Other calls have their turns while it is shown. */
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

  /** Asks no fleet where the account is. */
  inTurnHere<T>({ signal }: CallOptions, work: Work<T>): Promise<T> {
    return inTurn(this.#name, async () => work(this.#device.account(signal, this.#fleet)), signal);
  }

  flush(): Promise<boolean> {
    return this.#device.flush();
  }

  /** Another device, or a call that was cut short, may have moved the passcode. */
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
