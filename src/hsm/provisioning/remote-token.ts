/**
 * A proxy for a token. It runs the token's operations (src/hsm/provisioning/creation.ts) in a separate process
 * with its own environment (remote-token-thread.ts). The first call starts the process, and calls run one after
 * the other. It asks for the PIN only when the token is first opened.
 */

import { oneAtATime, type Remote, type ResultOf } from '#platform/system';
import type { Secret } from '#protocol/base';
import type { PinId } from '../pin/shares.ts';
import { ModuleProcess, type ProcessOptions } from '../pkcs11/isolation/module-process.ts';
import type { KeySpec } from '../pkcs11/keys/roles.ts';
import type { CheckResult } from './check/result.ts';
import type { SlotProblems } from './check/slot-problems.ts';
import type { SnapshotDrill } from './drill-snapshot.ts';
import type { Facts } from './facts.ts';
import type { CreationSlot, Pin, TokenApi } from './remote-token-thread.ts';

export interface RemoteTokenOptions extends Pick<ProcessOptions, 'environment' | 'launcher' | 'user'> {
  readonly pin: () => Promise<Pin>;
  /** Called with every PKCS#11 call, for a dry run. */
  readonly onCall?: ((call: string) => void) | undefined;
}

type TokenProcess = Remote<TokenApi, readonly string[]>;

/** The operations that a ceremony can use on any token, including an appliance's. */
export type CeremonyToken = Omit<
  RemoteToken,
  'finishInitialisation' | 'findProblems' | 'listLacking' | 'clear' | 'tryWrongPin' | typeof Symbol.dispose
>;

export class RemoteToken {
  readonly #slot: CreationSlot;
  readonly #options: RemoteTokenOptions;
  #child: { readonly process: ModuleProcess; readonly remote: TokenProcess } | undefined;
  /** The PKCS#11 calls of the running operation. */
  readonly #calls: string[] = [];
  #opened = false;
  readonly #inTurn = oneAtATime();

  constructor(slot: CreationSlot, options: RemoteTokenOptions) {
    this.#slot = slot;
    this.#options = options;
  }

  /** Reads the token information that needs no login. @throws `token-unavailable`, `configuration` */
  readSlot(): Promise<Facts> {
    return this.#call('readSlot', this.#slot);
  }

  /** @throws `configuration` if the token was initialised before */
  initialise(soPin: Pin, pin: Pin): Promise<void> {
    return this.#call('initialise', this.#slot, soPin, pin);
  }

  finishInitialisation(soPin: Pin, pin: Pin): Promise<void> {
    return this.#call('finishInitialisation', this.#slot, soPin, pin);
  }

  /** Finds problems with the slot, without a login. */
  findProblems(): Promise<SlotProblems> {
    return this.#call('findSlotProblems', this.#slot);
  }

  /** Removes the leftovers of interrupted checks. Returns the labels of the keys that the vendor's tool made. */
  async clear(): Promise<string[]> {
    return this.#call('clearForAdoption', this.#slot, await this.#options.pin());
  }

  /** Checks that the token refuses a wrong PIN. Call it before the token is opened. */
  async tryWrongPin(): Promise<CheckResult> {
    return this.#call('tryWrongPin', this.#slot, await this.#options.pin());
  }

  /** Whether the HSM has C_SetPIN. @throws `pin-refused` */
  changesPins(pin: Pin): Promise<boolean> {
    return this.#call('changesPins', this.#slot, pin);
  }

  /**
   * Replaces the PIN that the vendor's tool set. @throws `configuration` if the token holds more than keys for
   * Holdfast; `pin-refused`
   */
  adopt(old: Pin, pin: Pin): Promise<void> {
    return this.#call('adopt', this.#slot, old, pin);
  }

  /** Changes a PIN from `old` to `pin`. Without `old`, it only tests `pin`. @throws `pin-refused` */
  changePin(whose: PinId['pin'], pin: Secret<string>, old?: Secret<string>): Promise<void> {
    return this.#call('changePin', this.#slot, whose, { pin: pin.reveal() }, old && { pin: old.reveal() });
  }

