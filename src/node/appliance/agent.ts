/**
 * The rules by which an appliance gets its PIN, keeps it, and passes it to the next image. `Machine` does what
 * needs a real host.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ShareCollector } from '#hsm/config';
import { writeAtomically } from '#platform/system';
import type { Statement } from '#protocol/attestation';
import { fail, type Id, type Secret } from '#protocol/base';
import * as v from '#protocol/schema';
import { signedImage } from './image.ts';
import { imagePcrsOf, measurementOf } from './measure.ts';
import { oneAtATime } from './one-at-a-time.ts';
import { type HeldPin, SealedPin } from './sealed-pin.ts';
import { filesSchema, parseSettings, type Settings, type SettingsFiles } from './settings.ts';
import type { Tpm } from './tpm.ts';

/** What the running node reports: its core has opened the token, it is ready, or the token refused the PIN. */
export type NodeEvent = 'open' | 'ready' | 'refused';

export interface Machine {
  /** Of the running image. */
  readonly serial: number;
  /** The agent's folder on the state disk. */
  readonly folder: string;
  log(line: string): void;
  /** Puts the settings where the node reads them. */
  apply(settings: Settings): void;
  /** Runs core and server, and starts them again if they end. */
  startNode(pin: Secret<string>, report: (event: NodeEvent) => void): void;
  stopNode(): Promise<void>;
  /** Stores a new image, and has the firmware try it at the next boot only. */
  stageImage(kernel: Buffer, root: AsyncIterable<Uint8Array>): Promise<void>;
  /** Has the firmware start the staged image from now on. */
  commitImage(): Promise<void>;
}

/** The node reads these by itself when they change. */
const RELOADED = /^tls\.pem$|\.(succession|shares)\.json$/;

export class Agent {
  readonly #machine: Machine;
  readonly #sealed: SealedPin;
  readonly #measurement: Id;
  readonly #inTurn = oneAtATime();
  #settings: Settings | undefined;
  #collector: ShareCollector | undefined;
  #held: HeldPin | undefined;
  #isOpen = false;
  /** Whether the node was ready in this boot, and all earlier seals have ended. */
  #isSettled = false;
  #isStaged = false;

  constructor(machine: Machine, tpm: Tpm) {
    this.#machine = machine;
    this.#sealed = new SealedPin(tpm, machine.folder);
    this.#measurement = measurementOf(tpm.imagePcrs);
  }

