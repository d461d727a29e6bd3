/**
 * Tests that a transient failure outside the SDK gives a retryable error, and that the same call works
 * afterwards.
 */
import './fast-crypto.ts';
import { describe, expect, it, vi } from 'vitest';
import { PASSCODE } from '#protocol/registration';
import {
  type ConnectOptions,
  connect,
  generateKey,
  HoldfastError,
  isRetryable,
  type Vault,
} from '../../src/client/index.ts';
import { memoryStorage } from '../../src/client/platforms/node/history/main.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { memoryTexts } from '../../src/client/vault/device-state/versioned-json.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { nonceFor } from '../../src/client/vault/login/id-token.ts';
import { sample, stride } from '../sweep.ts';
import { openMarking } from './history/site.ts';

const [PIN, NEW_PIN, KEY] = ['830947', '551902', generateKey()];
const EXCHANGE = 'https://exchange.invalid';
const HOUR_MS = 3_600_000;
const PARTS = ['fleet', 'login', 'exchange', 'storage', 'bucket'] as const;
type Part = (typeof PARTS)[number];

const jwt = (claims: object) => `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.c`;
const partOf = (token: string, at: number) =>
  JSON.parse(Buffer.from(token.split('.')[at]!, 'base64url').toString());

/** A device whose login returns an ID token, and whose token exchange signs under other names. */
class Device {
  readonly fleet = new MemoryFleet();
  readonly texts = new Map<string, string>();
  readonly requests: string[] = [];
  user = 'dana';
  /** The parts that fail, and the number of calls that succeed first. */
  outage: { readonly parts: readonly Part[]; callsLeft: number } | undefined;
  readonly #bucket = memoryStorage();
  readonly #base = this.fleet.optionsFor('');

  readonly options: ConnectOptions = {
    ...this.#base,
    profile: { ...(this.#base.profile as object), exchange: EXCHANGE },
    login: this.#outside('login', () => jwt({ iss: 'provider', sub: this.user })),
    storage: {
      getItem: this.#outside('storage', (name: string) => this.texts.get(name)),
      setItem: this.#outside('storage', (name: string, text: string) => this.texts.set(name, text)),
    },
    fetch: (url, init) => {
      if (url.startsWith(EXCHANGE)) return this.#outside('exchange', () => this.#exchange(init))();
      this.requests.push(url.split('/').pop()!);
      return this.#outside('fleet', this.#base.fetch)(url, init);
    },
  };

  history(vault: Vault) {
    const { put, get, list, delete: remove } = this.#bucket;
    const storage = {
      put: this.#outside('bucket', put),
      get: this.#outside('bucket', get),
      list: this.#outside('bucket', list),
      delete: this.#outside('bucket', remove),
    };
    return openMarking({ vault, key: KEY, storage, state: this.options.storage!, retryDelaysMs: [] });
  }

  disconnect(...parts: Part[]): void {
    this.outage = { parts, callsLeft: 0 };
  }

  #outside<A extends unknown[], R>(part: Part, call: (...given: A) => R) {
    return async (...given: A): Promise<Awaited<R>> => {
      if (this.outage?.parts.includes(part) && this.outage.callsLeft-- <= 0)
        throw part === 'storage' ? new DOMException('lost', 'UnknownError') : new TypeError('fetch failed');
      return await call(...given);
    };
  }

  async #exchange({ headers, body }: RequestInit): Promise<Response> {
    const { sub } = partOf(new URLSearchParams(String(body)).get('subject_token')!, 1);
    const { jwk } = partOf(new Headers(headers).get('dpop')!, 0);
    const sign = 2 + (Buffer.from(jwk.y, 'base64url').at(-1)! % 2);
    const nonce = nonceFor(Uint8Array.of(sign, ...Buffer.from(jwk.x, 'base64url')));
    const token = await this.fleet.optionsFor(`old ${sub}`).login({ nonce, clientKey: jwk });
    return Response.json({ access_token: token });
  }
}

async function deviceWithKey() {
  const device = new Device();
  const vault = await connect(device.options);
  await vault.store(PIN, KEY);
  return { device, vault };
}

