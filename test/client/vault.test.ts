/**
 * Tests an app's everyday calls of its vault, with the fleet in memory. vault-faults.test.ts interrupts each
 * call.
 */

import * as fc from 'fast-check';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { type Fetch, generateKey, nextReminder, type Vault } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { refused } from '../refusal.ts';
import { DAY_MS, Device, NEW_PIN, PIN, WRONG } from './device.ts';
import { replaceKey } from './replace-key.ts';

/**
 * The requests of `store` before its activation: two statuses, the votes, and the status of the
 * compare-and-swap.
 */
const REQUESTS_BEFORE_ACTIVATION = 4;

async function stored(changed = {}, fleet = new MemoryFleet()) {
  const [device, key] = [new Device(fleet, 'alice', changed), generateKey()];
  const vault = await device.connect();
  await vault.store(PIN, key);
  return { fleet, device, vault, key };
}

afterEach(() => {
  vi.useRealTimers();
});

describe('MemoryFleet', () => {
  it("enforces a node's default limits on waiting times, or the tenant's", async () => {
    const waiting = (days: number) => ({ policy: { coolingOffSeconds: days * 86_400 } });
    await stored(waiting(30));
    await expect(stored(waiting(31))).rejects.toEqual(refused('not-allowed'));
    const { fleet, key } = await stored(
      waiting(1),
      new MemoryFleet({ coolingOff: { maxSeconds: 2 * 86_400 } }),
    );
    const vault = await fleet.connect('alice');
    await vault.rotate(key, NEW_PIN);
    expect((await clientOf(vault).registration(PASSCODE))?.core.policy).toMatchObject(waiting(2).policy);
  });

  it('serves while most nodes are up, and a node that comes back has caught up', async () => {
    const fleet = new MemoryFleet();
    fleet.stop(3);
    const { vault, key } = await stored({}, fleet);
    fleet.start(3);
    fleet.stop(1);
    expect(await vault.recover(PIN)).toMatchObject({ key });
    fleet.stop(2);
    await expect(vault.status()).rejects.toEqual(refused('no-quorum'));
  });

  it("delays guesses by its own clock, and locks after as many as the app's policy allows", async () => {
    const { fleet, vault } = await stored(
      { policy: { guesses: 2 } },
      new MemoryFleet({ guessDelaysMs: [60_000] }),
    );
    expect(await vault.recover(WRONG)).toMatchObject({ guessesLeft: 1, waitMs: 60_000 });
    expect(await vault.recover(WRONG)).toMatchObject({ kind: 'waiting' });
    fleet.advance(60_000);
    expect(await vault.recover(WRONG)).toMatchObject({ guessesLeft: 0 });
    expect(await vault.status()).toEqual({ kind: 'locked', isUnsettled: true });
    fleet.advance(DAY_MS);
    expect(await vault.status()).toEqual({ kind: 'locked' });
  });

  it('offers an interrupted guess again only if it was the last', async () => {
    for (const isLast of [true, false]) {
      const { fleet, vault, key } = await stored(
        { policy: { guesses: 2 } },
        new MemoryFleet({ guessDelaysMs: [0] }),
      );
      const { fetch } = fleet.optionsFor('alice');
      const stop = new AbortController();
      const device = await fleet.connect('alice', {
        fetch: async (url, init) => {
          const response = await fetch(url, init);
          if (url.endsWith('/attempt')) stop.abort();
          return response;
        },
      });
      if (isLast) await vault.recover(WRONG);
      await expect(device.recover(PIN, { signal: stop.signal })).rejects.toEqual(refused('aborted'));
      if (!isLast) await vault.recover(WRONG);
      expect(await device.status()).toMatchObject(
        isLast ? { kind: 'stored', guessesLeft: 1 } : { kind: 'locked' },
      );
      if (isLast) expect(await device.recover(PIN)).toMatchObject({ key });
    }
  });
});

