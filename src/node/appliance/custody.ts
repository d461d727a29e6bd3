/**
 * The shell of custody/machine.ts: it seals the machine's states, and works the token. Each change ends the earlier
 * seals before anybody hears of it. So no old disk undoes one.
 */
import { timingSafeEqual } from 'node:crypto';
import { NODE_KEYS, resolveLocation } from '#hsm/config';
import { type CeremonyToken, RemoteToken } from '#hsm/provisioning';
import { oneAtATime } from '#platform/system';
import type { HeldToken } from '#protocol/attestation';
import { fail, fromBase64url, type Id, idFromBytes, Secret, systemRandom, toBase64url } from '#protocol/base';
import type { Taking } from './custody/first-state.ts';
import { type Event, type Host, sealedOf, type TokenContents, transition } from './custody/machine.ts';
import { decodeState, encodeState } from './custody/origin.ts';
import { type CustodyState, isErased, type Slot, statementOf } from './custody/state.ts';
import type { Image } from './image.ts';
import { sha256 } from './tpm-objects.ts';

export interface TokenMachine {
  token(slot: Slot, pin: string): CeremonyToken;
  /** Mounts the disk of a token. @param isNew whether to erase it first */
  openDisk(key: string, isNew: boolean): Promise<void>;
  /** SoftHSM does not sync its files. */
  sync(): Promise<unknown>;
}

export interface CustodyPorts {
  readonly machine: TokenMachine;
  /** As in tpm.ts. */
  readonly tpm: { readonly imagePcrs: Uint8Array; readonly imageKey: Uint8Array | undefined };
  /** Seals the text for these images, and ends all earlier seals. */
  readonly seal: (text: Secret<string>, images: readonly Uint8Array[]) => Promise<void>;
  /** Stops the node for good. */
  readonly onStopped: () => Promise<void>;
  readonly monotonicMs: () => number;
}

/** Opens the token in a process of its own, because a module reads its environment once. */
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
  #host: Host;
  #token: CeremonyToken | undefined;
  #idle: NodeJS.Timeout | undefined;

  constructor(ports: CustodyPorts) {
    this.#ports = ports;
    this.#host = { imagePcrs: ports.tpm.imagePcrs };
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

  /** At a boot. An interrupted change may have left two seals that open, so end the other one first. */
  restore(text: Secret<string>): Promise<void> {
    const sealed = decodeState(text.reveal(), this.#ports.tpm.imageKey);
    return this.#inTurn(() => this.#enter({ ...this.#host, sealed }));
  }

  /** Changes nothing. @throws as `transition` */
  check(event: Event): void {
    transition(this.#host, event, this.#ports.monotonicMs());
  }

  /** Resolves when the new state is sealed. @throws as `transition` */
  async apply(event: Event): Promise<void> {
    await this.#inTurn(() => this.#enter(transition(this.#host, event, this.#ports.monotonicMs())));
    // Not in turn, because a core that stops has its counters sealed.
    if ((event.kind === 'stop' || event.kind === 'replaced') && this.required.isStopped)
      await this.#ports.onStopped();
  }

  /** @returns also the size of the log that the gate has seen */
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

  /** Runs `work` on the token. Its process stays for the next call, because it takes seconds to start. */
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

  /** Seals new PINs for a token, together with the old ones, which must work. `open` then gives them to it. */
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

  /** Makes the token usable, and finishes what `take` began. It may be cut short and repeated. */
  async open(): Promise<void> {
    const { slot, pin, diskKey, pending } = this.required;
    if (isErased(this.required)) return;
    if (slot.storage === 'disk') {
      if (pending) this.close();
      await this.#ports.machine.openDisk(diskKey, pending !== undefined);
    }
    if (pending === undefined) return;
    const { old, officer, terms } = pending;
    const { simulated } = await this.use(async (token) => {
      if (old?.officer !== undefined)
        await token.changePin('security officer', new Secret(officer), new Secret(old.officer));
      if (old) await token.changePin('user', new Secret(pin), new Secret(old.user));
      else if (!(await token.readSlot())['initialised']) await token.initialise({ pin: officer }, { pin });
      return token.describe();
    });
    const contents = terms && (await this.readContents());
    await this.apply({ kind: 'taken', isSimulated: simulated === true, contents });
  }

  readContents(): Promise<TokenContents> {
    return this.use(async (token) => {
      const keyOf = async (role: 'identity' | 'sealing'): Promise<string> =>
        String(
          (await token.readKey(NODE_KEYS[role]))?.['publicKey'] ?? fail('missing', `there is no ${role} key`),
        );
      const [identityKey, sealingKey] = [await keyOf('identity'), await keyOf('sealing')];
      const mark = await token.readSpareMark();
      return { identityKey, sealingKey, spare: mark && toBase64url(mark) };
    });
  }

  async #enter(next: Host): Promise<void> {
    const { sealed, imagePcrs } = next;
    if (sealed !== undefined && sealed !== this.state) {
      const text = new Secret(encodeState(sealed, this.#ports.tpm.imageKey));
      await this.#ports.seal(text, sealed.images?.map(fromBase64url) ?? [imagePcrs]);
    }
    this.#host = next;
  }
}