  /** @throws `token-unsuitable`, `token-unavailable` */
  readonly probe = this.#whenOpen('probe');
  /** Describes the HSM like `probe`, but runs no tests. For a token that opens no shares. */
  readonly describe = this.#whenOpen('describe');
  readonly listLacking = this.#whenOpen('listLacking');
  readonly createKey = this.#whenOpen('createKey');
  /** @returns undefined if no object has the label @throws `token-unsuitable` naming the wrong attribute */
  readonly readKey = this.#whenOpen('readKey');
  readonly destroyKey = this.#whenOpen('destroyKey');
  readonly destroyData = this.#whenOpen('destroyData');
  readonly createPages = this.#whenOpen('createPages');
  /** @throws `token-unsuitable` naming the call that the HSM refuses */
  readonly probeCopies = this.#whenOpen('probeCopies');
  /** @throws `not-allowed` if the token has already recorded a certified spare */
  readonly writeSpareMark = this.#whenOpen('writeSpareMark');
  readonly destroySpareMark = this.#whenOpen('destroySpareMark');
  readonly readPages = this.#whenOpen('readPages');
  /**
   * Returns in `refused` each refused attempt with the HSM's answer, and in `open` those that succeeded.
   * @param targets by default the keys of a node
   */
  readonly tryMisuse = this.#whenOpen('tryMisuse');

  async sign(spec: KeySpec, bytes: Uint8Array): Promise<Uint8Array> {
    return new Uint8Array(await this.#whenOpen('sign')(spec, bytes));
  }

  /** Opens the copies in a file of `holdfast node export-copies`, and counts them. */
  async drill(file: string): Promise<Facts | undefined> {
    const pin = await this.#options.pin();
    // Close the token first, because the drill logs in by itself.
    this.close();
    return this.#call('drill', this.#slot, pin, file).finally(() => this.close());
  }

  /** Drills with a fleet snapshot, some lines at a time, as `DrillFeed`. */
  async drillSnapshot(lines: readonly string[], isFirst: boolean): Promise<SnapshotDrill | undefined> {
    if (isFirst) {
      this.close();
      await this.#call('beginDrill', this.#slot, await this.#options.pin());
    }
    const result = await this.#call('feedDrill', lines).catch((error: unknown) => {
      this.close();
      throw error;
    });
    if (result) this.close();
    return result;
  }

  /** @returns the keys of the spare that the token has certified, if any */
  async readSpareMark(): Promise<Uint8Array | undefined> {
    const keys = await this.#whenOpen('readSpareMark')();
    return keys && new Uint8Array(keys);
  }

  /** Ends the process. The next call starts a new one, and asks for the PIN again. */
  close(): void {
    void this.#child?.process.close();
    this.#child = undefined;
    this.#opened = false;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #call<Op extends keyof TokenApi>(op: Op, ...args: Parameters<TokenApi[Op]>): ResultOf<TokenApi, Op> {
    return this.#enqueue((remote) => remote.call(op, ...args));
  }

  /** Returns a function that opens the token, unless it is open, and then makes the call. */
  #whenOpen<Op extends keyof TokenApi>(
    op: Op,
  ): (...args: Parameters<TokenApi[Op]>) => ResultOf<TokenApi, Op> {
    return (...args) =>
      this.#enqueue(async (remote) => {
        if (!this.#opened)
          await remote.call('open', this.#slot, await this.#options.pin()).catch((error: unknown) => {
            this.close();
            throw error;
          });
        this.#opened = true;
        return remote.call(op, ...args);
      }) as ResultOf<TokenApi, Op>;
  }

  #enqueue<T>(work: (remote: TokenProcess) => Promise<T>): Promise<T> {
    return this.#inTurn(() =>
      work(this.#child?.remote ?? this.#start()).finally(() => {
        for (const call of this.#calls.splice(0)) this.#options.onCall?.(call);
      }),
    );
  }

  #start(): TokenProcess {
    const child = new ModuleProcess(new URL('./remote-token-process.ts', import.meta.url), this.#options);
    const remote: TokenProcess = child.startThread((calls) => {
      for (const call of calls) this.#calls.push(call);
    });
    this.#child = { process: child, remote };
    return remote;
  }
}