describe('a passcode', () => {
  it('of any length recovers the key if the low-level client or an app with another policy stored it', async () => {
    const { fleet, vault, key } = await stored();
    const opens = async (typed: string) => {
      await clientOf(vault).deposit(PASSCODE, new Secret(Buffer.from(key, 'hex')), normalisePasscode(typed));
      expect(await vault.recover(typed)).toMatchObject({ key });
    };
    await fc.assert(fc.property(fc.stringMatching(/^(\d{1,5}|[a-z0-9]{1,7})$/), opens), { numRuns: 8 });
    await (await fleet.connect('alice', { policy: { pinDigits: 4 } })).store('8394', key);
    await expect(vault.recover('839')).rejects.toEqual(refused('malformed'));
    expect(await vault.recover('8394')).toMatchObject({ key });
  });

  it('that is too short for the policy costs no guess', async () => {
    const { fleet, vault, key } = await stored();
    for (const typed of ['83', '83094', 'secret'])
      await expect(vault.recover(typed)).rejects.toEqual(refused('malformed'));
    expect(await vault.status()).toMatchObject({ guessesLeft: 10 });
    const short = await fleet.connect('alice', { policy: { pinDigits: 4 } });
    for (const pin of ['1234', '0000', '2580', '1987', '2412'])
      await expect(short.store(pin, key)).rejects.toEqual(refused('weak-passcode'));
    await short.store('8394', key);
    expect(await short.recover('8394')).toMatchObject({ key });
    for (const policy of [{ pinDigits: 3 }, { guesses: 11 }, { guesses: 1.5 }])
      await expect(fleet.connect('alice', { policy })).rejects.toEqual(refused('configuration'));
  });

  it.each([
    ['request', 'no-effect'],
    ['reply', 'took-effect'],
  ] as const)(
    'costs no guess after its change lost the activation %s, and the status reports the change as %s',
    async (fault, interrupted) => {
      const { device, vault, key } = await stored();
      for (const isAsked of [true, false]) {
        await vault.store(PIN, key);
        device.fail(fault, REQUESTS_BEFORE_ACTIVATION);
        await expect(vault.store(NEW_PIN, key)).rejects.toMatchObject({ evidence: { mayBeInForce: true } });
        device.mend();
        if (isAsked) expect(await vault.status()).toMatchObject({ interrupted });
        else if (fault === 'reply') await expect(vault.recover(PIN)).rejects.toEqual(refused('superseded'));
        const active = fault === 'reply' ? NEW_PIN : PIN;
        expect(await vault.checkPasscode(active, key)).toBe(true);
        expect(await vault.recover(active)).toMatchObject({ key });
      }
    },
  );

  it('protects its key from being overwritten although store() threw, once status or a recovery has shown it as stored', async () => {
    for (const isTold of [true, false]) {
      const fleet = new MemoryFleet();
      const [device, other] = [new Device(fleet, 'alice'), await fleet.connect('alice')];
      const vault = await device.connect();
      device.fail('reply', REQUESTS_BEFORE_ACTIVATION);
      await expect(vault.store(PIN, generateKey())).rejects.toEqual(refused('no-quorum'));
      device.mend();
      expect(await (isTold ? vault.status() : other.recover(PIN))).toMatchObject({
        kind: isTold ? 'stored' : 'opened',
      });
      await expect(vault.store(PIN, generateKey())).rejects.toEqual(refused('not-allowed', 'another key'));
    }
  });

  it('finishes a replacement that an earlier release has announced, after the waiting time', async () => {
    const { fleet } = await stored();
    const [vault, next] = [await fleet.connect('alice'), generateKey()];
    await expect(replaceKey(vault, NEW_PIN, next)).rejects.toEqual(refused('cooling-off'));
    await expect(vault.store(NEW_PIN, next, { replace: true })).rejects.toEqual(refused('cooling-off'));
    expect(await vault.status()).toMatchObject({ interrupted: 'waiting' });
    fleet.advance(7 * DAY_MS);
    await vault.store(NEW_PIN, next, { replace: true });
    expect(await vault.recover(NEW_PIN)).toMatchObject({ key: next });
  });

  it('is checked against the one that another device has set since, even in another fleet', async () => {
    const { fleet, key } = await stored();
    const device = new Device(fleet, 'alice');
    await (await device.connect()).recover(PIN);
    const checks = async (vault: Vault) => [
      await vault.checkPasscode(PIN, key),
      await vault.checkPasscode(NEW_PIN, key),
    ];
    await (await fleet.connect('alice')).store(NEW_PIN, key);
    expect(await checks(await device.connect())).toEqual([false, true]);
    fleet.replace();
    const tablet = await fleet.connect('alice', { storage: device.options.storage });
    const phone = await fleet.connect('alice');
    await phone.move(key);
    await phone.store(PIN, key);
    expect(await checks(tablet)).toEqual([true, false]);
  });

  it('is checked against the last one that the device saw, if the nodes hang', async () => {
    const { fleet, device, key } = await stored();
    const vault = await fleet.connect('alice', {
      storage: device.options.storage,
      fetch: () => new Promise(() => undefined),
    });
    expect(await vault.checkPasscode(PIN, key)).toBe(true);
  });

  it('is checked without the network, on any device that had the key', async () => {
    const { fleet, key } = await stored();
    const device = new Device(fleet, 'alice');
    await (await device.connect()).recover(PIN);
    device.fail('request');
    const vault = await device.connect();
    const checks = await Promise.all(
      [PIN, WRONG, '', ` ${PIN}`].map((typed) => vault.checkPasscode(typed, key)),
    );
    expect([checks, device.isHit]).toEqual([[true, false, false, true], true]);
    device.mend();
    await expect(vault.checkPasscode(PIN, generateKey())).rejects.toEqual(refused('not-allowed'));
  });
});

