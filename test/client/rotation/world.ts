/** Simulates an owner with two devices and a thief, and checks the invariants of docs/spec/rotation.md. */
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { ownerOf } from '#protocol/client';
import { generateKey, HoldfastError, type Rotated, type Vault } from '../../../src/client/index.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { memoryTexts } from '../../../src/client/vault/device-state/versioned-json.ts';
import { SoftwareAuthenticator } from '../authenticator.ts';
import { DAY_MS, PIN } from '../device.ts';
import {
  activeRegistrations,
  addPasskey,
  attempt,
  connectThrough,
  interruptAfter,
  invite,
  type Request,
  SEED,
  secret,
} from './account.ts';
import { type Attack, DESTRUCTIVE_ACTIONS, QUIET_ACTIONS, Thief } from './thief.ts';

export type Rotate = (
  vault: Vault,
  key: string,
  passcode: string,
) => Promise<Pick<Rotated, 'key' | 'unfinished'>>;

export const OWNER_CALLS = [
  'store',
  'setSecret',
  'addRecoveryCode',
  'addPasskey',
  'addContact',
  'removeContact',
  'cancel',
  'cancelAsOwner',
  'removeCode',
  'move',
  'read',
  'recover',
] as const;

interface OnDevice {
  readonly device: number;
  /** The number of writes after which the call is interrupted. */
  readonly writesMax?: number | undefined;
}

export type Step =
  | ({ readonly kind: 'call'; readonly call: (typeof OWNER_CALLS)[number] } & OnDevice)
  | ({
      readonly kind: 'rotate';
      readonly meanwhile?: (Attack & { readonly atRequest: number }) | undefined;
    } & OnDevice)
  | ({ readonly kind: 'attack' } & Attack)
  | { readonly kind: 'steal' | 'week' | 'new fleet' }
  /** Stops this node. With 0, all nodes are up. */
  | { readonly kind: 'down'; readonly node: number };

export class World {
  readonly #fleet = new MemoryFleet();
  readonly #rotate: Rotate;
  /** The key that the passcode opened last. */
  #key = generateKey();
  /** The passcode that worked last, and a newer one that may be active. */
  #passcodes = [PIN];
  #names = 0;
  readonly #devices = [0, 1].map(() => ({ storage: memoryTexts(), key: this.#key }));
  /** Each key that was ever active. A backup may have been made with any of them. */
  readonly #usedKeys = new Set<string>();
  readonly #secrets = new Map([['seed', SEED]]);
  /** The owner's recovery code and passkey, while they must work. */
  #methods: { code?: string | undefined; authenticators?: SoftwareAuthenticator } = {};
  /** The arguments of a rotation that has not returned. */
  #begun: readonly [key: string, passcode: string] | undefined;
  readonly #thief = new Thief(this.#fleet, this.#key, PIN);
  #isRevoked = false;
  /** The thief acted first. Then the only promise is that no rotation reports a false success. */
  #isTaken = false;

  constructor(rotate: Rotate) {
    this.#rotate = rotate;
  }

