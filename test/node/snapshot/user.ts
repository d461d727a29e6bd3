/** One account that follows a script, with a model of what its owner has done. */
import { generateKey, HoldfastError } from '../../../src/client/index.ts';
import type { Proof } from '../../../src/protocol/quorum/record.ts';
import {
  ALL_METHODS,
  KEY_HISTORY,
  PASSCODE,
  type RecoveryMethodId,
  slotId,
} from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Device, newDevice, placeOf } from './devices.ts';
import type { Disaster } from './disaster.ts';
import { type Action, CALLS, Hesitation, type OwnDevice, type Role, type Script } from './scripts.ts';

export const WAYS: readonly RecoveryMethodId[] = [...ALL_METHODS, KEY_HISTORY];

export interface Credentials {
  readonly passcode: string;
  readonly key: string;
}

export const generationIn = (proof: Proof | undefined): number =>
  proof?.activeRegistration
    ? decodeMessage('unlock/activate', proof.activeRegistration.activation.bytes).generation
    : 0;

export class User {
  readonly name: string;
  readonly script: Script;
  /** By the generation of the passcode. A deletion has none. */
  readonly credentials = new Map<number, Credentials | undefined>();
  /** The latest generation of the passcode that each device has made, or seen with its copies. */
  readonly seen: Record<OwnDevice, number> = { phone: 0, tablet: 0 };
  current: Credentials | undefined;
  /** The thief has this key. */
  inSnapshot: Credentials | undefined;
  /** The records of all `WAYS` when the tokens died. */
  left: readonly (Proof | undefined)[] = [];
  readonly #disaster: Disaster;
  readonly #devices = new Map<Role, Device>();
  #actions = 0;

  constructor(disaster: Disaster, name: string, script: Script) {
    this.#disaster = disaster;
    this.name = name;
    this.script = script;
  }

  toString(): string {
    return `${this.name}: ${JSON.stringify(this.script)}`;
  }

  async device(role: Role): Promise<Device> {
    const device =
      this.#devices.get(role) ?? (await newDevice(this.#disaster.fleet, this.name, this.script.firstSite));
    if (role !== 'new') this.#devices.set(role, device);
    return device;
  }

  /** The latest record at any node. No device is involved, so reading it changes nothing. */
  async record(method: RecoveryMethodId): Promise<Proof | undefined> {
    const { fleet, running } = this.#disaster;
    const slot = slotId(placeOf(this.name, method));
    const proofs = await Promise.all(running.map((site) => fleet.first.core(site).member.proofOf(slot)));
    return proofs.sort((a, b) => generationIn(b) - generationIn(a))[0];
  }

  records(): Promise<(Proof | undefined)[]> {
    return Promise.all(WAYS.map((method) => this.record(method)));
  }

  /** In an empty account, every action begins with a passcode. */
  async act(role: OwnDevice | 'new', action: Action): Promise<void> {
    if (this.current === undefined && action !== 'passcode') await this.act(role, 'passcode');
    await this.#perform(await this.device(role), action);
    const generation = generationIn(await this.record(PASSCODE));
    this.credentials.set(generation, this.current);
    if (role !== 'new' && action !== 'look as 0.5' && action !== 'read secrets') this.seen[role] = generation;
  }

  async #perform({ vault, network }: Device, action: Action): Promise<void> {
    this.#actions += 1;
    const passcode = `${48_205_913 + 1_370_269 * this.#actions}`;
    const key = this.current?.key ?? generateKey();
    switch (action) {
      case 'passcode':
        this.current = { passcode, key };
        return vault.store(passcode, key);
      case 'rotate':
        this.current = { passcode, key: (await vault.rotate(key, passcode)).key };
        return;
      case 'delete':
        this.current = undefined;
        return vault.delete(key);
      case 'secret':
        return vault.setSecret(key, `secret ${this.#actions}`, Uint8Array.of(1));
      case 'code':
        return void (await vault.addRecoveryCode(key));
      case 'read secrets':
        return void (await vault.secrets(key));
      case 'look':
        return void (await vault.account.overview());
      case 'look as 0.5':
        network.tamper = ({ copies: _, ...rest }) => rest;
        await vault.account.overview();
        network.tamper = undefined;
    }
  }

  /** @returns the result, or the code of the error */
  async call(role: Role, name: keyof typeof CALLS): Promise<unknown> {
    const known = role === 'thief' ? this.inSnapshot : this.current;
    try {
      return await CALLS[name]((await this.device(role)).vault, known?.key ?? generateKey());
    } catch (error) {
      if (error instanceof Hesitation) return 'hesitated';
      if (error instanceof HoldfastError && error.code !== 'alarm') return error.code;
      throw error;
    }
  }

  /** What a thief with the login can do, and a device of release 0.5 does, and a peer that lacks the copies. */
  async replayWithoutCopies(from: 'client' | 'peer'): Promise<void> {
    const { fleet, running } = this.#disaster;
    const activeRegistration = this.left[WAYS.indexOf(PASSCODE)]?.activeRegistration;
    if (activeRegistration === undefined || this.current === undefined) return;
    for (const site of running) {
      const { member } = fleet.first.core(site);
      await (from === 'client'
        ? member.ask({ op: 'activate', activeRegistration })
        : member.teach({ activeRegistration }));
    }
  }
}
