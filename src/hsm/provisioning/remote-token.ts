/**
 * A proxy for a token. It runs the token's operations (src/hsm/provisioning/creation.ts) in a separate process
 * with its own environment (remote-token-process.ts). The first call starts the process, and calls run one after
 * the other. It asks for the PIN only when the token is first opened.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { fail, fromBase64url, HoldfastError, type Secret, toBase64url } from '#protocol/base';
import type { PinId } from '../pin/shares.ts';
import type { KeySpec } from '../pkcs11/roles.ts';
import type { Targets } from './misuse.ts';
import type { CreationSlot, Pin, TokenRequest, TokenResponse } from './remote-token-process.ts';

export type Fact = string | number | boolean | readonly Fact[] | Facts;
/** What a step of a ceremony read back, as it appears in the transcript. Never a PIN or another secret. */
export interface Facts {
  readonly [name: string]: Fact;
}

export interface RemoteTokenOptions {
  /** Environment variables for the module, such as SOFTHSM2_CONF. */
  readonly environment?: Readonly<Record<string, string>>;
  /** A command that runs the process in the surroundings that its module needs. */
  readonly launcher?: readonly string[];
  readonly pin: () => Promise<Pin>;
  /** Called with every PKCS#11 call, for a dry run. */
  readonly onCall?: ((call: string) => void) | undefined;
}

export class RemoteToken {
  readonly #slot: CreationSlot;
  readonly #options: RemoteTokenOptions;
  #child: ChildProcess | undefined;
  #opened = false;
  #last: Promise<unknown> = Promise.resolve();

  constructor(slot: CreationSlot, options: RemoteTokenOptions) {
    this.#slot = slot;
    this.#options = options;
  }

