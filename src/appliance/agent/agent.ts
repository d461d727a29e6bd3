/**
 * The agent of an appliance: obtains the HSM token's PIN, keeps it sealed to the TPM, and passes it to the next
 * image. `Machine` does the I/O that needs a real host. In TPM custody, custody/machine.ts makes the decisions.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ShareCollector } from '#hsm/config';
import type { TakeoverPort } from '#node/host-agent';
import { oneAtATime, writeAtomically } from '#platform/system';
import type { Statement } from '#protocol/attestation';
import { fail, type Id, isoSeconds, Secret, systemClock } from '#protocol/base';
import * as v from '#protocol/schema';
import { type Taking, takingSchema } from '../custody/first-state.ts';
import type { Event } from '../custody/machine.ts';
import { requireWithin } from '../custody/sealed-policy.ts';
import { policyOf, type Slot, slotSchema } from '../custody/state.ts';
import { signedImage } from '../image/image.ts';
import { imagePcrsOf, measurementOf, programsOf } from '../image/measure.ts';
import { type Problem, problemOf, Unopened } from '../seal/problem.ts';
import type { HeldPin } from '../seal/seal-file.ts';
import { SealedPin } from '../seal/sealed-pin.ts';
import { filesSchema, parseSettings, type Settings, type SettingsFiles } from '../settings/settings.ts';
import type { Tpm } from '../tpm/tpm.ts';
import { Anchor } from './anchor.ts';
import { custodyCalls } from './custody-calls.ts';
import { Custody, type TokenMachine } from './custody-driver.ts';
import { type Call, tokenCalls } from './token-calls.ts';

/**
 * The events that the running node reports: its core has opened the token, it is ready, or the token refused the
 * PIN.
 */
export type NodeEvent = 'open' | 'ready' | 'refused';

export interface Machine extends TokenMachine {
  /** The serial number of the running image. */
  readonly serial: number;
  /** Puts the settings where the node reads them. */
  apply(settings: Settings, storage: Slot['storage'] | undefined): void;
  /** Runs the node's core and server, and restarts them if they exit. */
  startNode(pin: Secret<string>, report: (event: NodeEvent) => void): void;
  stopNode(): Promise<void>;
  /** Stores a new image, and has the firmware try it at the next boot only. */
  stageImage(kernel: Buffer, root: AsyncIterable<Uint8Array>): Promise<void>;
  /** Has the firmware start the staged image from now on. */
  commitImage(): Promise<void>;
}

/** The files that the node reloads when they change, without a restart. */
const RELOADED = /^tls\.pem$|\.(succession|shares)\.json$/;

const RENEWAL = 'renew-token-disk';

const serving = (settings: Settings): Event => ({ kind: 'serve', settings, time: isoSeconds(systemClock()) });

function callNamed(calls: Readonly<Record<string, Call>>, name: string): Call {
  const call = Object.hasOwn(calls, name) ? calls[name] : undefined;
  return call ?? fail('not-allowed', `nobody may ask an appliance for ${name}`);
}

export class Agent {
  readonly anchor: Anchor;
  readonly takeover: TakeoverPort = {
    lastTakeover: async () => ({ lacking: this.#custody.required.lacking }),
    tookOver: (lacking) => this.#custody.apply({ kind: 'took-over', lacking: Number(lacking) }),
  };
  readonly #custody: Custody;
  readonly #machine: Machine;
  readonly #tpm: Tpm;
  readonly #sealed: SealedPin;
  readonly #measurement: Id;
  readonly #inTurn = oneAtATime();
  #settings: Settings | undefined;
  #collector: ShareCollector | undefined;
  #held: HeldPin | undefined;
  /** Why a seal or the token did not open in this boot. */
  #problem: Problem | undefined;
  /** Whether a seal or token failed to open, and custodians cannot help. The host then changes nothing. */
  #isLost = false;
  #isOpen = false;
  /** Whether the node has become ready in this boot, and all earlier seals have been invalidated. */
  #isSettled = false;
  #isStaged = false;

  constructor(machine: Machine, tpm: Tpm) {
    this.#machine = machine;
    this.#tpm = tpm;
    this.#sealed = new SealedPin(tpm, machine.folder);
    this.#measurement = measurementOf(tpm.boot.imagePcrs);
    const monotonicMs = (): number => performance.now();
    this.#custody = new Custody({
      machine,
      tpm,
      monotonicMs,
      onStopped: () => this.#stopForGood(),
    });
    this.anchor = new Anchor(
      (change) => this.#custody.apply({ kind: 'count', change }),
      monotonicMs,
      systemClock,
    );
  }