it('nextReminder makes reminders rarer after right answers, and more frequent after wrong ones', () => {
  let last = nextReminder(0);
  const days = [true, true, true, true, true, false, false, false, false, false].map((wasRight) => {
    last = nextReminder(5, last, wasRight);
    return (last.dueMs - 5) / DAY_MS;
  });
  expect([nextReminder(0).dueMs, days]).toEqual([DAY_MS, [3, 7, 14, 28, 28, 14, 7, 3, 1, 1]]);
});

it("an error names each damaged item in the device's storage, and resetStorage repairs it", async () => {
  const texts = new Map<string, string>();
  const storage = { getItem: (name: string) => texts.get(name), setItem: texts.set.bind(texts) };
  const { fleet, key } = await stored({ storage });
  const whole = [...texts];
  const recover = async (resetStorage: boolean) =>
    (await fleet.connect('alice', { storage, resetStorage })).recover(PIN);
  for (const [name] of whole) {
    for (const [other, text] of whole) texts.set(other, other === name ? text.slice(0, 10) : text);
    const got = await recover(false).catch((error: unknown) => error);
    if (got instanceof Error) expect(got).toEqual(refused('device-storage-damaged', 'resetStorage'));
    expect(got instanceof Error ? await recover(true) : got).toMatchObject({ key });
  }
});

it.each([600_000, -600_000, DAY_MS])(
  "recover needs one more request if the device's clock is %i ms off",
  async (offMs) => {
    const fleet = new MemoryFleet();
    const { device, vault, key } = await stored({ clock: () => fleet.nowMs + offMs }, fleet);
    device.sent.length = 0;
    expect([await vault.recover(PIN), device.sent]).toMatchObject([
      { key },
      ['status', 'attempt', 'confirm'],
    ]);
  },
);

describe('overloaded nodes', () => {
  /**
   * Returns a vault whose next attempts are refused as overloaded, by the public listener (`door`) or by the
   * members behind it.
   */
  async function overloaded(times: number, by: 'door' | 'members') {
    const { fleet, key } = await stored();
    const { fetch: served } = fleet.optionsFor('alice');
    const refusedMs: number[] = [];
    const fetch: Fetch = async (url, init) => {
      if (!url.endsWith('/attempt') || refusedMs.length >= times) return served(url, init);
      refusedMs.push(Date.now());
      const error = { code: 'overloaded', message: 'busy', evidence: {}, next: '' };
      if (by === 'door') return Response.json({ error }, { status: 503, headers: { 'retry-after': '2' } });
      const refusal = { refused: 'overloaded', message: 'busy', evidence: { secondsLeft: 2 } };
      return Response.json({
        said: [],
        refused: vault.fleet.nodes.map(({ id }) => ({ node: id, ...refusal })),
      });
    };
    const vault = await fleet.connect('alice', { fetch });
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
    return { vault, key, refusedMs };
  }

  async function whileTimePasses(call: Promise<unknown>): Promise<unknown> {
    let result: unknown;
    void call.then(
      (got) => (result = got),
      (error: unknown) => (result = error),
    );
    while (result === undefined) await vi.advanceTimersByTimeAsync(100);
    return result;
  }

  it.each([
    ['door', 6],
    ['members', 2],
  ] as const)(
    '(refusing at the %s) are retried after the delay that they request, and count only one guess',
    async (by, times) => {
      const { vault, refusedMs } = await overloaded(times, by);
      expect(await whileTimePasses(vault.recover(WRONG))).toMatchObject({ kind: 'wrong', guessesLeft: 9 });
      const pauseMs = Number(refusedMs.at(-1)) - Number(refusedMs[0]);
      expect([pauseMs >= 2000, pauseMs <= 4000]).toEqual([true, true]);
    },
  );

  it.each(['door', 'members'] as const)(
    '(refusing at the %s) end the call with overloaded if they do not recover',
    async (by) => {
      const { vault } = await overloaded(Infinity, by);
      expect(await whileTimePasses(vault.recover(PIN))).toEqual(refused('overloaded'));
      expect(await vault.status()).toMatchObject({ guessesLeft: 10 });
    },
  );

  it('are not waited for once the app aborts', async () => {
    const { vault, refusedMs } = await overloaded(Infinity, 'door');
    const abort = new AbortController();
    const [call, queued] = [vault.recover(PIN, abort), vault.status(abort)];
    setTimeout(() => abort.abort(), 1000);
    const ended = await Promise.all([call, queued].map(whileTimePasses));
    expect([ended, refusedMs.length]).toEqual([[refused('aborted'), refused('aborted')], 3]);
    await expect(clientOf(vault).withSignal(abort.signal).status(PASSCODE)).rejects.toEqual(
      refused('aborted'),
    );
  });
});
