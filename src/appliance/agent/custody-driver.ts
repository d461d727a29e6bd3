/**
 * Performs the I/O for custody/machine.ts: it seals the machine's states, and calls the HSM token. Each change
 * invalidates the earlier seals before it is reported, so the operator cannot undo it by restoring an old disk.
 */
import { timingSafeEqual } from 'node:crypto';
import { NODE_KEYS, resolveLocation } from '#hsm/config';
import { type CeremonyToken, RemoteToken } from '#hsm/provisioning';
import { oneAtATime } from '#platform/system';
import type { HeldToken } from '#protocol/attestation';
import { fail, type Id, idFromBytes, Secret, systemRandom, toBase64url } from '#protocol/base';
import type { Taking } from '../custody/first-state.ts';
import { type Event, type Host, sealedOf, type TokenContents, transition } from '../custody/machine.ts';
import { type CustodyState, isErased, type Slot, statementOf } from '../custody/state.ts';
import type { Image } from '../image/image.ts';
import { CustodyStore } from '../seal/custody-store.ts';
import { Unopened } from '../seal/problem.ts';
import type { OpenedPin } from '../seal/sealed-pin.ts';
import { TokenCopy } from '../seal/token-copy.ts';
import { sha256 } from '../tpm/objects.ts';
import type { Tpm } from '../tpm/tpm.ts';

export interface TokenMachine {
  /** The agent's folder on the state disk. */
  readonly folder: string;
  /** SoftHSM's token directory, on the token's encrypted partition. */
  readonly tokens: string;
  log(line: string): void;
  token(slot: Slot, pin: string): CeremonyToken;
  /** Mounts the token's encrypted partition. @param isNew whether to erase it first */
  openDisk(key: string, isNew: boolean): Promise<void>;
  /** Flushes the token's files to the disk, because SoftHSM does not. */
  sync(): Promise<unknown>;
}

export interface CustodyPorts {
  readonly machine: TokenMachine;
  readonly tpm: Tpm;
  /** Stops the node for good. */
  readonly onStopped: () => Promise<void>;
  readonly monotonicMs: () => number;
}

/** Opens the token in a child process, because a PKCS#11 module reads its environment only once. */
export function tokenIn(
  image: Image,
  where: Slot,
  pin: string,
  user?: { uid: number; gid: number },
): CeremonyToken {
  const { location, environment } = resolveLocation('/', where.label, {
    ...image,
    ...where,
    serial: where.serial,
  });
  return new RemoteToken(location, { environment, ...(user && { user }), pin: async () => ({ pin }) });
}

const IDLE_MS = 120_000;

export class Custody {
  readonly #ports: CustodyPorts;
  readonly #inTurn = oneAtATime();
  readonly #store: CustodyStore;
  #host: Host;
  #token: CeremonyToken | undefined;
  #idle: NodeJS.Timeout | undefined;

  constructor(ports: CustodyPorts) {
    this.#ports = ports;
    this.#store = new CustodyStore(ports.tpm, ports.machine.folder);
    this.#host = ports.tpm.boot;
  }

  get state(): CustodyState | undefined {
    return this.#host.sealed;
  }

  /** @throws `missing` */
  get required(): CustodyState {
    return sealedOf(this.#host);
  }

  get statement(): HeldToken | undefined {
    return this.state && !this.state.pending ? statementOf(this.state) : undefined;
  }

  /** Loads the state that was unsealed at this boot. */
  async restore(opened: OpenedPin): Promise<void> {
    const { log } = this.#ports.machine;
    const sealed = await this.#store.load(opened, ({ message }) =>
      log(`a copy of the seal stays damaged: ${message}`),
    );
    this.#host = { ...this.#host, sealed };
  }

  /** Checks that the event would be accepted, without applying it. @throws as `transition` */
  check(event: Event): void {
    transition(this.#host, event, this.#ports.monotonicMs());
  }

  /** Resolves when the new state is sealed. @throws as `transition` */
  async apply(event: Event): Promise<void> {
    let stops = false;
    try {
      await this.#inTurn(async () => {
        const next = transition(this.#host, event, this.#ports.monotonicMs());
        stops = (event.kind === 'stop' || event.kind === 'replaced') && next.sealed?.isStopped === true;
        if (next.sealed !== undefined) await this.#store.save(this.state, next.sealed);
        this.#host = next;
      });
    } finally {
      // Stop the node even if sealing failed. Do it outside the queue: a core that stops has its counters sealed
      // through `apply`, which would deadlock.
      if (stops) await this.#ports.onStopped();
    }
    if (stops || event.kind === 'bind') this.#updateCopy();
  }

  /** Issues a nonce. @returns the nonce, and the log's size when this host last accepted a change from it */
  async newNonce(): Promise<{ nonce: Id; size: number }> {
    const nonce = idFromBytes(systemRandom(32));
    await this.apply({ kind: 'nonce', nonce });
    return { nonce, size: this.required.position?.size ?? 0 };
  }

