/**
 * No interrupted call blocks a deletion by the app's backend (docs/integrate/support.md). A read changes
 * nothing, so interrupting a call at each of its writes covers all of its requests.
 */
import './fast-crypto.ts';
import '../seed.ts';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { HoldfastError } from '#protocol/base';
import { RECOVERY_CODE } from '#protocol/registration';
import { generateKey, type Vault } from '../../src/client/index.ts';
import { type DeletionRequest, deleteAccount } from '../../src/client/platforms/backend/history/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { isLong, runs, stride } from '../sweep.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';
import { interruptedChange } from './interrupted.ts';
import { replaceKey } from './replace-key.ts';

const WEEK_MS = 7 * DAY_MS;
const SECRET = Uint8Array.of(1);

interface Device {
  readonly vault: Vault;
  /** The key under the account's passcode. */
  readonly key: string;
  /** A key that the account has never had. */
  readonly newKey: string;
  readonly fleet: MemoryFleet;
}

async function removeMethod({ vault, key }: Device): Promise<void> {
  const method = (await vault.account.methods()).find(({ method }) => method === RECOVERY_CODE);
  if (method !== undefined) await vault.account.remove(method, key);
}

const CALLS = {
  rotate: ({ vault, key, newKey }) => vault.rotate(key, `new ${newKey.slice(0, 12)}`, { newKey }),
  store: ({ vault, key }) => vault.store(NEW_PIN, key),
  addRecoveryCode: ({ vault, key }) => vault.addRecoveryCode(key),
  addContact: ({ vault, key }) => vault.addContact(key, 'Ben', { needed: 1, show: () => undefined }),
  removeMethod,
  setSecret: ({ vault, key }) => vault.setSecret(key, 'other', SECRET),
  move: ({ vault, key }) => vault.move(key),
  async reset({ vault, newKey, fleet }) {
    await vault.startOver();
    fleet.advance(WEEK_MS);
    await vault.finishStartOver(NEW_PIN, newKey);
  },
  delete: ({ vault, key }) => vault.delete(key),
  'store of another key by release 0.8': ({ vault, key, newKey }) => replaceKey(vault, NEW_PIN, newKey, key),
} satisfies Record<string, (device: Device) => Promise<unknown>>;

type Call = keyof typeof CALLS;
const FAULTS = ['lost request', 'lost reply', 'reaches one node'] as const;
type Fault = (typeof FAULTS)[number];

class Scenario {
  readonly fleet = new MemoryFleet();
  readonly keys = [generateKey()];

  static async begin({ hasCode = true, hasSecrets = true } = {}): Promise<Scenario> {
    const scenario = new Scenario();
    const [key] = scenario.keys as [string];
    const phone = await scenario.fleet.connect('dana');
    await phone.store(PIN, key);
    if (hasCode) await phone.addRecoveryCode(key);
    if (hasSecrets) await phone.setSecret(key, 'seed', SECRET);
    return scenario;
  }

  /**
   * Makes a call on a device that goes offline for good at one of its writes.
   * @returns whether the call came as far as that write
   */
  async interrupt(call: Call, fault: Fault, write: number): Promise<boolean> {
    const { fleet } = this;
    const key = await this.#currentKey();
    if (call === 'move') fleet.replace();
    const { fetch } = fleet.optionsFor('dana');
    let writes = 0;
    const vault = await fleet.connect('dana', {
      async fetch(url, init) {
        if (writes > write) throw new TypeError('offline');
        if (!/register$|activate$|cancel$/.test(url) || writes++ < write) return fetch(url, init);
        if (fault === 'lost reply') await fetch(url, init);
        if (fault === 'reaches one node') await sendToOneNode(fleet, write, () => fetch(url, init));
        throw new TypeError('offline');
      },
    });
    const newKey = generateKey();
    this.keys.push(newKey);
    await CALLS[call]({ vault, key, newKey, fleet }).catch((error: unknown) => {
      // What an earlier call has left behind can also make the nodes or the SDK refuse this one.
      if (!(error instanceof HoldfastError)) throw error;
    });
    return writes > write;
  }

