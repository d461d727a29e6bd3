/** Tests the rules between an entry and those before it. This part of the witness's policy needs no network. */
import { describe, expect, test } from 'vitest';
import { fromBase64url, type Id, NO_ID } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { type FleetEntry, makeEntry } from '../../../src/protocol/fleet/entry.ts';
import { makeFleet } from '../../../src/protocol/fleet/fleet.ts';
import { isoTime } from '../../../src/protocol/trust/entry-rules.ts';
import { checkSpread } from '../../../src/protocol/trust/spread.ts';
import {
  checkContinuity,
  checkKeys,
  checkPrevious,
  checkReadmitted,
  checkSequence,
} from '../../../src/transparency/rules/entry-history.ts';
import { checkValidity } from '../../../src/transparency/rules/validity.ts';
import { goodFleet, NAMESPACE, NOW_MS } from '../../protocol/trust/world.ts';

type Value = Parameters<typeof makeEntry>[0];

const [one, two] = [goodFleet(3, 1), goodFleet(3, 101)];

function entry(overrides: Partial<Value> = {}): FleetEntry {
  const sequence = overrides.sequence ?? 1;
  const validFrom = isoTime(NOW_MS - DAY_MS);
  const validUntil = isoTime(NOW_MS + 200 * DAY_MS);
  const previous = sequence === 1 ? NO_ID : ('ab'.repeat(32) as Id);
  return makeEntry({
    namespace: NAMESPACE,
    sequence,
    previous,
    validFrom,
    validUntil,
    fleets: [one],
    ...overrides,
  });
}

/** A fleet of these nodes with its right ids, as anyone who makes an entry would compute them. */
function makeFleetWith(nodes: (typeof one)['nodes']): typeof one {
  const keys = nodes.map(({ identityKey, sealingKey }) => ({
    identityKey: fromBase64url(identityKey),
    sealingKey: fromBase64url(sealingKey),
  }));
  const fleet = makeFleet(NAMESPACE, one.quorum, one.threshold, keys);
  return { ...one, id: fleet.id, nodes: nodes.map((node, i) => ({ ...node, id: fleet.nodes[i]!.id })) };
}

const first = entry();
const second = entry({ sequence: 2, previous: first.digest });

test('each fleet entry must follow the previous one by sequence number and by digest', () => {
  expect(checkSequence(first, undefined)).toBeUndefined();
  expect(checkPrevious(first, undefined)).toBeUndefined();
  expect(checkSequence(second, first)).toBeUndefined();
  expect(checkPrevious(second, first)).toBeUndefined();
  expect(checkSequence(first, first)).toMatchObject({ evidence: { got: 1, expected: 2 } });
  expect(checkSequence(entry({ sequence: 3 }), first)).toMatchObject({ evidence: { got: 3, expected: 2 } });
  expect(checkSequence(second, undefined)).toMatchObject({ evidence: { got: 2, expected: 1 } });
  expect(checkPrevious(entry({ sequence: 2 }), first)).toMatchObject({
    evidence: { got: 'ab'.repeat(32), expected: first.digest },
  });
});

test('an entry is valid for at most 400 days, and must be valid now', () => {
  expect(checkValidity(first, NOW_MS)).toBeUndefined();
  expect(checkValidity(first, first.validFrom)).toBeUndefined();
  expect(checkValidity(first, first.validFrom - 1)?.message).toContain('not valid yet');
  expect(checkValidity(first, first.validUntil)?.message).toContain('not valid any more');
  const until = (days: number) => entry({ validUntil: isoTime(NOW_MS - DAY_MS + days * DAY_MS) });
  expect(checkValidity(until(400), NOW_MS)).toBeUndefined();
  expect(checkValidity(until(401), NOW_MS)?.message).toContain('too long');
});

describe('a key that was used in one fleet', () => {
  test('may appear in every entry of that fleet', () => {
    expect(checkKeys(second, [first])).toBeUndefined();
    expect(checkKeys(entry({ sequence: 2, fleets: [one, two] }), [first])).toBeUndefined();
  });

  test.each([
    ['an identity key', 'identityKey', 'identityKey'],
    ['a sealing key', 'sealingKey', 'sealingKey'],
    ['a sealing key that comes back as an identity key', 'sealingKey', 'identityKey'],
  ] as const)('cannot be reused in another fleet, such as %s of a much earlier entry', (_, from, to) => {
    const taken = one.nodes[1]![from];
    const thief = makeFleetWith(two.nodes.map((node, i) => (i === 0 ? { ...node, [to]: taken } : node)));
    const without = entry({ sequence: 2, fleets: [goodFleet(3, 151)] });
    expect(checkKeys(entry({ sequence: 3, fleets: [thief] }), [first, without])?.message).toContain(
      'listed twice',
    );
  });

  test("cannot be reused with the fleet's nodes in another order, because that is another fleet", () => {
    const turned = makeFleetWith([...one.nodes].reverse());
    expect(checkKeys(entry({ sequence: 2, fleets: [turned] }), [first])?.message).toContain('listed twice');
  });
});