  /** Call it once, before the agent listens. */
  async boot(): Promise<void> {
    const { log } = this.#machine;
    log(`image ${this.#measurement}`);
    await this.#unseal();
    if (this.#custody.state) await this.#openToken();
    if (this.#isLost) return;
    if (this.#read('trial') !== undefined && !this.#isOnTrial) {
      log('the new image did not get ready, so this one goes on');
      rmSync(this.#path('trial'));
    }
    try {
      const stored = this.#read('settings');
      if (stored !== undefined)
        await this.#use(this.#permitted(parseSettings(v.parse(filesSchema, JSON.parse(stored)))));
      // A spare runs no node that could become ready. So its upgrade is committed as soon as its token answers.
      else if (this.#custody.state?.images)
        await this.#custody.use((token) => token.describe()).then(() => this.#settle());
    } catch (error) {
      log(`no node starts: ${(error as Error).message}`);
    }
  }

  async #unseal(): Promise<void> {
    let isCustody = false;
    try {
      const opened = await this.#sealed.open();
      isCustody = opened.sealedFor === 'custody';
      if (isCustody) await this.#custody.restore(opened);
      else this.#held = opened;
    } catch (error) {
      await this.#tpm.endUnsealing();
      const { labels } = this.#sealed;
      if (labels.length === 0) return;
      this.#problem = problemOf(error);
      // Only a host in TPM custody can have a seal and no settings.
      this.#isLost =
        isCustody || labels.some((label) => label?.isCustody) || this.#read('settings') === undefined;
      this.#machine.log(`no sealed PIN opens: ${this.#problem.message}`);
    }
  }

  async #openToken(): Promise<void> {
    try {
      await this.#custody.open(this.#read(RENEWAL) !== undefined);
      rmSync(this.#path(RENEWAL), { force: true });
    } catch (error) {
      this.#machine.log(`the token does not open: ${(error as Error).message}`);
      if (error instanceof Unopened) [this.#problem, this.#isLost] = [error.problem, true];
    }
  }

  /**
   * Requests that the next boot recreates the on-disk token's partition from its copy. The token loses its
   * counters.
   */
  requestTokenRepair(): void {
    if (this.#problem?.cause !== 'token-disk')
      fail('not-allowed', "this host has found no fault in its token's partition");
    writeAtomically(this.#path(RENEWAL), '');
  }

  /**
   * Runs requests one at a time. A `lost` host refuses them: they could overwrite a seal that may still open at a
   * later boot.
   */
  #request<T>(work: () => Promise<T>): Promise<T> {
    return this.#inTurn(async () =>
      this.#isLost
        ? fail('not-allowed', `this host has a token that it cannot open now: ${this.#problem?.message}`)
        : work(),
    );
  }

  get settings(): Settings {
    return (
      this.#settings ?? fail('missing', 'it has no settings yet: holdfast appliance install NODE --key KEY')
    );
  }

  get statement(): Pick<Statement, 'state' | 'node' | 'terms' | 'custody' | 'login'> {
    if (this.#isLost) return { state: 'lost' };
    const custody = this.#custody.statement;
    if (this.#settings === undefined) return { state: 'unconfigured', custody };
    const started = this.#isOpen ? 'running' : 'starting';
    const without = this.#settings.custody || this.#custody.state ? 'lost' : 'custodians';
    return {
      custody,
      state: this.#held ? started : without,
      node: this.#settings.node.id,
      terms: this.#settings.sealedPolicyDigest,
      login: this.#settings.login,
    };
  }

  get status() {
    const { state, custody } = this.statement;
    const { given = [], needed = 0 } = this.#collector?.progress ?? {};
    return {
      image: this.#measurement,
      serial: this.#machine.serial,
      state,
      settled: this.#isSettled || (this.#settings === undefined && custody !== undefined && !this.#isOnTrial),
      custody,
      problem: this.#held ? undefined : this.#problem,
      allowances: this.#custody.state && this.anchor.allowances(this.#custody.state.counters),
      given,
      needed,
    };
  }

  /** Stores new settings, and restarts the node if it must. @throws as `parseSettings` */
  install(files: SettingsFiles): Promise<void> {
    return this.#request(async () => {
      const settings = this.#permitted(parseSettings(files));
      const before = this.#settings?.files ?? {};
      const changed = Object.keys({ ...before, ...files }).filter((name) => before[name] !== files[name]);
      writeAtomically(this.#path('settings'), JSON.stringify(files));
      // File names are not enough. The operator could keep an issuer's keys in a file that matches RELOADED.
      // Without a restart, quotes would then show other keys than the core uses.
      const isSame =
        settings.sealedPolicyDigest === this.#settings?.sealedPolicyDigest &&
        settings.login.digest === this.#settings.login.digest;
      if (isSame && changed.every((name) => RELOADED.test(name))) {
        this.#settings = settings;
        return this.#machine.apply(settings, this.#custody.state?.slot.storage);
      }
      await this.#machine.stopNode();
      await this.#use(settings);
    });
  }

  /** Takes a custodian's share. @throws `not-allowed` if none is needed; `malformed` */
  take(share: string): Promise<void> {
    return this.#request(async () => {
      const { sealedPolicyDigest, cards } = this.settings;
      if (this.#held !== undefined) fail('not-allowed', 'this node has its PIN already');
      if (this.statement.state === 'lost') fail('not-allowed', 'no card opens the token of this node');
      this.#collector ??= new ShareCollector({ ...cards, pin: 'user' });
      const pin = await this.#collector.take(share);
      if (pin === undefined) return this.#machine.log('a custodian has come');
      this.#held = { pin, sealedFor: sealedPolicyDigest };
      this.#isSettled = false;
      await this.#use(this.settings, true);
    });
  }

  /** Handles a call from a ceremony (token-calls.ts). @param approval the secret that the custodians' cards hold */
  call(name: string, argument: unknown, approval: string): Promise<unknown> {
    return this.#request(async () => {
      if (name === 'readSlot') return this.#readSlot(v.decodeJson(slotSchema, argument, 'the slot'));
      if (name === 'take')
        return this.#takeToken(v.decodeJson(takingSchema, argument, 'the token'), approval);
      if (this.#custody.requireApproval(approval).pending) await this.#custody.open();
      return callNamed(tokenCalls(this.#custody), name)(argument);
    });
  }

  /** Handles a call that the operator may make without custodians (custody-calls.ts). */
  ask(name: string, argument: unknown): Promise<unknown> {
    return this.#request(async () => callNamed(custodyCalls(this.#custody, this.anchor), name)(argument));
  }

  async #readSlot(slot: Slot): Promise<unknown> {
    const { state } = this.#custody;
    const label = state?.slot.label ?? this.#settings?.config.token.label ?? slot.label;
    if (label !== slot.label)
      fail('not-allowed', `this appliance is for the token ${label}: write its disk anew`);
    if (state?.pending) await this.#custody.open();
    const token = this.#machine.token(slot, '');
    return token.readSlot().finally(() => token.close());
  }

  async #takeToken(taking: Taking, approval: string): Promise<void> {
    const settings = this.#settings;
    // The seal may still open under other firmware, or from a newer disk. Taking a token would invalidate it for good.
    if (settings?.custody && !this.#custody.state)
      fail('not-allowed', 'the TPM may still hold the PIN of this token');
    await this.#readSlot(taking.slot);
    if (settings)
      requireWithin(settings, taking.binding ?? fail('not-allowed', 'this appliance has a node already'));
    await this.#machine.stopNode();
    try {
      await this.#custody.take(taking, approval);
      await this.#custody.open();
    } finally {
      if (settings) await this.#use(settings);
    }
  }

  /** @throws `not-allowed` */
  #permitted(settings: Settings): Settings {
    if (settings.custody?.isSpare)
      fail('not-allowed', 'a spare gets settings when it takes over: holdfast deploy replace NODE --dead');
    if (this.#custody.state) this.#custody.check(serving(settings));
    return settings;
  }

  async #stopForGood(): Promise<void> {
    await this.#machine.stopNode();
    this.#settings = undefined;
    this.#held = undefined;
    rmSync(this.#path('settings'), { force: true });
  }

  /** Stages a signed image that is newer than this one, and seals the PIN for it. @throws `release-refused` */
  upgrade(note: string, kernel: Buffer, root: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#request(async () => {
      const { state } = this.#custody;
      const { serial, measurement } = signedImage(
        note,
        state ? policyOf(state).releaseKey : this.settings.releaseKeys,
      );
      const pcrs = imagePcrsOf(kernel);
      const staging: Event = { kind: 'stage', imagePcrs: pcrs, programs: programsOf(kernel) };
      if (state) this.#custody.check(staging);
      if (measurementOf(pcrs) !== measurement)
        fail('release-refused', 'the signature is for another image', { got: measurementOf(pcrs) });
      // Signatures do not expire. Without this check, the operator could go back to an image with a known flaw.
      if (serial <= this.#machine.serial)
        fail(
          'release-refused',
          `image ${serial} is not newer than image ${this.#machine.serial}, which runs`,
        );
      // Staging overwrites the other partition, which during a trial holds the only image that is known to work.
      if (this.#isOnTrial)
        fail('not-allowed', 'the running image is on trial itself, until its node is ready');
      await this.#machine.stageImage(kernel, root);
      // Mark the trial before sealing for the new image. If that image got the PIN without the mark, it would
      // invalidate the old image's seal, but leave the old image as the one that the firmware boots.
      writeAtomically(this.#path('trial'), measurement);
      if (state) await this.#custody.apply(staging);
      else if (this.#held && this.settings.sealPin)
        await this.#sealed.keep(this.#held, pcrs, staging.programs);
      this.#isStaged = true;
    });
  }

  /** @param isNew whether custodians gave the PIN just now */
  async #use(settings: Settings, isNew = false): Promise<void> {
    const { log } = this.#machine;
    if (this.#custody.state) await this.#custody.apply(serving(settings));
    [this.#settings, this.#isOpen] = [settings, false];
    this.#collector?.clear();
    this.#collector = undefined;
    const { state } = this.#custody;
    this.#custody.close();
    if (state) this.#held = state.pending ? undefined : { pin: new Secret(state.pin), sealedFor: 'custody' };
    else if (this.#held !== undefined && this.#held.sealedFor !== settings.sealedPolicyDigest) {
      log('the custodians have not agreed to these settings');
      this.#held = undefined;
    }
    this.#machine.apply(settings, state?.slot.storage);
    const held = this.#held;
    if (this.statement.state === 'lost')
      return log('nothing opens the token: holdfast appliance status NODE');
    if (held === undefined) return log('waiting for custodians: holdfast custodian give --node NODE');
    this.#machine.startNode(held.pin, (event) => {
      this.#inTurn(() => this.#handle(event, held, isNew)).catch((error: Error) => log(error.message));
    });
  }

  async #handle(event: NodeEvent, held: HeldPin, isNew: boolean): Promise<void> {
    if (held !== this.#held) return;
    if (event === 'open') {
      this.#isOpen = true;
      if (isNew && this.settings.sealPin) await this.#sealed.keep(held);
    } else if (event === 'refused') {
      await this.#machine.stopNode();
      this.#held = undefined;
      if (!this.#custody.state) await this.#use(this.settings);
    } else if (!this.#isSettled && !this.#isStaged) await this.#settle();
  }

  async #settle(): Promise<void> {
    // Commit the image before invalidating seals: the old image needs its seal while the firmware may still boot
    // it.
    if (this.#isOnTrial) await this.#machine.commitImage();
    rmSync(this.#path('trial'), { force: true });
    if (this.#custody.state) await this.#custody.apply({ kind: 'settle' });
    else await this.#sealed.revokeOthers(this.settings.sealPin ? this.#held : undefined);
    this.#isSettled = true;
    this.#machine.log('ready: no earlier seal of the PIN opens any more');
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
