/**
 * Tests a client that pins only a root: what it learns from nodes that may lie, and how it detects each
 * attack on the bundle.
 */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { fetchWith } from '../../src/client/platforms/node/index.ts';
import { storesIn } from '../../src/client/vault/device-state/stores.ts';
import type { TrustState, TrustStore } from '../../src/client/vault/device-state/trust-store.ts';
import { memoryTrustStore } from '../../src/client/vault/device-state/trust-store.ts';
import { memoryTexts } from '../../src/client/vault/device-state/versioned-json.ts';
import {
  type LearnFleetOptions,
  learnFleet,
  type RefusedBundle,
} from '../../src/client/vault/fleet-keys/learn.ts';
import { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import type { Fetch } from '../../src/client/vault/transport/fleet-http.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { goodFleet, NOW_MS, World } from '../protocol/trust/world.ts';
import { type BundleServer, serveBundle } from './nodes.ts';

let world: World;
let nodes: BundleServer[];
let trustStore: TrustStore;
let reported: RefusedBundle[];
const web = fetchWith();
/** The nodes in these entries do not exist, so the test answers for them. */
const fetchHere: Fetch = (url, init) =>
  url.startsWith('http://127.0.0.1') ? web.fetch(url, init) : Promise.reject(new Error('nobody is there'));

beforeEach(async () => {
  world = new World();
  await world.publish();
  nodes = [];
  trustStore = memoryTrustStore();
  reported = [];
});
afterEach(() => {
  for (const node of nodes) node.close();
});

/** Starts one node for each of these bundles. */
async function serve(...bundles: readonly (string | undefined)[]): Promise<string[]> {
  const made = await Promise.all(bundles.map(serveBundle));
  nodes.push(...made);
  return made.map(({ url }) => url);
}

const good = async (faults = {}) => (await world.bundle(faults)).line;
const learn = (urls: readonly string[], changed: Partial<LearnFleetOptions> = {}) =>
  learnFleet({
    root: world.roots[0]!,
    urls,
    policy: { minCosigners: 1, allowSimulated: false },
    trustStore,
    purpose: { kind: 'register' },
    report: (one) => reported.push(one),
    fetch: fetchHere,
    clock: () => NOW_MS,
    ...changed,
  });
const active = { kind: 'recover', fleet: 'active' } as const;
const failsAt = (check: string) => ({
  code: 'untrusted-bundle',
  evidence: expect.objectContaining({ check }),
});

describe('learnFleet on first contact', () => {
  test("learns the fleet's keys from any node, and may then register", async () => {
    const learned = await learn(await serve(await good()));
    expect(learned.trusted.entry.digest).toBe(world.leaves[0]!.entry.digest);
    expect(learned.stale).toEqual([]);
    expect(learned.requireRegistering().fleet.state).toBe('active');
    expect((await trustStore.load())?.seen.sequence).toBe(1);
  });

  test('ignores unknown members of an entry if the entry allows that', async () => {
    await world.publish({ motto: 'later', ignorable: ['motto'] } as object);
    const learned = await learn(await serve(await good()));
    expect(learned.trusted.entry.ignored).toEqual(['motto']);
    expect(learned.verdict.checks.find(({ name }) => name === 'entry-form')).toMatchObject({
      result: 'warning',
      message: expect.stringContaining('motto'),
    });
    expect(learned.requireRegistering().fleet.state).toBe('active');
  });

  test('asks for an update if the entry has an unknown member that it may not ignore', async () => {
    const bundle = JSON.parse(await good());
    const line = JSON.stringify({
      ...bundle,
      entry: bundle.entry.replace('{"type"', '{"motto":"later","type"'),
    });
    await expect(learn(await serve(line))).rejects.toMatchObject({
      ...failsAt('entry-form'),
      message: expect.stringContaining('update this program'),
    });
  });

  test('asks all nodes, takes the newest bundle that verifies, and reports those that do not', async () => {
    const old = await good();
    await world.publish();
    const newer = await good();
    const forged = newer.replace('holdfast/fleet-bundle/v1', 'holdfast/fleet-bundle/v2');
    const urls = await serve(old, 'nonsense', undefined, forged, newer);
    expect((await learn([...urls, 'http://127.0.0.1:1'])).trusted.entry.sequence).toBe(2);
    expect(reported.map(({ from }) => from)).toEqual([`${urls[1]}/v1/bundle`, `${urls[3]}/v1/bundle`]);
    expect(
      reported.map(({ verdict }) => verdict.checks.find(({ result }) => result === 'failed')?.name),
    ).toEqual(['bundle-form', 'entry-form']);
  });

  test('takes the bundle that was refreshed last if two have the same entry', async () => {
    const [old, fresh] = [await good({ cosignedAtMs: NOW_MS - 20 * DAY_MS }), await good()];
    for (const order of [
      [old, fresh],
      [fresh, old],
    ]) {
      expect(
        (await learn(await serve(...order), { purpose: active, trustStore: memoryTrustStore() })).stale,
      ).toEqual([]);
    }
  });

  test('fails with the precise reason if no bundle verifies', async () => {
    await expect(
      learn(await serve('nonsense', await good({ cosigners: [world.operator, ...world.cosigners] }))),
    ).rejects.toMatchObject(failsAt('witness'));
  });

  test('reports the error that most nodes return', async () => {
    const error = { code: 'rate-limited', message: 'too many requests', evidence: {}, next: 'wait' };
    const fetch = async () => Response.json({ error }, { status: 429 });
    await expect(learn(['https://a', 'https://b'], { fetch })).rejects.toMatchObject({
      code: 'rate-limited',
    });
  });

  test('fails if no node answers, and stops reading an endless answer', async () => {
    await expect(learn(await serve(undefined))).rejects.toMatchObject({ code: 'no-quorum' });
    await expect(learn(await serve(' '.repeat(300_000)))).rejects.toMatchObject({
      message: expect.stringContaining('more than 262145 bytes'),
    });
  });

  test('refuses a split view when two nodes show two logs, and keeps neither', async () => {
    const here = await good();
    const elsewhere = new World();
    await elsewhere.publish({ fleets: [goodFleet(3, 101)] });
    const there = (await elsewhere.bundle()).line;
    await expect(learn(await serve(here, there))).rejects.toMatchObject({
      code: 'untrusted-bundle',
      message: expect.stringContaining('two fully signed bundles show conflicting histories'),
    });
    expect(await trustStore.load()).toBeUndefined();
  });
});

describe('learnFleet with saved trust state', () => {
  beforeEach(async () => {
    await world.publish();
    await learn(await serve(await good()));
  });

  test('refuses an older entry and a smaller log than it saw before', async () => {
    await expect(
      learn(await serve(await good({ index: 0, size: 1 })), { trustStore: onlySeen() }),
    ).rejects.toMatchObject(failsAt('sequence'));
    await expect(
      learn(await serve(await good({ index: 1, size: 2, cosigners: [] })), { trustStore: onlySeen() }),
    ).rejects.toMatchObject(failsAt('witness'));
  });

  test('detects that it and another client were shown different logs', async () => {
    const forked = new World();
    await forked.publish();
    await forked.publish({ fleets: [goodFleet(3), goodFleet(3, 101)] });
    const urls = await serve((await forked.bundle()).line);
    await expect(learn(urls)).rejects.toMatchObject({
      message: expect.stringContaining('two fully signed bundles show conflicting histories'),
    });
    // The client recovers with the same keys that its backup names.
    const fleet = world.leaves[0]!.entry.fleets[0]!.fleet.id;
    const learned = await learn(urls, { purpose: { kind: 'recover', fleet } });
    expect(learned.split).toMatchObject([
      { from: `${urls[0]}/v1/bundle` },
      { from: 'what this client kept' },
    ]);
    expect(() => learned.requireRegistering()).toThrow(/two fully signed bundles/);
  });

  test('recovers with its saved bundle when no node serves one, and warns if that is old', async () => {
    const fleet = world.leaves[0]!.entry.fleets[0]!.fleet.id;
    const later = { purpose: { kind: 'recover', fleet }, clock: () => NOW_MS + 30 * DAY_MS } as const;
    const learned = await learn(['http://127.0.0.1:1'], later);
    expect(learned.stale.map(({ name }) => name)).toEqual(['freshness']);
    expect(() => learned.requireRegistering()).toThrow(expect.objectContaining(failsAt('freshness')));
    expect((await trustStore.load())?.seen.sequence).toBe(2);
  });

  test('asks no node if keptKeys is set, until its saved bundle is stale', async () => {
    const fetch = vi.fn(fetchHere);
    const urls = await serve(await good());
    await learn(urls, { keptKeys: true, purpose: active, fetch });
    expect(fetch).not.toHaveBeenCalled();
    await learn(urls, { keptKeys: true, purpose: active, fetch, clock: () => NOW_MS + 30 * DAY_MS });
    expect(fetch).toHaveBeenCalled();
  });

  test("with keptKeys, makes checkKey confirm no key once a node's answer lists other fleets", async () => {
    const vault = await connect({
      profile: { tenant: 'example', root: world.roots[0]!, urls: ['https://gone.example.org'] },
      stores: { ...storesIn(memoryTexts()), trustStore: () => trustStore },
      login: ({ nonce }) =>
        `e30.${Buffer.from(JSON.stringify({ iss: 'i', sub: 's', nonce })).toString('base64url')}.`,
      fetch: () => expect.fail('it asked a node'),
      clock: () => NOW_MS,
      keptKeys: true,
    });
    const checkKey = () => vault.checkKey('ab'.repeat(32));
    using _ = vi
      .spyOn(VaultClient.prototype, 'status')
      .mockResolvedValue({ reports: [], locked: false } as never);
    await world.publish();
    await vault.learned!.hear(await good(), 'a node');
    expect(await checkKey()).toBe('nothing');
    await world.publish({ fleets: [goodFleet(3, 101), { ...goodFleet(), state: 'retiring' }] });
    await vault.learned!.hear(await good(), 'a node');
    await expect(checkKey()).rejects.toMatchObject({ code: 'unreachable' });
  });

  test('does not follow an entry that drops the fleet of its backup, whoever signed it', async () => {
    const fleet = world.leaves[0]!.entry.fleets[0]!.fleet.id;
    await world.publish({ fleets: [goodFleet(3, 101)] });
    const dropped = await serve(await good());
    await expect(
      learn(dropped, { purpose: { kind: 'recover', fleet }, trustStore: onlySeen() }),
    ).rejects.toMatchObject(failsAt('fleet'));
  });

  /** A client that remembers what it saw, but has no bundle to fall back on. */
  function onlySeen(): TrustStore {
    return {
      load: async () => ({ ...((await trustStore.load()) as TrustState), bundle: '' }),
      save: (value) => trustStore.save(value),
    };
  }
});

test('learnFleet also asks the nodes of the latest entry, because the original ones may be gone', async () => {
  await learn(await serve(await good()));
  await world.publish();
  const newer = await good();
  const asked: string[] = [];
  const answering: Fetch = async (url) => {
    asked.push(url);
    return url.startsWith(world.leaves[0]!.entry.fleets[0]!.nodes[1]!.url)
      ? new Response(newer)
      : Promise.reject(new Error('gone'));
  };
  expect((await learn(['https://gone.example.org/'], { fetch: answering })).trusted.entry.sequence).toBe(2);
  expect(asked.toSorted()).toEqual(
    ['https://gone.example.org', ...world.leaves[0]!.entry.fleets[0]!.nodes.map(({ url }) => url)]
      .map((url) => `${url}/v1/bundle`)
      .toSorted(),
  );
});

describe("a bundle that arrives with a node's answer", () => {
  test('is saved for the next session if it is newer and verifies', async () => {
    const learned = await learn(await serve(await good()));
    await world.publish();
    await learned.hear(await good(), 'node 1');
    expect(learned.trusted.entry.sequence).toBe(1);
    expect(reported).toEqual([]);
    expect((await learn(['http://127.0.0.1:1'])).trusted.entry.sequence).toBe(2);
  });

  test('is reported once if it is bad, and changes nothing', async () => {
    const learned = await learn(await serve(await good()));
    const before = await trustStore.load();
    await world.publish();
    const unsigned = await good({ cosigners: [world.witness, ...world.cosigners] });
    await learned.hear(unsigned, 'node 1');
    await learned.hear(unsigned, 'node 1');
    expect(reported).toMatchObject([{ from: 'node 1', why: expect.stringContaining('countersign') }]);
    expect(await trustStore.load()).toEqual(before);
  });

  test('is reported if it shows a different history of the log, even if everybody signed it', async () => {
    const learned = await learn(await serve(await good()));
    const forked = new World();
    await forked.publish({ fleets: [goodFleet(3), goodFleet(3, 101)] });
    await learned.hear((await forked.bundle()).line, 'node 2');
    expect(reported).toMatchObject([
      { from: 'node 2', why: expect.stringContaining('history of the log conflicts') },
    ]);
  });

  test('is reported if it drops the fleet in use', async () => {
    const learned = await learn(await serve(await good()));
    await world.publish({ fleets: [goodFleet(3, 101)] });
    await learned.hear(await good(), 'node 3');
    expect(reported).toMatchObject([
      { from: 'node 3', why: expect.stringContaining('does not name this fleet') },
    ]);
  });

  test('does not overwrite a newer bundle that another session has saved meanwhile', async () => {
    const learned = await learn(await serve(await good()));
    await world.publish();
    const second = await good();
    await world.publish();
    await learn(await serve(await good()));
    const saved = await trustStore.load();
    await learned.hear(second, 'node 1');
    expect(await trustStore.load()).toEqual(saved);
  });

  test('is ignored once many invalid bundles have arrived', async () => {
    const learned = await learn(await serve(await good()));
    for (let i = 0; i < 100; i += 1) await learned.hear(`nonsense ${i}`, 'node 1');
    expect(reported.length).toBeLessThan(50);
  });

  test('is ignored without a report if it is merely older', async () => {
    const old = await good();
    await world.publish();
    const learned = await learn(await serve(await good()));
    await learned.hear(old, 'node 1');
    expect(reported).toEqual([]);
    expect((await trustStore.load())?.seen.sequence).toBe(2);
  });
});
