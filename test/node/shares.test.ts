/** Counting shares, with inventories of invented members and with three real ones. */
import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { Registry } from 'prom-client';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Holding } from '../../src/node/core/member/ports.ts';
import { meterDurability } from '../../src/node/server/monitoring/durability.ts';
import { countShares, type InventoryOf } from '../../src/node/server/monitoring/share-counts.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { TestFleet } from './fleet.ts';
import { Person, POLICY } from './person.ts';

const idOf = (n: number) => n.toString(16).padStart(64, '0') as Id;

/** A member that serves its holdings in pages, as the store does. */
function member(
  node: number,
  holdings: readonly Holding[],
  afterPages = Number.POSITIVE_INFINITY,
): InventoryOf {
  const sorted = [...holdings].sort((a, b) => (a.slot < b.slot ? -1 : 1));
  let pages = 0;
  return {
    node: idOf(node),
    async page(after, limit) {
      pages += 1;
      if (pages > afterPages) throw new Error('gone');
      const rest = sorted.filter(({ slot }) => after === undefined || slot > after).slice(0, limit);
      const last = rest.length === limit ? rest.at(-1) : undefined;
      return { holdings: rest, ...(last && { next: last.slot }) };
    },
  };
}

const share = fc.constantFrom('held', 'missing', 'erased', 'deleted', 'moved');
const inventory = fc.uniqueArray(
  fc.record({ slot: fc.nat(40).map(idOf), generation: fc.integer({ min: 1, max: 3 }), share }),
  {
    selector: ({ slot }) => slot,
  },
);

const FLEET = { quorum: 2, threshold: 2 };

/**
 * The same result by brute force: a value counts if more members give it than may lie, or all members that
 * know the slot.
 */
function expected(inventories: readonly (readonly Holding[])[]) {
  const slots = Array<number>(inventories.length + 1).fill(0);
  const gone = { erased: 0, deleted: 0, moved: 0 };
  for (const slot of new Set(inventories.flat().map((one) => one.slot))) {
    const holdings = inventories.flat().filter((one) => one.slot === slot);
    const enough = Math.min(inventories.length - FLEET.quorum + 1, holdings.length);
    const generations = holdings
      .map((one) => one.generation)
      .filter((one) => holdings.filter(({ generation }) => generation >= one).length >= enough);
    const generation = Math.max(...generations);
    const saying = (share: Holding['share']) =>
      holdings.filter((one) => one.generation >= generation && one.share === share).length;
    const kind = (['moved', 'deleted', 'erased'] as const).find((share) => saying(share) >= enough);
    if (kind === undefined)
      slots[holdings.filter((one) => one.generation === generation && one.share === 'held').length]! += 1;
    else gone[kind] += 1;
  }
  return { slots, ...gone };
}

describe('the nodes’ lists of the shares that they hold (inventories)', () => {
  test('contain every slot once, with its latest generation, whatever the size of the pages', async () => {
    await fc.assert(
      fc.property(
        fc.array(inventory, { minLength: 3, maxLength: 5 }),
        fc.integer({ min: 1, max: 50 }),
        async (all, page) => {
          const counted = await countShares(
            FLEET,
            all.map((holdings, i) => member(i, holdings)),
            page,
          );
          expect(counted).toMatchObject({ ...expected(all), nodes: all.length, unreachable: [] });
        },
      ),
    );
  });

  test('ignore a single member’s claim that an account has moved, even with a later generation', async () => {
    const slot = idOf(1);
    const held = [{ slot, generation: 1, share: 'held' as const }];
    for (const generation of [1, 9]) {
      const lie = [{ slot, generation, share: 'moved' as const }];
      const counted = await countShares(FLEET, [member(0, held), member(1, held), member(2, lie)]);
      expect(counted).toMatchObject({ slots: [0, 0, 1, 0], moved: 0 });
    }
  });

  test('leave out a member that stops answering midway, and name it', async () => {
    const holdings = [1, 2, 3, 4].map((n) => ({ slot: idOf(n), generation: 1, share: 'held' as const }));
    const counted = await countShares(
      FLEET,
      [member(0, holdings), member(1, holdings, 1), member(2, holdings)],
      2,
    );
    expect(counted).toMatchObject({ slots: [0, 0, 4, 0], unreachable: [idOf(1)] });
  });

  test('leave no rejection unhandled if a page that was read ahead is never needed', async () => {
    const holdings = [1, 2, 3, 4].map((n) => ({ slot: idOf(n), generation: 1, share: 'held' as const }));
    const unhandled = vi.fn();
    process.on('unhandledRejection', unhandled);
    const counted = await countShares(FLEET, [member(0, holdings, 0), member(1, holdings, 1)], 2);
    await setImmediate();
    process.off('unhandledRejection', unhandled);
    expect(counted.unreachable).toEqual([idOf(0), idOf(1)]);
    expect(unhandled).not.toHaveBeenCalled();
  });

  test('end even if a member repeats itself for ever', async () => {
    const stuck = { node: idOf(9), page: async () => ({ holdings: [], next: idOf(5) }) };
    expect(await countShares(FLEET, [member(0, []), stuck], 1)).toMatchObject({ unreachable: [idOf(9)] });
  });
});