  /** @throws `not-allowed` */
  requireApproval(given: string): CustodyState {
    return timingSafeEqual(sha256(Buffer.from(given)), sha256(Buffer.from(this.required.approval)))
      ? this.required
      : fail('not-allowed', "these are not the cards of this appliance's token");
  }

  /** Runs `work` on the token. The token's process is kept for the next call, because it takes seconds to start. */
  async use<T>(work: (token: CeremonyToken) => Promise<T>): Promise<T> {
    if (isErased(this.required)) fail('not-allowed', 'this host has retired, and its token is destroyed');
    clearTimeout(this.#idle);
    this.#token ??= this.#ports.machine.token(this.required.slot, this.required.pin);
    try {
      return await work(this.#token);
    } finally {
      this.#idle = setTimeout(() => this.close(), IDLE_MS).unref();
      await this.#ports.machine.sync();
    }
  }

  close(): void {
    this.#token?.close();
    this.#token = undefined;
  }

  /**
   * Checks that the token's old PINs work, and seals them together with new ones. `open` then sets the new PINs in
   * the token.
   */
  async take(taking: Taking, approval: string): Promise<void> {
    if (this.state !== undefined) return void this.requireApproval(approval);
    if (this.#ports.tpm.imageKey === undefined) fail('configuration', 'this TPM cannot make keys for HMAC');
    const event = { kind: 'take', ...taking, approval, changesPins: true, random: systemRandom } as const;
    this.check(event);
    const { slot, old } = taking;
    const token = this.#ports.machine.token(slot, '');
    let changesPins = true;
    try {
      if (old) changesPins = await token.changesPins({ pin: old.user });
      else if ((await token.readSlot())['initialised']) fail('configuration', 'the token must be blank');
      if (old?.officer !== undefined) await token.changePin('security officer', new Secret(old.officer));
    } finally {
      token.close();
    }
    await this.apply({ ...event, changesPins });
  }

  /**
   * Makes the token usable, and finishes the PIN change that `take` began. It may be interrupted and repeated.
   * @param mayRenew whether to recreate the token's partition from its copy, if the partition does not open
   */
  async open(mayRenew = false): Promise<void> {
    const { slot, pin, pending } = this.required;
    if (isErased(this.required)) return;
    if (slot.storage === 'disk') await this.#openDisk(mayRenew);
    if (pending === undefined) return;
    const { old, officer, terms: binding } = pending;
    const { simulated } = await this.use(async (token) => {
      if (old?.officer !== undefined)
        await token.changePin('security officer', new Secret(officer), new Secret(old.officer));
      if (old) await token.changePin('user', new Secret(pin), new Secret(old.user));
      else if (!(await token.readSlot())['initialised']) await token.initialise({ pin: officer }, { pin });
      return token.describe();
    });
    const contents = binding && (await this.readContents());
    await this.apply({ kind: 'taken', isSimulated: simulated === true, contents });
  }

  readContents(): Promise<TokenContents> {
    return this.use(async (token) => {
      const keyOf = async (role: 'identity' | 'sealing'): Promise<string> =>
        String(
          (await token.readKey(NODE_KEYS[role]))?.['publicKey'] ?? fail('missing', `there is no ${role} key`),
        );
      const identityKey = await keyOf('identity');
      const sealingKey = await keyOf('sealing');
      const mark = await token.readSpareMark();
      return { identityKey, sealingKey, spare: mark && toBase64url(mark) };
    });
  }

  async #openDisk(mayRenew: boolean): Promise<void> {
    const { diskKey, pending } = this.required;
    const { machine } = this.#ports;
    this.close();
    if (pending) return machine.openDisk(diskKey, true);
    const mount = async (isNew: boolean): Promise<void> => {
      await machine.openDisk(diskKey, isNew);
      const mended = this.#keepsCopy ? this.#copy.mend() : 0;
      if (mended > 0) machine.log(`files of the token that were put back from its copy: ${mended}`);
    };
    try {
      await mount(false).catch((error) =>
        mayRenew && this.#keepsCopy && this.#copy.isIntact ? mount(true) : Promise.reject(error),
      );
    } catch (error) {
      throw new Unopened('token-disk', `the token's partition does not open: ${(error as Error).message}`);
    }
    this.#updateCopy();
  }

  get #copy(): TokenCopy {
    const { folder, tokens } = this.#ports.machine;
    return new TokenCopy(folder, tokens, this.required.diskKey);
  }

  /**
   * Whether to keep a second copy of an on-disk token: from its binding to a fleet until its keys are to be
   * destroyed.
   */
  get #keepsCopy(): boolean {
    const { slot, bound, isRetired, isRedundant } = this.required;
    return slot.storage === 'disk' && bound !== undefined && !isRetired && !isRedundant;
  }

  #updateCopy(): void {
    if (this.#keepsCopy) this.#copy.keep();
    else this.#copy.remove();
  }
}
