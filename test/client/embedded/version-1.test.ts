/** Tests what a host written for release 0.5 can rely on when its calls overlap or are aborted. */
import '../fast-signatures.ts';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { generateKey, type LoginRequest } from '../../../src/client/index.ts';
import { MemoryFleet } from '../../../src/client/testing/index.ts';
import { deviceCallbacks, EmbeddedHost, scriptOf } from '../../compat/embedded/host.ts';

const script = await scriptOf(join(import.meta.dirname, '../../..'));
const fleet = new MemoryFleet();
const { profile, fetch, login } = fleet.optionsFor('alice');
await (await fleet.connect('alice')).store('830947', generateKey());
const options = { profile, patienceMs: 300_000 };
const PATIENT = { timeout: 60_000 };

it.each([
  ['bob', [0, 1], 'superseded', 'nothing'],
  ['bob', [1, 0], 'superseded', 'nothing'],
  ['alice', [0, 1], undefined, 'stored'],
  ['alice', [1, 0], undefined, 'stored'],
])(
  'after overlapping `connect` calls as alice and %s, with logins in the order %s, later calls use the last one',
  async (second, order, code, kind) => {
    const logins: (() => void)[] = [];
    const host = new EmbeddedHost(script, {
      ...deviceCallbacks(fetch, {}),
      async login(request: LoginRequest) {
        const user = logins.length === 0 ? 'alice' : second;
        await new Promise<void>((resolve) => logins.push(resolve));
        return fleet.optionsFor(user).login(request);
      },
    });
    const first = host.call('connect', options);
    await vi.waitUntil(() => logins.length === 1, PATIENT);
    const last = host.call('connect', options);
    await vi.waitUntil(() => logins.length === 2, PATIENT);
    for (const at of order) {
      logins[at]!();
      if (at === 1) expect((await last).error).toBeUndefined();
    }
    expect((await first).error?.data?.code).toBe(code);
    expect((await host.call('status')).result).toMatchObject({ kind });
  },
);

it('a host of release 0.5 can make `account` calls, and gets `abort` only for requests of a call that it aborted', async () => {
  let isStalled = false;
  const stalling: typeof fetch = (url, init) => (isStalled ? new Promise(() => {}) : fetch(url, init));
  const host = new EmbeddedHost(script, { ...deviceCallbacks(stalling, {}), login });
  const sent = (name: string) => host.requests.filter(({ method }) => method === name);
  await host.call('connect', options);
  host.requests.length = 0;
  isStalled = true;
  const status = host.call('status');
  await vi.waitUntil(() => sent('http').length > 0, PATIENT);
  host.abortLastCall();
  expect((await status).error?.data?.code).toBe('aborted');
  for (const request of sent('http'))
    expect(sent('abort').map(({ params }) => params[0])).toContain(Reflect.get(request, 'id'));

  isStalled = false;
  await host.call('generateKey');
  host.requests.length = 0;
  expect((await host.call('account.methods')).result).toMatchObject([{ kind: 'passcode' }]);
  expect(sent('abort')).toEqual([]);
});

it('after a failed `connect`, calls do not reach the vault of an earlier `connect`', async () => {
  const host = new EmbeddedHost(script, { ...deviceCallbacks(fetch, {}), login });
  expect((await host.call('connect', options)).error).toBeUndefined();
  expect((await host.call('connect', { profile: {} })).error).toBeDefined();
  expect((await host.call('status')).error?.data?.code).toBe('configuration');
});

it.each(["'07'", 'new Uint8Array(31)', "'zz'.repeat(32)"])(
  "`generateKey` fails if the host's `random` returns %s",
  async (given) => {
    const host = new EmbeddedHost(`holdfastHost.random = () => ${given};\n${script}`, {});
    expect((await host.call('generateKey')).error?.message).toContain('must return 32 bytes');
  },
);