test('a spare counts as complete only if another node has a share copy of the active generation, whoever lags or is down', async () => {
  const sites = [0, 1, 2].map((node) => ({ node: idOf(node), incarnation: 0, hasSpare: true }));
  const slot = idOf(9);
  const states: Record<string, Holding[]> = {
    current: [{ slot, generation: 2, share: 'held' }],
    copied: [{ slot, generation: 2, share: 'held', copies: [1, 0, 0] }],
    older: [{ slot, generation: 1, share: 'held', copies: [1, 0, 0] }],
    deleted: [{ slot, generation: 1, share: 'deleted' }],
    empty: [],
  };
  const names = Object.keys(states);
  const fleets = names.flatMap((a) => names.flatMap((b) => names.map((c) => [a, b, c])));
  // A quorum has generation 2.
  for (const fleet of fleets.filter((all) => all.filter((one) => /^c/.test(one)).length >= 2))
    for (let unreachable = 0; unreachable < 8; unreachable += 1) {
      const answers = (node: number) => (unreachable & (1 << node)) === 0;
      const members = fleet.map((name, node) => member(node, states[name] ?? [], answers(node) ? 9 : 0));
      const { spares } = await countShares(FLEET, members, undefined, sites);
      const isCurrent = spares?.find(({ node }) => node === idOf(0))?.lacking === 0;
      const isCopied = [1, 2].some((node) => answers(node) && fleet[node] === 'copied');
      if (isCurrent || unreachable === 0) expect(isCurrent, `${fleet} ${unreachable}`).toBe(isCopied);
    }
});

test('the metrics report a spare as up to date only if the latest share count confirmed it', async () => {
  const sites = [0, 1, 2].map((node) => ({ node: idOf(node), incarnation: 0, hasSpare: true }));
  const copied: Holding[] = [{ slot: idOf(9), generation: 1, share: 'held', copies: [1, 1, 1] }];
  let answering = [0, 1, 2];
  const inventories = () => [0, 1, 2].map((node) => member(node, copied, answering.includes(node) ? 9 : 0));
  const shares = () => countShares(FLEET, inventories(), undefined, sites);
  const registry = new Registry();
  const { count } = meterDurability(registry, { shares, spares: undefined }, (node) => node.slice(-1));
  const current = 'holdfast_spare_lacking_shares{node="0"} 0';
  await count();
  expect(await registry.metrics()).toContain(current);
  answering = [2];
  expect((await count()).spares?.map(({ name }) => name)).toEqual(['2']);
  expect(await registry.metrics()).not.toContain(current);
  expect(await registry.metrics()).not.toContain('holdfast_spare{node="0"}');
});

test('a spare is not reported as lacking a share that its own site cannot recover either', async () => {
  const sites = [{ node: idOf(0), incarnation: 0, hasSpare: true }];
  const held: Holding = { slot: idOf(9), generation: 1, share: 'held' };
  const unopened: Holding = { ...held, share: 'missing' };
  const behind: Holding = { ...unopened, copies: [] };
  const lackingWith = async (...holdings: Holding[]) => {
    const members = holdings.map((holding, node) => member(node, [holding]));
    return (await countShares(FLEET, members, undefined, sites)).spares?.[0]?.lacking;
  };
  expect(await lackingWith(unopened, held, held)).toBe(0);
  expect(await lackingWith(behind, behind, behind)).toBe(0);
  expect(await lackingWith(behind, behind, held)).toBe(1);
});

