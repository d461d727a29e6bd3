/**
 * A fleet consists of its nodes and three numbers. Numbers that break the quorum's arithmetic are refused.
 */
import { describe, expect, test } from 'vitest';
import { toHex } from '../../../src/protocol/base/bytes.ts';
import { makeFleet, nodeOf, shareIndex } from '../../../src/protocol/fleet/fleet.ts';
import { keyId } from '../../../src/protocol/statements/signed.ts';
import { refused } from '../../refusal.ts';

const point = (byte: number) => Uint8Array.of(3, ...new Uint8Array(32).fill(byte));
const keys = (size: number) =>
  Array.from({ length: size }, (_, i) => ({ identityKey: point(i + 1), sealingKey: point(i + 101) }));

describe('the parameters of a fleet', () => {
  test.each([
    [3, 2],
    [3, 3],
    [5, 3],
    [5, 4],
    [7, 4],
    [7, 7],
  ])('with %i nodes include a quorum of %i', (size, quorum) => {
    const fleet = makeFleet('ns', quorum, quorum, keys(size));
    expect(fleet).toMatchObject({ quorum, threshold: quorum });
    expect(fleet.nodes.map((node) => shareIndex(fleet, node.id))).toEqual(fleet.nodes.map((_, i) => i + 1));
  });

  test.each([1, 2, 4, 6, 8])('are refused for %i nodes', (size) => {
    const quorum = Math.floor(size / 2) + 1;
    expect(() => makeFleet('ns', quorum, quorum, keys(size))).toThrow(refused('malformed'));
  });

  test.each([
    ['no majority', 2, 2],
    ['more than all', 6, 6],
    ['fewer shares than votes', 4, 3],
    ['more shares than votes', 3, 4],
    ['not a number', Number.NaN, Number.NaN],
    ['half a vote', 3.5, 3.5],
  ])('are refused with %s', (_, quorum, threshold) => {
    expect(() => makeFleet('ns', quorum, threshold, keys(5))).toThrow(refused('malformed'));
  });
});

describe('the keys of a fleet', () => {
  const [first, second, third] = keys(3) as [
    ReturnType<typeof keys>[0],
    ReturnType<typeof keys>[0],
    ReturnType<typeof keys>[0],
  ];

  test('must all differ, because two nodes with one key would be one node', () => {
    expect(() =>
      makeFleet('ns', 2, 2, [first, second, { ...third, identityKey: first.identityKey }]),
    ).toThrow(refused('malformed'));
    expect(() => makeFleet('ns', 2, 2, [first, second, { ...third, sealingKey: first.sealingKey }])).toThrow(
      refused('malformed'),
    );
    expect(() => makeFleet('ns', 2, 2, [first, second, { ...third, sealingKey: first.identityKey }])).toThrow(
      refused('malformed'),
    );
  });

  test('identify each signer by the hash of its identity key', () => {
    const fleet = makeFleet('ns', 2, 2, [first, second, third]);
    expect(nodeOf(fleet, keyId(second.identityKey))?.sealingKey).toEqual(second.sealingKey);
    expect(toHex(nodeOf(fleet, keyId(second.identityKey))?.identityKey ?? new Uint8Array())).toBe(
      toHex(second.identityKey),
    );
    expect(nodeOf(fleet, keyId(second.sealingKey))?.identityKey).toBeUndefined();
    expect(() => shareIndex(fleet, keyId(point(200)))).toThrow(refused('malformed'));
  });

  test("determine the fleet's id, together with everything else in the fleet", () => {
    const ids = [
      makeFleet('ns', 2, 2, [first, second, third]),
      makeFleet('ns2', 2, 2, [first, second, third]),
      makeFleet('ns', 3, 3, [first, second, third]),
      makeFleet('ns', 2, 2, [second, first, third]),
      makeFleet('ns', 2, 2, [first, second, { ...third, sealingKey: point(77) }]),
    ].map((fleet) => fleet.id);
    expect(new Set(ids).size).toBe(ids.length);
  });
});
