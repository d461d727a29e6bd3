/**
 * A token whose PIN this appliance keeps (docs/spec/node.md, "Custody"). All state is in one seal, and each change
 * ends the earlier seals before anybody hears of it. So no old disk undoes one.
 */

import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { generatePin, hsmLocation, NODE_KEYS, resolveLocation } from '#hsm/config';
import { type CeremonyToken, RemoteToken } from '#hsm/provisioning';
import { oneAtATime } from '#platform/system';
import type { HeldToken } from '#protocol/attestation';
import { fail, Secret, systemRandom, toBase64url } from '#protocol/base';
import * as v from '#protocol/schema';
import { type AnchorState, NO_ANCHOR } from './anchor.ts';
import type { Image } from './image.ts';
import type { SealedPin } from './sealed-pin.ts';
import { digestOf, type Terms, termsSchema } from './terms.ts';
import type { Tpm } from './tpm.ts';
import { sha256 } from './tpm-objects.ts';

const { slot, serial, hardware, pins } = hsmLocation.entries;
/** Where the token is. The image decides on the module. */
export const slotSchema = v.strictObject({
  storage: v.picklist(['hsm', 'disk']),
  label: v.nonEmptyText(32),
  ...{ slot, serial, hardware, pins },
});
export type Slot = v.Output<typeof slotSchema>;

export const takingSchema = v.strictObject({
  slot: slotSchema,
  /** The PINs of a token that is not blank. */
  old: v.optional(v.strictObject({ user: v.string(), officer: v.optional(v.string()) })),
  /** For a token that has its keys. */
  terms: v.optional(termsSchema),
});
type Taking = v.Output<typeof takingSchema>;

export interface CustodyState extends Pick<HeldToken, 'waysBack' | 'isHandedOver'> {
  readonly slot: Slot;
  readonly pin: string;
  readonly diskKey: string;
  /** The MAC of `diskKey` under the key of the image that made this state. */
  readonly origin: string;
  /** What the custodians' cards hold in place of the PIN. It opens nothing, and shows that they agree. */
  readonly approval: string;
  /** Until the token has its new PINs. Then the security officer's is forgotten. */
  readonly pending?: (Omit<Taking, 'slot'> & { readonly officer: string }) | undefined;
  readonly bound?: { readonly terms: Terms; readonly identityKey: string; readonly sealingKey: string };
  /** The keys of the token's only spare, in base64url. */
  readonly spare?: string | undefined;
  /** During an upgrade: the PCRs of both images, in base64url. */
  readonly images?: readonly string[] | undefined;
  readonly counters: AnchorState;
}

export interface TokenMachine {
  token(slot: Slot, pin: string): CeremonyToken;
  /** Mounts the disk of a token. @param isNew whether to erase it first */
  openDisk(key: string, isNew: boolean): Promise<void>;
  /** SoftHSM does not sync its files. */
  sync(): Promise<unknown>;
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

/** Fewer than this can be guessed, if the HSM does not lock itself. */
const PIN_BITS_MIN = 64;
const IDLE_MS = 120_000;

export class Custody {
  readonly #machine: TokenMachine;
  readonly #sealed: SealedPin;
  readonly #tpm: Tpm;
  readonly #inTurn = oneAtATime();
  #state: CustodyState | undefined;
  #token: CeremonyToken | undefined;
  #idle: NodeJS.Timeout | undefined;

  constructor(machine: TokenMachine, sealed: SealedPin, tpm: Tpm) {
    this.#machine = machine;
    this.#sealed = sealed;
    this.#tpm = tpm;
  }

  get state(): CustodyState | undefined {
    return this.#state;
  }

