/** Each rule of trust by itself, on both sides of its boundary. In a whole bundle, one check can hide another. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fastVerify } from '../../../src/platform/openssl/verify.ts';
import { type Id, NO_ID } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { BUNDLE_BYTES_MAX, parseBundle } from '../../../src/protocol/trust/bundle.ts';
import { isNewer, type Rank } from '../../../src/protocol/trust/bundle-rank.ts';
import { Checklist, failCheck } from '../../../src/protocol/trust/check.ts';
import {
  checkFleet,
  checkNodeSignatures,
  checkNotOlder,
  checkValidNow,
} from '../../../src/protocol/trust/entry-checks.ts';
import { checkPresent } from '../../../src/protocol/trust/entry-rules.ts';
import { checkFreshness, type Included } from '../../../src/protocol/trust/log-checks.ts';
import { openRoots } from '../../../src/protocol/trust/root-chain.ts';
import { findSplit, type Seen } from '../../../src/protocol/trust/seen.ts';
import { requireTrusted } from '../../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../../src/protocol/trust/verify.ts';
import { checkAbsent } from '../../../src/transparency/rules/entry-history.ts';
import { refused } from '../../refusal.ts';
import { goodFleet, NOW_MS, World, without } from './world.ts';

const verify = fastVerify();
const id = (digit: number) => `${digit}`.repeat(64) as Id;
const world = new World();
const { entry: first } = await world.publish();
const seenAt = (sequence: number, digest: Id, rest = {}) =>
  ({ sequence, digest, origin: 'log', size: sequence, root: digest, roots: '', ...rest }) as Seen;

test('isNewer orders bundles by entry number, then by their other rank fields, and never prefers a conflicting entry', async () => {
  const small = fc.nat(2);
  const rank = fc.record({ sequence: small, entry: small.map(id), marks: fc.tuple(small, small, small) });
  const order = ({ sequence, marks }: Rank) => [sequence, ...marks].join('');
  await fc.assert(
    fc.property(rank, rank, (one, other) => {
      const isRival = one.sequence === other.sequence && one.entry !== other.entry;
      expect(isNewer(one, other)).toBe(!isRival && order(one) > order(other));
    }),
    { numRuns: 2000 },
  );
});

test('findSplit detects two conflicting views of the log, at any positions in the list', () => {
  const views = [seenAt(1, id(1)), seenAt(2, id(2)), seenAt(3, id(3)), seenAt(3, id(3))].map((view, i) => ({
    from: `node-${i}`,
    view,
  }));
  expect(findSplit(views)).toBeUndefined();
  const rival = { from: 'rival', view: seenAt(2, id(9)) };
  for (let at = 0; at <= views.length; at += 1)
    expect(new Set(findSplit(views.toSpliced(at, 0, rival)))).toEqual(new Set([rival, views[1]]));
});

test('checkNotOlder refuses a fleet entry that is older than the one seen before, conflicts with it, or does not follow it', () => {
  const entry = { ...first, sequence: 5, digest: id(5), previous: id(4) };
  for (const seen of [undefined, seenAt(5, id(5)), seenAt(4, id(4)), seenAt(3, id(9))])
    expect(checkNotOlder(entry, seen).value).toBe(true);
  expect(() => checkNotOlder(entry, seenAt(6, id(5)))).toThrow(/older/);
  expect(() => checkNotOlder(entry, seenAt(5, id(9)))).toThrow(/same sequence/);
  expect(() => checkNotOlder(entry, seenAt(4, id(9)))).toThrow(/does not follow/);
});

test('a fleet entry is valid from validFrom up to, but not including, validUntil', () => {
  for (const now of [first.validFrom, first.validUntil - 1])
    expect(checkValidNow(first, now).value).toBe(true);
  expect(() => checkValidNow(first, first.validFrom - 1)).toThrow(/not valid yet/);
  expect(() => checkValidNow(first, first.validUntil)).toThrow(/any more/);
});

test.each(['retiring', 'retired'] as const)('a %s fleet allows recoveries, but no registrations', (state) => {
  const entry = world.entry({ fleets: [{ ...goodFleet(), state }, goodFleet(3, 21)] });
  const fleet = entry.fleets[0]!.fleet.id;
  expect(checkFleet(entry, { kind: 'recover', fleet }, undefined, false).value.state).toBe(state);
  expect(() => checkFleet(entry, { kind: 'register', fleet }, undefined, false)).toThrow(/no registrations/);
});

test('checkFreshness refuses a cosignature that is too old or over an hour in the future, and a proof of a superseded entry', () => {
  const check = (offsetsMs: number[], newer = 0) =>
    checkFreshness(
      { checkpoint: { size: 1 }, newer } as Included,
      offsetsMs.map((ms) => (NOW_MS + ms) / 1000),
      undefined,
      { nowMs: NOW_MS, freshnessMs: DAY_MS },
    ).value;
  expect(check([0, -DAY_MS, 3_600_000])).toBe(true);
  expect(() => check([0, -DAY_MS - 1000, 0])).toThrow(/too old/);
  expect(() => check([0, 3_601_000, 0])).toThrow(/future/);
  expect(() => check([0], 1)).toThrow(/newer entry/);
});

test('only an active fleet needs a quorum of signing nodes', async () => {
  const listed = (state: 'active' | 'retiring', ...absent: number[]) =>
    world.entry({ fleets: [{ ...without(goodFleet(), first.digest, ...absent), state }, goodFleet(3, 21)] });
  expect(checkPresent(listed('active', 0).fleets[0]!)).toBeUndefined();
  expect(checkPresent(listed('retiring', 0, 1).fleets[0]!)).toBeUndefined();
  expect(checkNodeSignatures(await world.sign(listed('active', 2)), verify).warning).toBe(true);
  const short = await world.sign(listed('active', 0, 2));
  expect(() => checkNodeSignatures(short, verify)).toThrow(/fewer nodes/);
});

test('an absent node must have the same description as in the entry that it last signed, and that entry must be in the log', () => {
  const absent = (fleet: ReturnType<typeof goodFleet>, signed: Id) =>
    world.entry({ fleets: [without(fleet, signed, 1)] });
  const moved = goodFleet();
  const elsewhere = { ...moved, nodes: moved.nodes.with(1, { ...moved.nodes[1]!, operator: 'Other' }) };
  expect(checkAbsent(absent(goodFleet(), first.digest), [first])).toBeUndefined();
  expect(checkAbsent(absent(elsewhere, first.digest), [first])?.message).toMatch(/differently/);
  expect(checkAbsent(absent(goodFleet(), first.digest), [])?.message).toMatch(/differently/);
  for (const unknown of [id(9), NO_ID])
    expect(checkAbsent(absent(goodFleet(), unknown), [first])?.message).toMatch(/not in the log/);
});

test("a chain of roots may have no gap, even among versions older than the client's", () => {
  const rotating = new World();
  const [second, third, fourth] = [2, 3, 4].map(() => rotating.rotate({})) as [string, string, string];
  expect(openRoots({ pinned: fourth, chain: [second, third, fourth] }).version).toBe(4);
  expect(() => openRoots({ pinned: fourth, chain: [second, fourth] })).toThrow(/gap/);
});

test("a recovery with an older bundle does not roll back the device's trust state", async () => {
  const later = new World();
  const { entry } = await later.publish();
  const old = await later.bundle();
  await later.publish();
  const seen = requireTrusted(verifyBundle((await later.bundle()).line, later.options({ verify }))).seenAfter;
  const purpose = { kind: 'recover', fleet: entry.fleets[0]!.fleet.id } as const;
  const after = (before: Seen) =>
    requireTrusted(verifyBundle(old.line, later.options({ verify, purpose, seen: before }))).seenAfter;
  // Behind in both, in the entry only, and in the tree only.
  const current = requireTrusted(verifyBundle(old.line, later.options({ verify }))).seenAfter;
  for (const before of [seen, { ...current, sequence: 2 }, { ...current, size: 2 }])
    expect(after(before)).toEqual(before);
  expect(verifyBundle(old.line, later.options({ verify, seen })).trusted).toBe(false);
});

test('a required check that fails or is skipped makes a bundle untrusted, and an unexpected exception is rethrown', () => {
  for (const isNeeded of [true, false]) {
    const [failing, skipping] = [new Checklist(() => isNeeded), new Checklist(() => isNeeded)];
    failing.check('roots', [], () => failCheck('no', {}));
    skipping.check<[string], boolean>('roots', [undefined], () => ({ value: true, message: '' }));
    expect([failing.trusted, skipping.trusted]).toEqual([!isNeeded, !isNeeded]);
    expect(() => failing.check('nodes', [], () => JSON.parse('{'))).toThrow(SyntaxError);
  }
});

test('the size of a bundle is limited in bytes', () => {
  for (const text of ['x'.repeat(BUNDLE_BYTES_MAX + 1), 'é'.repeat(BUNDLE_BYTES_MAX / 2 + 1)])
    expect(() => parseBundle(text)).toThrow(refused('too-large'));
  expect(() => parseBundle('x'.repeat(BUNDLE_BYTES_MAX))).toThrow(refused('malformed'));
});