  async #currentKey(): Promise<string> {
    const vault = await this.fleet.connect('dana');
    for (const key of this.keys.toReversed()) if ((await vault.checkKey(key)) === 'current') return key;
    return this.keys[0]!;
  }

  /** Calls `deleteAccount` once a week. Each key of the account may cost one waiting time. */
  async expectDeletion(): Promise<void> {
    const before = await this.#read();
    const backend = {
      optionsFor: (user: string) => this.fleet.optionsFor(user),
      histories: { lastUploadMs: async () => 0, deleteAccount: async () => undefined },
      notify: async () => undefined,
      save: async () => true,
    };
    let request: DeletionRequest = await deleteAccount({ user: 'dana' }, backend);
    if (!before.isEmpty) expect((await this.#read()).methods).toEqual(before.methods);
    for (let weeks = 0; request.outcome === undefined && weeks < this.keys.length; weeks += 1) {
      expect((await this.#read()).hasSecrets, 'the secrets go last').toBe(before.hasSecrets);
      this.fleet.advance(WEEK_MS);
      request = await deleteAccount(request, backend);
    }
    expect([request.outcome, (await this.#read()).isEmpty]).toEqual(['done', true]);
  }

  async #read() {
    const { account } = await this.fleet.connect('dana');
    const methods = (await account.methods()).map(({ method }) => method.kind);
    return { isEmpty: methods.length === 0, methods, hasSecrets: methods.includes('secrets') };
  }
}

/** Sends a request while only one node is up, trying each node as the one until the request's own is found. */
async function sendToOneNode(fleet: MemoryFleet, first: number, send: () => Promise<unknown>): Promise<void> {
  for (const turn of [0, 1, 2]) {
    const down = [1, 2, 3].filter((node) => node !== 1 + ((first + turn) % 3));
    fleet.stop(...down);
    const isSent = await send().then(
      () => true,
      () => false,
    );
    fleet.start(...down);
    if (isSent) return;
  }
}

const call = fc.constantFrom(...(Object.keys(CALLS) as Call[]));

test.each(Object.keys(CALLS) as Call[])('a deletion ends wherever %s was interrupted', async (name) => {
  for (const fault of isLong ? FAULTS : FAULTS.slice(0, 1)) {
    // CI takes a sample of the odd writes. They are activations, whose loss leaves open votes.
    const step = stride(name === 'rotate' ? 2 : 6);
    for (let write = isLong ? 0 : 1, isReached = true; isReached; write += step) {
      const scenario = await Scenario.begin();
      isReached = await scenario.interrupt(name, fault, write);
      if (write <= 1) expect(isReached, 'the call writes').toBe(true);
      if (isReached) await scenario.expectDeletion();
    }
  }
});

test('a deletion ends after any sequence of interrupted calls', () =>
  fc.assert(
    fc.asyncProperty(
      fc.record({ hasCode: fc.boolean(), hasSecrets: fc.boolean() }),
      // The first call leaves two keys in most cases, which is when open votes matter.
      fc.tuple(
        fc.constantFrom<Call>('rotate', 'store of another key by release 0.8'),
        fc.constantFrom(...FAULTS),
        fc.integer({ min: 2, max: 7 }),
      ),
      fc.array(fc.tuple(call, fc.constantFrom(...FAULTS), fc.oneof(fc.nat(1), fc.nat(9))), {
        minLength: 1,
        maxLength: 3,
      }),
      async (account, first, others) => {
        const scenario = await Scenario.begin(account);
        for (const interrupted of [first, ...others]) await scenario.interrupt(...interrupted);
        await scenario.expectDeletion();
      },
    ),
    { numRuns: runs(4, 50) },
  ));

/** Makes an account whose passcode has the second key, and whose other slots have the first. */
async function withTwoKeys(): Promise<{ scenario: Scenario; oldKey: string; newKey: string }> {
  const scenario = await Scenario.begin({ hasSecrets: false });
  const [oldKey, newKey] = [scenario.keys[0]!, generateKey()];
  scenario.keys.push(newKey);
  await replaceKey(await scenario.fleet.connect('dana'), NEW_PIN, newKey, oldKey);
  return { scenario, oldKey, newKey };
}

test("a deletion ends although each key's last slot has open votes", async () => {
  const { scenario, newKey } = await withTwoKeys();
  await interruptedChange(scenario.fleet, (vault) => vault.addRecoveryCode(newKey));
  await interruptedChange(scenario.fleet, (vault) => vault.store(PIN, newKey));
  await scenario.expectDeletion();
});

test("while the account has a passcode, open votes block even an announced deletion of another key's last method", async () => {
  const { scenario, newKey } = await withTwoKeys();
  await interruptedChange(scenario.fleet, (vault) => vault.setSecret(newKey, 'seed', SECRET));
  const stranger = clientOf(await scenario.fleet.connect('dana'));
  expect(await stranger.remove(RECOVERY_CODE, {})).toMatchObject({ kind: 'waiting' });
  scenario.fleet.advance(WEEK_MS);
  expect(JSON.stringify(await stranger.remove(RECOVERY_CODE, {}).catch(String))).toContain(
    'may hold the votes',
  );
});
