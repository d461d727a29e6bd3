/** Checks of the log, of entries and of the spread of nodes, each without a bundle around it. */
import { describe, expect, test } from 'vitest';
import { type Id, idFromBytes } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import type { EntryFleet, FleetEntry } from '../../../src/protocol/fleet/entry.ts';
import { ALGORITHMS } from '../../../src/protocol/tlog/cosignature.ts';
import { consistencyProof, treeRoot } from '../../../src/protocol/tlog/merkle-tree.ts';
import { isNewer, rankOf } from '../../../src/protocol/trust/bundle-rank.ts';
import { checkNodeSignatures } from '../../../src/protocol/trust/entry-checks.ts';
import {
  checkCosignature,
  checkCosigners,
  checkInclusion,
  checkLogConsistency,
  type Included,
} from '../../../src/protocol/trust/log-checks.ts';
import { openRoot } from '../../../src/protocol/trust/root-chain.ts';
import { compareViews, parseSeen, type Seen } from '../../../src/protocol/trust/seen.ts';
import { lastSignedBy } from '../../../src/protocol/trust/signed-entry.ts';
import { sharedOrganisation, spreadViolation } from '../../../src/protocol/trust/spread.ts';
import { requireTrusted, type Verdict } from '../../../src/protocol/trust/verdict.ts';
import { checkReadmitted, checkSuccessions } from '../../../src/transparency/rules/entry-history.ts';
import { refused } from '../../refusal.ts';
import { type BundleFaults, goodFleet, NOW_MS, World } from './world.ts';

const world = new World();
for (const _ of [1, 2, 3]) await world.publish();
const roots = openRoot(world.roots[0]!);
const { entry } = world.leaves[2]!;
const id = (digit: number) => `${digit}`.repeat(64) as Id;
const included = async (faults: BundleFaults = {}): Promise<Included> =>
  checkInclusion(await world.bundle(faults), roots, ALGORITHMS).value;
const seenAt = async (size: number): Promise<Seen> => ({
  sequence: size,
  digest: world.leaves[size - 1]!.entry.digest,
  origin: roots.log.name,
  size,
  root: idFromBytes(await treeRoot(size, world.tree.read)),
  roots: '',
});
const [log, two, three] = [await included(), await seenAt(2), await seenAt(3)];
const proof = await consistencyProof(2, 3, world.tree.read);

test('an inclusion proof tells how many log entries came after its own', async () => {
  expect([log.newer, (await included({ index: 1 })).newer]).toEqual([0, 1]);
});

test('a log may only grow, and must contain the tree that was seen', () => {
  const check = (seen: Seen, given?: readonly Uint8Array[]) => () => checkLogConsistency(log, seen, given);
  for (const good of [
    check(three),
    check(two),
    check(two, proof),
    check({ ...three, origin: 'other', size: 9 }),
  ])
    expect(good().value).toBe(true);
  expect(check({ ...three, size: 4 })).toThrow(/rolled back/);
  expect(check({ ...three, root: id(1) })).toThrow(/same size/);
  expect(check({ ...two, root: id(1) }, proof)).toThrow(/does not contain/);
  expect(check(two, [])).toThrow(/does not contain/);
});

test('two views of the log can be compared in either order', () => {
  const both = (one: Seen, other: Seen, given?: readonly Uint8Array[]) => [
    ...new Set([compareViews(one, other, given), compareViews(other, one, given)]),
  ];
  expect(both(three, three)).toEqual(['same']);
  expect(both(two, three, proof)).toEqual(['consistent']);
  expect(both(two, three)).toEqual(['unproven']);
  expect(both({ ...two, root: id(1) }, three, proof)).toEqual(['unproven']);
  expect(both(three, { ...three, origin: 'other', root: id(1) })).toEqual(['unproven']);
  expect(both(three, { ...three, origin: 'other', digest: id(1) })).toEqual(['split']);
  expect(both(two, { ...three, size: 2 })).toEqual(['split']);
  for (const root of ['abc', 7])
    expect(() => parseSeen(JSON.stringify({ ...two, root }))).toThrow(refused('malformed'));
  expect(parseSeen(JSON.stringify(two))).toEqual(two);
});

describe('cosigners', async () => {
  const [first, second] = world.cosigners;
  const cosigned = await included({ cosigners: [second!], ahead: first! });
  const [past, future] = [(NOW_MS - DAY_MS) / 1000, (NOW_MS + DAY_MS) / 1000];
  const times = (nowMs: number) => checkCosigners(cosigned, roots, 2, nowMs, ALGORITHMS).value;

  test('are ordered freshest first, except that one more than an hour in the future comes last', () => {
    expect(times(NOW_MS + DAY_MS - 3_600_000)).toEqual([future, past]);
    expect(times(NOW_MS + DAY_MS - 3_600_001)).toEqual([past, future]);
  });

  test('that are missing are named', () => {
    expect(checkCosigners(log, roots, 1, NOW_MS, ALGORITHMS).value).toEqual([past]);
    expect(() => checkCosigners(log, roots, 2, NOW_MS, ALGORITHMS)).toThrow(
      expect.objectContaining({ evidence: { got: 1, expected: 2, missing: second!.vkey.name } }),
    );
  });
});