test('a spare is not reported as lacking a share because one node has a later deletion', async () => {
  const sites = [0, 1, 2].map((node) => ({ node: idOf(node), incarnation: 0, hasSpare: true }));
  const copied: Holding = { slot: idOf(9), generation: 1, share: 'held', copies: [1, 1, 1] };
  const deleted: Holding = { slot: idOf(9), generation: 2, share: 'deleted' };
  const members = [copied, copied, deleted].map((holding, node) => member(node, [holding]));
  const { spares } = await countShares(FLEET, members, undefined, sites);
  expect(spares?.map(({ lacking }) => lacking)).toEqual([0, 0, 0]);
});

describe('the inventories of three nodes', () => {
  let fleet: TestFleet;
  beforeAll(async () => {
    fleet = await TestFleet.make({ lockDelayMs: 300 });
    for (const node of [0, 1, 2])
      await vi.waitFor(
        async () => expect((await fleet.service(node).health()).membership).toBe('voting'),
        20_000,
      );
  });
  afterAll(() => fleet.close());

  test('count the shares of an unreachable node as missing, and as present again once it has caught up', async () => {
    const secret = new Uint8Array(randomBytes(32));
    const ada = await Person.of(fleet, 'ada');
    await ada.deposit('135790', secret);
    fleet.cut(2);
    const bob = await Person.of(fleet, 'bob');
    await bob.deposit('135790', secret);
    expect(await fleet.service(0).shares()).toMatchObject({
      slots: [0, 0, 2, 0],
      unreachable: [fleet.idOf(2)],
    });
    fleet.join(2);
    const whole = { slots: [0, 0, 0, 2], erased: 0, deleted: 0, unreachable: [], threshold: 2 };
    await vi.waitFor(async () => expect(await fleet.service(0).shares()).toMatchObject(whole), 20_000);
    const got = await bob.recover('135790');
    if (got.kind !== 'opened') return expect.fail(got.kind);
    await bob.remove(got);
    expect(await fleet.service(1).shares()).toMatchObject({ slots: [0, 0, 0, 1], deleted: 1 });
  });

  test('show that a spare lacks a share that was never copied, even if its site’s record is outdated', async () => {
    const secret = new Uint8Array(32).fill(2);
    const ida = await Person.of(fleet, 'ida');
    const nodes = [0, 1, 2];
    const sites = nodes.map((node) => ({ node: fleet.idOf(node), incarnation: 0, hasSpare: true }));
    const inventoryOf = async (node: number) =>
      (await fleet.service(node).member.inventory(undefined, 100)).holdings.filter(
        ({ slot }) => slot === ida.slot,
      );
    const allHold = (generation: number) =>
      vi.waitFor(async () => {
        for (const node of nodes)
          expect(await inventoryOf(node)).toMatchObject([{ generation, share: 'held' }]);
      }, 20_000);
    const lacking = async () => {
      const inventories = sites.map(({ node }, i) => ({
        node,
        page: async () => ({ holdings: await inventoryOf(i) }),
      }));
      return (await countShares(fleet.fleet, inventories, undefined, sites)).spares?.[0]?.lacking;
    };
    await ida.deposit('135790', secret);
    await allHold(1);
    const older = (await fleet.store(0).load(ida.slot)) ?? expect.fail('no record');
    const got = await ida.recover('135790');
    await ida.deposit('246801', secret, POLICY, got.kind === 'opened' ? got : expect.fail(got.kind));
    await allHold(2);
    expect(await lacking()).toBe(1);
    fleet.cut(0);
    onTestFinished(() => fleet.join(0));
    await fleet.store(0).save(ida.slot, older);
    expect(await lacking(), 'with the older record').toBe(1);
  });

  test('count a locked and erased slot separately', async () => {
    const eve = await Person.of(fleet, 'eve');
    await eve.deposit('135790', new Uint8Array(32).fill(1));
    for (let n = 0; n < 10; n += 1) await eve.recover('000000');
    await vi.waitFor(
      async () => expect(await fleet.service(0).shares()).toMatchObject({ erased: 1 }),
      20_000,
    );
  });
});

test.each([
  ['holds the record without a share of its own', 9],
  ['does not answer', 0],
])('the spare of a lagging site is not up to date if the third node %s', async (_, pages) => {
  const sites = [{ node: idOf(0), incarnation: 0, hasSpare: true }];
  const unopened: Holding = { slot: idOf(9), generation: 1, share: 'missing' };
  const behind: Holding = { ...unopened, copies: [] };
  const third: Holding = pages > 0 ? unopened : { ...unopened, share: 'held' };
  const members = [member(0, [behind]), member(1, [behind]), member(2, [third], pages)];
  expect((await countShares(FLEET, members, undefined, sites)).spares?.[0]?.lacking).not.toBe(0);
});