describe('a fleet in the log', () => {
  const retiring = { ...one, state: 'retiring' as const };
  const retired = { ...one, state: 'retired' as const };

  test('goes from active to retiring to retired, and then may be left out', () => {
    const admitted = [
      entry({ fleets: [one, two] }),
      entry({ sequence: 2, fleets: [retiring, two] }),
      entry({ sequence: 3, fleets: [retired, two] }),
    ];
    expect(checkContinuity(admitted[1]!, admitted.slice(0, 1))).toBeUndefined();
    expect(checkContinuity(admitted[2]!, admitted.slice(0, 2))).toBeUndefined();
    expect(checkContinuity(entry({ sequence: 4, fleets: [two] }), admitted)).toBeUndefined();
  });

  test.each([one, retiring])('that is $state cannot be left out', (kept) => {
    const ruling = checkContinuity(entry({ sequence: 2, fleets: [two] }), [entry({ fleets: [kept, two] })]);
    expect(ruling).toMatchObject({
      message: expect.stringContaining('missing'),
      evidence: { fleet: one.id, state: kept.state },
    });
  });

  test('that is retired never comes back, even after it was left out', () => {
    const admitted = [entry({ fleets: [retired, two] }), entry({ sequence: 2, fleets: [two] })];
    const ruling = checkContinuity(entry({ sequence: 3, fleets: [one, two] }), admitted);
    expect(ruling).toMatchObject({
      message: expect.stringContaining('came back'),
      evidence: { fleet: one.id, retiredIn: 1, state: 'active' },
    });
    expect(checkContinuity(entry({ sequence: 3, fleets: [retired, two] }), admitted)).toBeUndefined();
  });

  test('the first entry has no predecessor', () => {
    expect(checkContinuity(first, [])).toBeUndefined();
  });
});

describe('a readmission', () => {
  const nodes = one.nodes.map(({ id }) => id as Id);
  const readmitting = (sequence: number, began: number, names = nodes.slice(0, 2)) =>
    entry({ sequence, fleets: [{ ...one, readmitted: { entry: began, nodes: names } }] });

  test('begins in the entry that first lists it, and continues unchanged in later entries', () => {
    const began = readmitting(2, 2);
    expect(checkReadmitted(began, first)).toBeUndefined();
    expect(checkReadmitted(readmitting(3, 2), began)).toBeUndefined();
    expect(checkReadmitted(readmitting(3, 3), began)).toBeUndefined();
    expect(checkReadmitted(entry({ sequence: 3 }), began)).toBeUndefined();
  });

  test('cannot continue if the entry before does not state it, or states other nodes', () => {
    const began = readmitting(2, 2);
    expect(checkReadmitted(readmitting(3, 2, nodes), began)?.message).toContain('does not state');
    expect(checkReadmitted(readmitting(4, 2), entry({ sequence: 3 }))?.message).toContain('does not state');
    expect(checkReadmitted(readmitting(2, 1), first)?.message).toContain('does not state');
  });

  test('names nodes of the fleet that are not absent, each once', () => {
    for (const names of [[nodes[0]!, nodes[0]!], ['ab'.repeat(32) as Id]])
      expect(() => readmitting(2, 2, names)).toThrow('readmitted');
    const absent = [{ node: nodes[0]!, signed: first.digest }];
    expect(() =>
      entry({ sequence: 2, fleets: [{ ...one, absent, readmitted: { entry: 2, nodes: [nodes[0]!] } }] }),
    ).toThrow('readmitted');
  });
});

describe('a fleet may not have t or more nodes in one region or with one operator:', () => {
  const placed = (size: number, what: 'region' | 'operator', count: number) => {
    const fleet = goodFleet(size);
    return entry({
      fleets: [
        { ...fleet, nodes: fleet.nodes.map((node, i) => (i < count ? { ...node, [what]: 'Here' } : node)) },
      ],
    }).fleets[0]!;
  };
  test.each([
    [3, 2],
    [5, 3],
    [7, 4],
  ])('of %i nodes %i are too many', (size, threshold) => {
    for (const what of ['region', 'operator'] as const) {
      expect(checkSpread(placed(size, what, threshold - 1), 'regions-and-operators')).toBeUndefined();
      expect(checkSpread(placed(size, what, threshold), 'regions-and-operators')).toMatchObject({
        evidence: { [what]: 'Here', nodes: threshold, threshold },
      });
    }
  });
});