  get statement(): HeldToken | undefined {
    if (this.#state === undefined || this.#state.pending) return undefined;
    const { slot: where, waysBack, isHandedOver, origin, diskKey, bound, counters } = this.#state;
    return {
      ...{ storage: where.storage, waysBack, isHandedOver, isOwn: origin === this.#originOf(diskKey) },
      bound: bound && { ...bound, terms: digestOf(bound.terms), waitSeconds: bound.terms.waitSeconds },
      unverifiedStarts: counters.unverifiedStarts,
      unverifiedAt: counters.unverified.map(({ at }) => at),
    };
  }

  /** At a boot. An interrupted change may have left two seals that open, so end the other one first. */
  restore(sealed: Secret<string>): Promise<void> {
    return this.#inTurn(() => this.#save(JSON.parse(sealed.reveal())));
  }

  /** Stores the result, unless it is the same object. */
  update(change: (state: CustodyState) => CustodyState): Promise<void> {
    return this.#inTurn(async () => {
      const next = change(this.#required);
      if (next !== this.#state) await this.#save(next);
    });
  }

  /** @throws `not-allowed` */
  requireApproval(given: string): CustodyState {
    return timingSafeEqual(sha256(Buffer.from(given)), sha256(Buffer.from(this.#required.approval)))
      ? this.#required
      : fail('not-allowed', "these are not the cards of this appliance's token");
  }

  /** Runs `work` on the token. Its process stays for the next call, because it takes seconds to start. */
  async use<T>(work: (token: CeremonyToken) => Promise<T>): Promise<T> {
    clearTimeout(this.#idle);
    this.#token ??= this.#machine.token(this.#required.slot, this.#required.pin);
    try {
      return await work(this.#token);
    } finally {
      this.#idle = setTimeout(() => this.close(), IDLE_MS).unref();
      await this.#machine.sync();
    }
  }

  close(): void {
    this.#token?.close();
  }

  /** Seals new PINs for a token, together with the old ones, which must work. `open` then gives them to it. */
  async take({ slot: where, old, terms }: Taking, approval: string): Promise<void> {
    if (this.#state !== undefined) return void this.requireApproval(approval);
    if (this.#tpm.imageKey === undefined) fail('configuration', 'this TPM cannot make keys for HMAC');
    if (where.storage === 'disk' && old) fail('not-allowed', 'a token on the disk is always made here');
    const format = where.storage === 'hsm' ? where.pins : undefined;
    const token = this.#machine.token(where, '');
    let changes = true;
    try {
      if (old) changes = await token.changesPins({ pin: old.user });
      else if ((await token.readSlot())['initialised']) fail('configuration', 'the token must be blank');
      if (old?.officer !== undefined) await token.changePin('security officer', new Secret(old.officer));
    } finally {
      token.close();
    }
    const bits = format ? format.length * Math.log2(new Set(format.characters).size) : PIN_BITS_MIN;
    const diskKey = randomBytes(96).toString('hex');
    const state: CustodyState = {
      ...{ slot: where, diskKey, origin: this.#originOf(diskKey), approval, counters: NO_ANCHOR },
      pin: old && !changes ? old.user : generatePin(systemRandom, format),
      pending: {
        old: old && (changes ? old : { user: old.user }),
        terms,
        officer: generatePin(systemRandom, format),
      },
      isHandedOver: old !== undefined,
      waysBack: [
        ...(!changes || bits < PIN_BITS_MIN ? (['pin'] as const) : []),
        ...(old && (!changes || old.officer === undefined) ? (['officer'] as const) : []),
      ],
    };
    await this.#inTurn(() => this.#save(state));
  }

  /** Makes the token usable, and finishes what `take` began. It may be cut short and repeated. */
  async open(): Promise<void> {
    const { slot: where, pin, diskKey, pending } = this.#required;
    if (where.storage === 'disk') {
      if (pending) this.close();
      await this.#machine.openDisk(diskKey, pending !== undefined);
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
    const bound = terms && (await this.#boundTo(terms));
    const copies = simulated && where.storage === 'hsm' ? (['copies'] as const) : [];
    await this.update((state) => ({
      ...state,
      ...bound,
      waysBack: [...state.waysBack, ...copies],
      pending: undefined,
    }));
  }

  /** Gives a token that has its keys to one fleet, for good. @throws `not-allowed` */
  async bind(terms: Terms): Promise<void> {
    const before = this.#required.bound?.terms;
    if (before && digestOf(before) !== digestOf(terms))
      fail('not-allowed', 'this token is bound to other terms');
    const bound = before ? undefined : await this.#boundTo(terms);
    await this.update((state) => (bound ? { ...state, ...bound } : state));
  }

  #boundTo(terms: Terms): Promise<Pick<CustodyState, 'bound' | 'spare'>> {
    return this.use(async (token) => {
      const keyOf = async (role: 'identity' | 'sealing'): Promise<string> =>
        String(
          (await token.readKey(NODE_KEYS[role]))?.['publicKey'] ?? fail('missing', `there is no ${role} key`),
        );
      const [identityKey, sealingKey] = [await keyOf('identity'), await keyOf('sealing')];
      const mark = await token.readSpareMark();
      return { bound: { terms, identityKey, sealingKey }, spare: mark && toBase64url(mark) };
    });
  }

  get #required(): CustodyState {
    return this.#state ?? fail('missing', 'this appliance holds no token, or its TPM does not release it');
  }

  /** (Attack: the operator boots another system, and seals a state whose PIN it knows for this image.) */
  #originOf(diskKey: string): string {
    return createHmac('sha256', this.#tpm.imageKey ?? randomBytes(32))
      .update(diskKey)
      .digest('hex');
  }

  async #save(state: CustodyState): Promise<void> {
    const images = state.images?.map((pcrs) => Buffer.from(pcrs, 'base64url'));
    await this.#sealed.revokeOthers({ pin: new Secret(JSON.stringify(state)), terms: 'custody' }, images);
    this.#state = state;
  }
}
