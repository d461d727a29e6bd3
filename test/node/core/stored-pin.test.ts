/**
 * The invariants of docs/spec/token.md, "A stored PIN", on generated lives of a host. The token is a model, because SoftHSM can neither
 * hang nor count wrong PINs. test/docs/stored-pin.test.ts has real tokens and hosts.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterAll, expect, test, vi } from 'vitest';
import { readPinStoreStatus } from '../../../src/hsm/pin/store-status.ts';
import type { Config } from '../../../src/node/core/config/config.ts';
import { prepareAutoUnlock } from '../../../src/node/core/pin-store/auto-unlock.ts';
import { pinStoreConfig } from '../../../src/node/core/pin-store/config.ts';
import { StoredPin } from '../../../src/node/core/pin-store/stored-pin.ts';
import type { PinStore } from '../../../src/node/core/pin-store/stores.ts';
import { HoldfastError, Secret } from '../../../src/protocol/exports/base.ts';
import * as v from '../../../src/protocol/exports/schema.ts';

const root = mkdtempSync(join(tmpdir(), 'holdfast-stored-pin-'));
afterAll(() => rmSync(root, { recursive: true }));

const ignore = () => undefined;
const log = { info: ignore, warn: ignore, error: ignore, dropped: 0 };
const refusal = () => new HoldfastError('pin-refused', 'refused', { call: 'C_Login', returned: '0xa0' });
const outage = (call: string) => new HoldfastError('token-unavailable', 'away', { call });

type Fault = 'none' | 'power cut' | 'vague answer' | 'HSM away' | 'full disk';

class Host {
  readonly folder = mkdtempSync(join(root, 'host-'));
  readonly dataDir = join(this.folder, 'core');
  readonly socket = join(this.folder, 'custodians');
  name = 'node-1';
  store = join(this.folder, 'pin');
  protection: string | undefined = 'disk';
  /** Ceremonies are named after the PIN that their cards give. */
  ceremony = 'secret-0';
  tokenPin = 'secret-0';
  died = Promise.withResolvers<unknown>();
  #stop = new AbortController();

  stop(): void {
    this.#stop.abort();
  }

  async start(custodiansCome: boolean, fault: Fault = 'none') {
    this.stop();
    this.#stop = new AbortController();
    this.died = Promise.withResolvers();
    const result = { asked: false, tried: false, isStored: false };
    const autoUnlock = prepareAutoUnlock(this.#config(), log, this.#stop.signal);
    if (autoUnlock === undefined) return { ...result, asked: true };

    // Files are written under this name first.
    const obstacle = join(this.dataDir, 'stored-pin.key.new');
    if (fault === 'full disk') mkdirSync(obstacle, { recursive: true });
    const fromCustodians = async () => {
      result.asked = true;
      if (!custodiansCome) throw new Error('nobody comes');
      return new Secret(this.ceremony);
    };
    const open = async (pin: Secret<string>) => {
      if (fault === 'HSM away') throw outage('C_OpenSession');
      result.tried = true;
      if (fault === 'power cut') await new Promise(ignore);
      if (fault === 'vague answer') throw outage('C_Login');
      if (pin.reveal() !== this.tokenPin) throw refusal();
      return { died: this.died.promise };
    };
    autoUnlock
      .obtain(fromCustodians)
      .then((pin) => autoUnlock.logIn(pin, () => open(pin)))
      .catch(ignore);
    await setImmediate();
    rmSync(obstacle, { recursive: true, force: true });
    return { ...result, isStored: readPinStoreStatus(this.socket)?.state === 'stored' };
  }

  #config() {
    const { protection, socket, ceremony, dataDir } = this;
    return {
      self: this.name,
      core: { dataDir },
      token: { label: this.name, pin: { custodians: { socket, ceremony } } },
      pinStore: protection && { protection, file: this.store },
    } as unknown as Config;
  }
}

const faults = fc.constantFrom<Fault>('none', 'none', 'power cut', 'vague answer', 'HSM away', 'full disk');
const event = fc.oneof(
  { weight: 12, arbitrary: fc.constant('reboot') },
  {
    weight: 5,
    arbitrary: fc.constantFrom(
      'new PIN',
      'reconnect',
      'install',
      'disk',
      'tpm',
      'never',
      'lose store',
      'lose folder',
    ),
  },
);