async function scheduledBackup(device: Device) {
  const history = device.history(await connect(device.options));
  const result = await history.backup([{ name: 'db', data: crypto.getRandomValues(new Uint8Array(99)) }]);
  await history.prune({ keep: 1 });
  expect((await history.check({ budgetBytes: 1e6 })).damage).toEqual([]);
  return result;
}

describe('with a transient failure at each external call', () => {
  const calls: Record<string, (vault: Vault, device: Device) => Promise<unknown>> = {
    status: async (vault) => expect(await vault.status()).toMatchObject({ kind: 'stored', guessesLeft: 10 }),
    async recover(vault) {
      const got = await vault.recover(PIN);
      // Treat `unfinished` as a retryable error, because it asks for the same call again.
      if (got.kind === 'unfinished') throw new HoldfastError('no-quorum', got.kind);
      expect(got).toMatchObject({ kind: 'opened', key: KEY });
    },
    async store(vault, device) {
      const generation = async () => (await clientOf(vault).status(PASSCODE)).registration!.generation;
      const { outage } = device;
      device.outage = undefined;
      const before = await generation();
      device.fleet.advance(HOUR_MS);
      device.outage = outage;
      await vault.store(NEW_PIN, KEY).catch(async (error) => {
        device.outage = undefined;
        if ((await generation()) > before) expect(error.evidence).toMatchObject({ mayBeInForce: true });
        throw error;
      });
    },
    addRecoveryCode: (vault) => vault.addRecoveryCode(KEY),
    setSecret: (vault) =>
      vault.setSecret(KEY, 'seed', crypto.getRandomValues(new Uint8Array(9)), { replace: true }),
    scheduledBackup: (_, device) => scheduledBackup(device),
  };

  it.each(sample(['store', 'scheduledBackup'], ['status', 'recover', 'addRecoveryCode', 'setSecret']))(
    '%s fails with a retryable error, and then works',
    async (name) => {
      const call = calls[name]!;
      const { device, vault } = await deviceWithKey();
      let failures = 0;
      for (const part of PARTS)
        for (let at = 0; ; at += part === 'fleet' ? 1 : stride(7)) {
          const outage = { parts: [part], callsLeft: at };
          device.fleet.advance(HOUR_MS);
          device.outage = outage;
          const error = await call(vault, device).then(
            () => undefined,
            (thrown) => thrown,
          );
          device.outage = undefined;
          if (outage.callsLeft >= 0 && error === undefined) break;
          if (error === undefined) continue;
          if (!isRetryable(error)) throw new Error(`${part} at call ${at} looks final`, { cause: error });
          failures += 1;
          await call(vault, device);
        }
      expect(failures).toBeGreaterThan(2);
    },
    600_000,
  );
});

describe("an error that the app's login throws", () => {
  async function errorsAfter(thrown: unknown) {
    const fleet = new MemoryFleet();
    const options = fleet.optionsFor('dana');
    const failing = () => Promise.reject(thrown);
    let login = options.login;
    const vault = await connect({ ...options, login: (request) => login(request) });
    login = failing;
    fleet.advance(HOUR_MS);
    return Promise.all(
      [connect({ ...options, login }), vault.status()].map((call) => call.catch((error) => error)),
    );
  }

  it.each([
    new TypeError('Failed to fetch'),
    new TypeError('Load failed'),
    new TypeError('Network request failed'),
    new DOMException('The operation was aborted', 'TimeoutError'),
    Object.assign(new Error('Firebase: Error'), { code: 'auth/network-request-failed' }),
    new Error('no token', { cause: Object.assign(new Error('connect'), { code: 'ENETUNREACH' }) }),
    new HoldfastError('account-service-away', 'our server answers 503'),
  ])('is retryable if it is %s', async (thrown) => {
    for (const error of await errorsAfter(thrown)) {
      expect(isRetryable(error)).toBe(true);
      expect([error, error.cause]).toContain(thrown);
    }
  });

  it.each([
    new Error('the person has logged out'),
    new Error('Failed to fetch a token: 401'),
    new TypeError("Cannot read properties of null (reading 'getIdToken')"),
  ])('is final if it is %s', async (thrown) => {
    const [atConnect, later] = await errorsAfter(thrown);
    expect(atConnect).toBe(thrown);
    expect([later.code, isRetryable(later)]).toEqual(['pass-refused', false]);
  });
});