  /** Call it once, before the agent listens. */
  async boot(): Promise<void> {
    const { log } = this.#machine;
    log(`image ${this.#measurement}`);
    this.#held = await this.#sealed.open().catch((error: NodeJS.ErrnoException) => {
      log(`no sealed PIN opens: ${error.code === 'ENOENT' ? 'there is none for this image' : error.message}`);
      return undefined;
    });
    if (this.#read('trial') !== undefined && !this.#isOnTrial) {
      log('the new image did not get ready, so this one goes on');
      rmSync(this.#path('trial'));
    }
    try {
      const stored = this.#read('settings');
      if (stored !== undefined) this.#use(parseSettings(v.parse(filesSchema, JSON.parse(stored))));
    } catch (error) {
      log(`the stored settings are refused: ${(error as Error).message}`);
    }
  }

  get settings(): Settings {
    return (
      this.#settings ?? fail('missing', 'this appliance has no settings yet: holdfast appliance install')
    );
  }

  get statement(): Pick<Statement, 'state' | 'node' | 'terms'> {
    if (this.#settings === undefined) return { state: 'unconfigured' };
    const started = this.#isOpen ? 'running' : 'starting';
    return {
      state: this.#held ? started : 'custodians',
      node: this.#settings.node.id,
      terms: this.#settings.terms,
    };
  }

  get status() {
    const { state } = this.statement;
    const { given = [], needed = 0 } = this.#collector?.progress ?? {};
    return {
      image: this.#measurement,
      serial: this.#machine.serial,
      state,
      settled: this.#isSettled,
      given,
      needed,
    };
  }

  /** Stores new settings, and restarts the node if it must. @throws as `parseSettings` */
  install(files: SettingsFiles): Promise<void> {
    const settings = parseSettings(files);
    return this.#inTurn(async () => {
      const before = this.#settings?.files ?? {};
      const changed = Object.keys({ ...before, ...files }).filter((name) => before[name] !== files[name]);
      writeAtomically(this.#path('settings'), JSON.stringify(files));
      if (settings.terms === this.#settings?.terms && changed.every((name) => RELOADED.test(name))) {
        this.#settings = settings;
        return this.#machine.apply(settings);
      }
      await this.#machine.stopNode();
      this.#use(settings);
    });
  }

  /** Takes a custodian's share. @throws `not-allowed` if none is needed; `malformed` */
  take(share: string): Promise<void> {
    return this.#inTurn(async () => {
      const { terms, cards } = this.settings;
      if (this.#held !== undefined) fail('not-allowed', 'this node has its PIN already');
      this.#collector ??= new ShareCollector({ ...cards, pin: 'user' });
      const pin = await this.#collector.take(share);
      if (pin === undefined) return this.#machine.log('a custodian has come');
      this.#held = { pin, terms };
      this.#isSettled = false;
      this.#use(this.settings, true);
    });
  }

  /** Stages a signed image that is newer than this one, and seals the PIN for it. @throws `release-refused` */
  upgrade(note: string, kernel: Buffer, root: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#inTurn(async () => {
      const { releaseKeys, sealPin } = this.settings;
      const { serial, measurement } = signedImage(note, releaseKeys);
      const pcrs = imagePcrsOf(kernel);
      if (measurementOf(pcrs) !== measurement)
        fail('release-refused', 'the signature is for another image', { got: measurementOf(pcrs) });
      // Attack: the operator goes back to an image with a known flaw, whose signature is still good.
      if (serial <= this.#machine.serial)
        fail(
          'release-refused',
          `image ${serial} is not newer than image ${this.#machine.serial}, which runs`,
        );
      // The other partition has the only image that is known to work.
      if (this.#isOnTrial)
        fail('not-allowed', 'the running image is on trial itself, until its node is ready');
      await this.#machine.stageImage(kernel, root);
      // Before the seal: an image that has the PIN and is not on trial would end the old one's, and not replace it.
      writeAtomically(this.#path('trial'), measurement);
      if (this.#held && sealPin) await this.#sealed.keep(this.#held, pcrs);
      this.#isStaged = true;
    });
  }

  /** @param isNew whether custodians gave the PIN just now */
  #use(settings: Settings, isNew = false): void {
    const { log } = this.#machine;
    [this.#settings, this.#isOpen] = [settings, false];
    this.#collector?.clear();
    this.#collector = undefined;
    if (this.#held !== undefined && this.#held.terms !== settings.terms) {
      log('the custodians have not agreed to these settings');
      this.#held = undefined;
    }
    this.#machine.apply(settings);
    const held = this.#held;
    if (held === undefined) return log('waiting for custodians: holdfast custodian give --node');
    this.#machine.startNode(held.pin, (event) => {
      this.#inTurn(() => this.#handle(event, held, isNew)).catch((error: Error) => log(error.message));
    });
  }

  async #handle(event: NodeEvent, held: HeldPin, isNew: boolean): Promise<void> {
    if (held !== this.#held) return;
    const kept = this.settings.sealPin ? held : undefined;
    if (event === 'open') {
      this.#isOpen = true;
      if (isNew && kept) await this.#sealed.keep(kept);
    } else if (event === 'refused') {
      await this.#machine.stopNode();
      this.#held = undefined;
      this.#use(this.settings);
    } else if (!this.#isSettled && !this.#isStaged) {
      // In this order: the old image needs its seal for as long as the firmware may start it.
      if (this.#isOnTrial) await this.#machine.commitImage();
      rmSync(this.#path('trial'), { force: true });
      await this.#sealed.revokeOthers(kept);
      this.#isSettled = true;
      this.#machine.log('ready: no earlier seal of the PIN opens any more');
    }
  }

  get #isOnTrial(): boolean {
    return this.#read('trial') === this.#measurement;
  }

  #path(name: string): string {
    return join(this.#machine.folder, name);
  }

  #read(name: string): string | undefined {
    return existsSync(this.#path(name)) ? readFileSync(this.#path(name), 'utf8') : undefined;
  }
}