test('a host with a stored PIN asks for custodians only if the PIN was lost or changed, or two logins were left unfinished', async () => {
  const steps = fc.array(fc.tuple(event, fc.boolean(), faults), { minLength: 25, maxLength: 30 });
  await fc.assert(
    fc.property(steps, async (life) => {
      const host = new Host();
      let isStored = (await host.start(true)).isStored;
      let isRunning = true;
      let unfinished = 0;
      expect(isStored).toBe(true);
      for (const [at, [what, custodiansCome, fault]] of life.entries()) {
        const before = `${host.ceremony} ${host.protection}`;
        if (what === 'new PIN' || what === 'reconnect') host.tokenPin = `secret-${at + 1}`;
        if (what === 'install') host.ceremony = host.tokenPin;
        if (what === 'disk' || what === 'tpm') host.protection = what;
        if (what === 'never') host.protection = undefined;
        if (what === 'lose store') rmSync(host.store, { force: true });
        if (what === 'lose folder') rmSync(host.dataDir, { recursive: true, force: true });
        if (what === 'reconnect' && isRunning) {
          host.died.resolve(refusal());
          await setImmediate();
          isStored = false;
        }
        if (what.startsWith('lose') || before !== `${host.ceremony} ${host.protection}`) isStored = false;

        const start = await host.start(custodiansCome, fault);
        expect(start.asked).toBe(!isStored || unfinished >= 2);
        if (!start.asked && fault === 'full disk') expect(start.tried).toBe(false);
        const isAnswered = start.tried && (fault === 'none' || fault === 'full disk');
        isRunning = isAnswered && host.ceremony === host.tokenPin;
        if (!isRunning || fault === 'none') expect(start.isStored).toBe(isRunning);
        if (isAnswered) [isStored, unfinished] = [start.isStored, 0];
        else if (start.tried) unfinished += 1;
        if (existsSync(host.store)) expect(readFileSync(host.store, 'utf8')).not.toMatch(/secret|c2VjcmV0/);
      }
    }),
    { numRuns: process.env['HOLDFAST_LONG'] === '1' ? 2000 : 60 },
  );
});

test("a PIN store that holds one site's PIN refuses another site's", async () => {
  const [first, second] = [new Host(), new Host()];
  Object.assign(second, { name: 'node-2', store: first.store });
  await first.start(true);
  await second.start(true);
  expect(readPinStoreStatus(second.socket)).toEqual({
    state: 'failed',
    why: expect.stringContaining('has the PIN of node-1'),
  });
  expect(await first.start(false)).toMatchObject({ asked: false, isStored: true });
});

test.each(['pin', 'core/stored-pin.key'])('custodians repair a damaged %s', async (file) => {
  const host = new Host();
  await host.start(true);
  writeFileSync(join(host.folder, file), '\0\0\0');
  expect(await host.start(true)).toMatchObject({ asked: true, isStored: true });
  expect(await host.start(false)).toMatchObject({ asked: false });
});

test("stopping the core resets the PIN store's status to pending", async () => {
  const host = new Host();
  await host.start(true);
  host.stop();
  expect(readPinStoreStatus(host.socket)).toEqual({ state: 'pending' });
});

function saveTo(store: PinStore): Promise<void> {
  const { dataDir, name, ceremony } = new Host();
  const stored = new StoredPin(dataDir, store, { node: name, token: name, ceremony, protection: 'disk' });
  stored.recordConsent();
  return stored.save(new Secret(ceremony));
}

test.each([true, false])(
  'an unreadable PIN store is overwritten only if it cannot be shared (mayBeShared: %s)',
  async (mayBeShared) => {
    const write = vi.fn();
    const read = () => Promise.reject(new Error('unreadable'));
    await expect(saveTo({ read, write, mayBeShared })).rejects.toThrow('unreadable');
    expect(write).toHaveBeenCalledTimes(mayBeShared ? 0 : 1);
  },
);

test('a PIN store that silently drops the PIN is detected', async () => {
  const store = { read: async () => '', write: vi.fn(), mayBeShared: true };
  await expect(saveTo(store)).rejects.toThrow('does not return what it was given');
});

test.each(['file', 'kubernetesSecret'])('a %s cannot claim the protection of a TPM', (store) => {
  expect(() => v.parse(pinStoreConfig, { protection: 'disk', [store]: 'pin' })).not.toThrow();
  expect(() => v.parse(pinStoreConfig, { protection: 'tpm', [store]: 'pin' })).toThrow();
});