test('of two bundles with the same entry, the one with a later cosignature or one more cosigner is newer', async () => {
  const rank = async (faults: BundleFaults) =>
    rankOf({ bundle: await world.bundle(faults), entry, roots }, ALGORITHMS);
  const usual = await rank({});
  for (const faults of [
    { cosignedAtMs: NOW_MS },
    { cosigners: [...world.defaultSigners, world.cosigners[1]!] },
  ]) {
    const better = await rank(faults);
    expect([isNewer(better, usual), isNewer(usual, better)]).toEqual([true, false]);
  }
});

test('a verdict with a missing field is not trusted, even if no check failed', () => {
  const whole = { bundle: {}, entry, fleet: {}, roots, seenAfter: three };
  const verdict = (changed: object) => ({ checks: [], ...whole, ...changed }) as unknown as Verdict;
  expect(requireTrusted(verdict({}))).toEqual(whole);
  for (const part of Object.keys(whole))
    expect(() => requireTrusted(verdict({ [part]: undefined }))).toThrow(refused('alarm'));
});

describe('an entry with two fleets', () => {
  const base = world.entry({ fleets: [goodFleet(), goodFleet(3, 21)] });
  const second = (changed: object): FleetEntry => ({
    ...base,
    fleets: base.fleets.with(1, { ...base.fleets[1]!, ...changed } as EntryFleet),
  });
  const node = base.fleets[1]!.nodes[0]!.id;

  test('may carry over a readmission only if the previous entry had it for the same fleet', () => {
    const readmitted = { entry: 1, nodes: [node] };
    const inFirst = { ...base, fleets: base.fleets.with(0, { ...base.fleets[0]!, readmitted }) };
    expect(checkReadmitted(second({ readmitted }), second({ readmitted }))).toBeUndefined();
    for (const previous of [inFirst, base, undefined])
      expect(checkReadmitted(second({ readmitted }), previous)?.message).toMatch(/readmission/);
  });

  test('may append replacement HSM tokens for a node that signs it, but may not drop or change earlier ones', () => {
    const having = (tokens: number[], more = {}) => second({ successions: [{ node, tokens }], ...more });
    const absent = { absent: [{ node, signed: id(1) }] };
    for (const next of [having([1]), having([1, 2]), having([1], absent)])
      expect(checkSuccessions(next, having([1]))).toBeUndefined();
    for (const next of [base, having([2]), having([2, 1])])
      expect(checkSuccessions(next, having([1]))?.message).toMatch(/tokens of a node/);
    expect(checkSuccessions(having([1], absent), base)?.message).toMatch(/absent one/);
  });
});

test('different spellings of a name count as the same region or organisation', () => {
  const sites = (what: string, ...names: string[]) =>
    names.map((name, i) => ({ region: `r${i}`, operator: `o${i}`, [what]: name }));
  expect(spreadViolation(sites('region', 'Zürich', 'zurich ', 'Bern'), 2, 'regions')?.evidence).toMatchObject(
    { nodes: 2 },
  );
  expect(spreadViolation(sites('region', 'eu-1', 'eu-2', '-'), 2, 'regions')).toBeUndefined();
  const one = sites('operator', 'Acme', 'ACME', 'Other');
  expect(spreadViolation(one, 2, 'regions')).toBeUndefined();
  expect(spreadViolation(one, 2, 'regions-and-operators')?.message).toMatch(/one operator/);
  expect(sharedOrganisation(sites('operator', 'Acme 1', 'ACME-2', 'Acme C', 'Acme Co', 'Acmes'), 3)).toEqual([
    'Acme 1',
    'ACME-2',
    'Acme C',
  ]);
});

test("lastSignedBy gives only an absent node's entry, and a root requires spread over regions and operators by default", () => {
  const [one, other] = entry.fleets[0]!.nodes;
  const fleet = { ...entry.fleets[0]!, absent: [{ node: one!.id, signed: id(1) }] };
  expect([lastSignedBy(fleet, one!), lastSignedBy(fleet, other!)]).toEqual([id(1), undefined]);
  expect(roots.spread).toBe('regions-and-operators');
  expect(
    openRoot(world.makeRoot({ spread: 'regions' }, [...world.operatorRoots, ...world.witnessRoots])).spread,
  ).toBe('regions');
});

test("an entry is refused without every node's signature, and a checkpoint without the witness's cosignature", async () => {
  const signed = await world.sign(entry, { nodes: () => undefined });
  expect(() => checkNodeSignatures(signed, () => true)).toThrow(/did not sign/);
  const bare = await included({ cosigners: [] });
  expect(() => checkCosignature('witness', bare, roots.witness, ALGORITHMS)).toThrow(
    /witness did not cosign/,
  );
});