  /** Reads the token information that needs no login. @throws `token-unavailable`, `configuration` */
  async readSlot(): Promise<Facts> {
    return (
      (await this.#enqueue({ op: 'look', slot: this.#slot }, false)) ?? fail('alarm', 'the slot says nothing')
    );
  }

  /** @throws `configuration` if the token was initialised before */
  async initialise(soPin: Pin, pin: Pin): Promise<void> {
    await this.#enqueue({ op: 'initialise', slot: this.#slot, soPin, pin }, false);
  }

  /** Whether the HSM has C_SetPIN. @throws `pin-refused` */
  async changesPins(pin: Pin): Promise<boolean> {
    return (await this.#enqueue({ op: 'changesPins', slot: this.#slot, pin }, false))?.['changes'] === true;
  }

  /**
   * Replaces the PIN that the maker's tool set. @throws `configuration` if the token holds more than keys for
   * Holdfast; `pin-refused`
   */
  async adopt(old: Pin, pin: Pin): Promise<void> {
    await this.#enqueue({ op: 'adopt', slot: this.#slot, old, pin }, false);
  }

  /** See change-pin.ts. @throws `pin-refused` */
  async changePin(whose: PinId['pin'], pin: Secret<string>, old?: Secret<string>): Promise<void> {
    const pins = { pin: { pin: pin.reveal() }, old: old && { pin: old.reveal() } };
    await this.#enqueue({ op: 'changePin', slot: this.#slot, whose, ...pins }, false);
  }

  /** @throws `token-unsuitable`, `token-unavailable` */
  async probe(): Promise<Facts> {
    return (await this.#enqueue({ op: 'probe' })) ?? fail('alarm', 'the probe found nothing');
  }

  /** As `probe`, for a token that opens no shares. */
  async describe(): Promise<Facts> {
    return (await this.#enqueue({ op: 'describe' })) ?? fail('alarm', 'the token says nothing');
  }

  async createKey(spec: KeySpec): Promise<void> {
    await this.#enqueue({ op: 'createKey', spec });
  }

  /** @returns undefined if no object has the label @throws `token-unsuitable` naming the wrong attribute */
  readKey(spec: KeySpec): Promise<Facts | undefined> {
    return this.#enqueue({ op: 'readKey', spec });
  }

  async destroyKey(spec: KeySpec): Promise<void> {
    await this.#enqueue({ op: 'destroyKey', spec });
  }

  async destroyData(): Promise<void> {
    await this.#enqueue({ op: 'destroyData' });
  }

  async sign(spec: KeySpec, bytes: Uint8Array): Promise<Uint8Array> {
    const facts = await this.#enqueue({ op: 'sign', spec, bytes: toBase64url(bytes) });
    return fromBase64url(String(facts?.['signature']));
  }

  async createPages(pages: number): Promise<void> {
    await this.#enqueue({ op: 'createPages', pages });
  }

  /** @throws `token-unsuitable` naming the call that the HSM refuses */
  async probeCopies(): Promise<void> {
    await this.#enqueue({ op: 'probeCopies' });
  }

  /** Opens the copies in a file of `holdfast node export-copies`, and counts them. */
  async drill(file: string): Promise<Facts | undefined> {
    const pin = await this.#options.pin();
    // The drill logs in by itself.
    this.close();
    return this.#enqueue({ op: 'drill', slot: this.#slot, pin, file }, false).finally(() => this.close());
  }

  /** @returns the keys of the spare that the token has certified, if any */
  async readSpareMark(): Promise<Uint8Array | undefined> {
    const facts = await this.#enqueue({ op: 'readSpareMark' });
    return facts && fromBase64url(String(facts['keys']));
  }

  /** @throws `not-allowed` if the token has a mark */
  async writeSpareMark(keys: Uint8Array): Promise<void> {
    await this.#enqueue({ op: 'writeSpareMark', keys });
  }

  async destroySpareMark(): Promise<void> {
    await this.#enqueue({ op: 'destroySpareMark' });
  }

  readPages(): Promise<Facts | undefined> {
    return this.#enqueue({ op: 'readPages' });
  }

  /**
   * Returns in `refused` each refused attempt with the HSM's answer, and in `open` those that succeeded.
   * @param targets by default the keys of a node
   */
  async tryMisuse(targets?: Targets): Promise<Facts> {
    return (
      (await this.#enqueue({ op: 'tryMisuse', ...(targets && { targets }) })) ??
      fail('alarm', 'nothing was tried')
    );
  }

  /** Ends the process. The next call starts a new one, and asks for the PIN again. */
  close(): void {
    this.#child?.disconnect();
    this.#child = undefined;
    this.#opened = false;
  }

  #enqueue(request: TokenRequest, token = true): Promise<Facts | undefined> {
    const next = this.#last.then(async () => {
      this.#child ??= this.#start();
      if (token && !this.#opened) {
        await this.#send(this.#child, { op: 'open', slot: this.#slot, pin: await this.#options.pin() });
        this.#opened = true;
      }
      return this.#send(this.#child, request);
    });
    this.#last = next.catch(() => undefined);
    return next;
  }

  #start(): ChildProcess {
    const [execPath, ...execArgv] = [...(this.#options.launcher ?? []), process.execPath];
    return fork(new URL('./remote-token-process.ts', import.meta.url), {
      env: { ...process.env, ...this.#options.environment },
      execPath,
      execArgv,
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
  }

  async #send(child: ChildProcess, request: TokenRequest): Promise<Facts | undefined> {
    const response = await sendToChild(child, request);
    for (const call of response.calls) this.#options.onCall?.(call);
    if ('facts' in response) return response.facts;
    const { code, message, evidence } = response.failure;
    if (request.op === 'open') this.close();
    throw code === undefined ? new Error(message) : new HoldfastError(code, message, evidence);
  }
}

function sendToChild(child: ChildProcess, request: TokenRequest): Promise<TokenResponse> {
  return new Promise((resolve, reject) => {
    const died = () =>
      reject(
        new HoldfastError('token-unavailable', 'the process that holds the token ended', {
          order: request.op,
        }),
      );
    child.once('exit', died);
    child.once('message', (response: TokenResponse) => {
      child.off('exit', died);
      resolve(response);
    });
    child.send(request);
  });
}