  /**
   * Runs the steps, and checks the invariants after each.
   * @returns whether the account was still the owner's in the end
   */
  async run(steps: readonly Step[]): Promise<boolean> {
    const vault = await this.#connect({ device: 0 });
    await vault.store(PIN, this.#key);
    await vault.setSecret(this.#key, 'seed', SEED);
    this.#usedKeys.add(this.#key);
    for (const step of [...steps, { kind: 'rotate', device: 1 } as const]) {
      await this.#perform(step);
      if (!this.#isTaken) await this.#checkOwner();
    }
    return !this.#isTaken;
  }

  async #perform(step: Step): Promise<unknown> {
    switch (step.kind) {
      case 'call':
        return this.#call(step);
      case 'rotate':
        return this.#rotateOn(step);
      case 'attack':
        return this.#isRevoked ? this.#checkPowerless([step]) : this.#attack(step);
      case 'steal':
        if (this.#begun !== undefined) return;
        this.#isRevoked = false;
        return Object.assign(this.#thief, { key: this.#key, passcode: this.#passcodes[0] });
      case 'week':
        // A request made with only a login succeeds unless the owner cancels it.
        if (this.#isRevoked) await (await this.#connect({ device: 0 })).cancel(this.#key);
        return this.#fleet.advance(7 * DAY_MS);
      case 'new fleet':
        return this.#fleet.replace();
      case 'down':
        this.#fleet.start(1, 2, 3);
        return step.node > 0 && this.#fleet.stop(step.node);
    }
  }

  #connect({ device, writesMax }: OnDevice, also?: () => unknown): Promise<Vault> {
    const interrupting = interruptAfter(writesMax ?? Number.POSITIVE_INFINITY);
    const before = async (request: Request) => {
      await also?.();
      interrupting(request);
    };
    return connectThrough(this.#fleet, before, { storage: this.#devices[device]!.storage });
  }

  #newPasscode(): string {
    this.#passcodes.unshift(`lantern orchard ${7919 * ++this.#names}`);
    return this.#passcodes[0]!;
  }

  /** Makes one of the owner's calls, on a device whose key may have been rotated out. */
  async #call(step: Step & { kind: 'call' }): Promise<void> {
    const [vault, device] = [await this.#connect(step), this.#devices[step.device]!];
    const [{ key }, name] = [device, `name ${++this.#names}`];
    const calls = {
      store: () =>
        vault.store(this.#begun && key !== this.#begun[0] ? this.#begun[1] : this.#newPasscode(), key),
      setSecret: async () => {
        await vault.setSecret(key, name, Uint8Array.of(this.#names));
        this.#secrets.set(name, Uint8Array.of(this.#names));
      },
      addRecoveryCode: async () => {
        this.#methods.code = undefined;
        this.#methods.code = await vault.addRecoveryCode(key);
        this.#thief.codes.push(...(key === this.#thief.key ? [this.#methods.code] : []));
      },
      addPasskey: async () => {
        const authenticators = new SoftwareAuthenticator();
        await addPasskey(vault, key, name, authenticators);
        if (key === this.#key) this.#methods.authenticators = authenticators;
      },
      addContact: () => invite(vault, key, 'Carol'),
      removeContact: () => vault.removeContact(key, 'Carol'),
      cancel: () => vault.cancel(key),
      cancelAsOwner: () => vault.account.cancel(ownerOf(secret(key))),
      removeCode: async () => {
        this.#methods.code = undefined;
        const code = (await vault.account.methods()).find(({ method }) => method.kind === 'recovery-code');
        if (code && key === this.#key) await vault.account.remove(code, ownerOf(secret(key)));
      },
      move: () => vault.move(key),
      read: () =>
        Promise.all(
          [
            vault.status(),
            vault.prepare(),
            vault.announced(),
            vault.account.overview(),
            vault.account.lastRotation(),
            vault.contacts(key),
            vault.checkPasscode(PIN, key),
          ].map(attempt<unknown>),
        ),
      recover: async () => {
        device.key = Object(await vault.recover(this.#passcodes[0]!)).key ?? key;
      },
    };
    await attempt<unknown>(calls[step.call]());
  }

  async #attack(attack: Attack): Promise<void> {
    const contents = async () =>
      (await activeRegistrations(this.#fleet))
        .filter(({ core }) => ['passcode', 'secrets', 'key-history'].includes(core.place.method.kind))
        .map(({ core }) => Buffer.from(core.unlockKey).toString('hex'));
    const before = new Set(await contents());
    await this.#thief.act(attack);
    this.#methods = {};
    // Even a quiet attack may send an activation that the thief's device has kept.
    if (attack.action !== 'move') this.#isTaken ||= !isDeepStrictEqual(before, new Set(await contents()));
  }

  async #rotateOn(step: Step & { kind: 'rotate' }): Promise<void> {
    this.#begun ??= [this.#key, this.#newPasscode()];
    const [old, passcode] = this.#begun;
    this.#passcodes = [...new Set([passcode, ...this.#passcodes])];
    if (old === this.#key) this.#methods = {};
    const { meanwhile } = step;
    let requests = 0;
    const vault = await this.#connect(
      step,
      () => ++requests === meanwhile?.atRequest && this.#attack(meanwhile),
    );
    let done = await attempt(this.#rotate(vault, old, passcode));
    if (done instanceof HoldfastError && done.code === 'cooling-off' && !this.#isRevoked) {
      // Votes for the thief's own key block the old key for an hour.
      this.#fleet.advance(3_600_000);
      done = await attempt(this.#rotate(vault, old, passcode));
    }
    if (done instanceof HoldfastError || done.unfinished.length > 0) {
      const isExcused = this.#isTaken || step.writesMax !== undefined || meanwhile !== undefined;
      // Nothing deletes at once what only the thief's own key holds in a fleet that the account has left.
      const isReported =
        !(done instanceof HoldfastError) &&
        done.unfinished.every(({ secondsLeft }) => secondsLeft !== undefined);
      if (!isExcused && !isReported)
        expect.fail(
          `invariant 4: the call does not finish: ${done instanceof Error ? done.message : JSON.stringify(done)}`,
        );
      return;
    }
    if (this.#isTaken) for (const promised of [this.#secrets, this.#usedKeys]) promised.clear();
    this.#usedKeys.add(old);
    this.#devices[step.device]!.key = done.key;
    [this.#key, this.#passcodes, this.#begun] = [done.key, [passcode], undefined];
    [this.#isRevoked, this.#isTaken] = [true, false];
    await this.#checkPowerless([...DESTRUCTIVE_ACTIONS, ...QUIET_ACTIONS].map((action) => ({ action })));
    expect(await (await this.#fleet.connect('alice')).recover(passcode), 'the success is true').toMatchObject(
      { key: done.key },
    );
  }

  async #checkPowerless(attacks: readonly Attack[]): Promise<void> {
    const before = await activeRegistrations(this.#fleet);
    const stolen = [this.#thief.key, this.#thief.ownKey].map((key) => ownerOf(secret(key)).publicKey);
    for (const { core } of before.filter(({ core }) => core.place.method.kind !== 'key-history'))
      expect(stolen, 'invariant 1: no slot names a key of the thief').not.toContainEqual(core.ownerKey);
    for (const attack of attacks)
      expect(await this.#thief.act(attack), `invariant 2: ${attack.action} gives no key`).toBeUndefined();
    const digests = (all: typeof before) => all.map(({ digest }) => digest);
    expect(digests(await activeRegistrations(this.#fleet)), 'invariant 1: the thief changes nothing').toEqual(
      digests(before),
    );
  }

  /** Checks on a new device that the owner still has all that was promised. */
  async #checkOwner(): Promise<void> {
    const vault = await this.#fleet.connect('alice');
    let got = await vault.recover(this.#passcodes[0]!);
    while (got.kind !== 'opened' && this.#passcodes.length > 1) {
      this.#passcodes.shift();
      got = await vault.recover(this.#passcodes[0]!);
    }
    if (got.kind !== 'opened') return expect.fail(`invariant 4: no passcode opens: ${got.kind}`);
    const { key } = got;
    this.#key = key;
    this.#passcodes.length = 1;
    const keys = [key, ...(await vault.earlierKeys(key))];
    expect(keys, 'invariant 3: earlier keys').toEqual(expect.arrayContaining([...this.#usedKeys.add(key)]));
    expect([...(await vault.secrets(key))], 'invariant 3: secrets').toEqual(
      expect.arrayContaining([...this.#secrets]),
    );
    for (const one of new Set([...this.#devices.map((device) => device.key), this.#thief.key])) {
      const state = one === key ? 'current' : 'replaced';
      expect(await vault.checkKey(one), 'invariant 5').toBe(state);
      expect(await vault.account.checkOwner(ownerOf(secret(one))), 'invariant 5').toBe(state);
    }
    const { code, authenticators } = this.#methods;
    if (code) expect(await vault.recoverWithCode(code), 'the code works').toMatchObject({ key });
    if (authenticators)
      expect(await vault.recoverWithPasskey({ authenticators }), 'the passkey works').toMatchObject({ key });
  }
}