describe('a device that has connected before', () => {
  it('checks a passcode while the exchange and the fleet are down, and works normally once they are back', async () => {
    const { device, vault: before } = await deviceWithKey();
    device.disconnect('fleet', 'exchange');
    const vault = await connect(device.options);
    expect(vault.account.id).toBe(before.account.id);
    expect(await vault.checkPasscode(PIN, KEY)).toBe(true);
    await expect(vault.status()).rejects.toSatisfy(isRetryable);
    device.user = 'erin';
    await expect(connect(device.options)).rejects.toMatchObject({ code: 'account-service-away' });
    device.disconnect();
    await expect(vault.status()).rejects.toThrow('somebody else is logged in');
    device.user = 'dana';
    expect(await vault.status()).toMatchObject({ kind: 'stored' });
  });

  it('fails to connect if the exchange refuses its login', async () => {
    const device = new Device();
    await connect(device.options);
    const answering = (status: number) =>
      connect({ ...device.options, fetch: async () => Response.json({ error: 'no' }, { status }) });
    await expect(answering(400)).rejects.toMatchObject({ code: 'pass-refused' });
    await answering(429);
  });

  it('backs up while the fleet and the exchange are down, even if there is a retiring fleet', async () => {
    const { device } = await deviceWithKey();
    device.disconnect('fleet', 'exchange');
    expect(await scheduledBackup(device)).toMatchObject({ keyChecked: false });
    device.fleet.replace();
    Object.assign(device.options.profile, device.fleet.optionsFor('').profile);
    expect(await scheduledBackup(device)).toMatchObject({ keyChecked: false });
  });

  it('gets a retryable error if it needs the unavailable fleet to identify an earlier key', async () => {
    const { device, vault } = await deviceWithKey();
    const storage = memoryStorage();
    await openMarking({ vault, key: KEY, storage }).backup([]);
    const { key } = await vault.rotate(KEY, NEW_PIN);
    const history = openMarking({ vault, key, storage, state: memoryTexts() });
    device.disconnect('fleet');
    await expect(history.open()).rejects.toSatisfy(isRetryable);
    device.disconnect();
    await history.backup([]);
    const stale = openMarking({ vault, key: KEY, storage }).open();
    await expect(stale).rejects.toSatisfy((error) => error.code === 'superseded' && !isRetryable(error));
  });
});

describe('a scheduled backup', () => {
  it('sends one status request, which also detects a locked passcode', async () => {
    const { device, vault } = await deviceWithKey();
    for (const _ of [1, 2]) {
      device.fleet.advance(24 * HOUR_MS);
      device.requests.length = 0;
      expect(await scheduledBackup(device)).toMatchObject({ keyChecked: true, lockedOut: false });
      expect(device.requests).toEqual(['status']);
    }
    for (let guess = 0; guess < 10; guess += 1) await vault.recover(`1111111${guess}`);
    expect(await scheduledBackup(device)).toMatchObject({ lockedOut: true });
  });

  it('lets only prune reuse the fetched status, and only for five minutes', async () => {
    const { device, vault } = await deviceWithKey();
    const history = device.history(vault);
    async function requestsOf(call: () => Promise<unknown>, laterMs = 0): Promise<number> {
      await history.backup([]);
      device.requests.length = 0;
      using _ = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + laterMs);
      await call();
      return device.requests.length;
    }
    const prune = () => history.prune({ keep: 9 });
    expect(await requestsOf(prune, 200_000)).toBe(0);
    expect(await requestsOf(prune, 300_000)).toBe(1);
    expect(await requestsOf(prune, -HOUR_MS)).toBe(1);
    expect(await requestsOf(() => history.backup([]))).toBe(1);
    const { id } = await history.backup([]);
    device.disconnect('fleet');
    await expect(history.delete({ id })).rejects.toThrow('nothing was deleted');
  });
});
