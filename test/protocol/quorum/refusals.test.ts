/**
 * The error that a client reports when nodes refuse. A coordinator relays the refusals, and nobody signs
 * them.
 */
import { expect, test } from 'vitest';
import { type Code, codes } from '../../../src/protocol/base/errors.ts';
import {
  explainRefusals,
  failWithCause,
  REQUEST_LIFETIME_SECONDS,
} from '../../../src/protocol/quorum/client/refusals.ts';
import { refuseVote } from '../../../src/protocol/quorum/member/not-voting.ts';
import { refuse } from '../../../src/protocol/quorum/requests.ts';
import { failure, refusalText } from '../../refusal.ts';
import { Bench } from './bench.ts';

const { fleet } = new Bench();
const NEED_PROOF = ['not-found', 'locked', 'wrong-passcode', 'cooling-off', 'pin-refused', 'alarm'];
/** No node has a say in these. */
const OF_THE_DEVICE = ['aborted', 'device-storage', 'device-storage-damaged'];
const ABOUT_NUMBERS = ['already-voted', 'attempt-out-of-range', 'unknown-generation', 'not-certified'];

/** @param said the number of a node, and its code */
function toldAfter(said: readonly (readonly [number, Code])[]): string {
  const refusals = said.map(([node, code]) => ({
    node: fleet.nodes[node]?.id ?? fleet.id,
    refusal: refuse(code, 'why', { secondsLeft: REQUEST_LIFETIME_SECONDS + 190 }),
  }));
  return refusalText(() => failWithCause(explainRefusals({ fleet }, refusals), 'it is saved'));
}

const twice = (code: Code, [one, other]: readonly [number, number] = [0, 2]) => [
  [one, code] as const,
  [other, code] as const,
];

test("the client's error has the code that the nodes agree on, or no-quorum for codes that it cannot accept on their word", () => {
  for (const code of Object.keys(codes) as Code[])
    expect(toldAfter(twice(code))).toMatch(
      new RegExp(
        `^${[...NEED_PROOF, ...OF_THE_DEVICE, ...ABOUT_NUMBERS].includes(code) ? 'no-quorum' : code}: .*it is saved$`,
      ),
    );
});

test("the error for an expired request says how far off the device's clock is", () => {
  expect(toldAfter(twice('request-expired'))).toBe(
    'request-expired: the clock of this device is 190 s fast; it is saved',
  );
});

test("the client's error includes numbers from the nodes' refusals, but none of their text", () => {
  const refusal = refuse('tenant-full', 'give up', { most: 3, next: 'give up', 'give up': 1 });
  const refusals = fleet.nodes.map(({ id }) => ({ node: id, refusal }));
  expect(explainRefusals({ fleet }, refusals).agreed).toEqual({
    code: 'tenant-full',
    message: '3 of 3 nodes refuse',
    evidence: { most: 3 },
  });
});

test('nodes that are starting are not reported as quarantined', () => {
  const errorOf = (count: number, refusal = refuseVote('none')) => {
    const refusals = fleet.nodes.slice(0, count).map(({ id }) => ({ node: id, refusal }));
    return failure(() => failWithCause(explainRefusals({ fleet }, refusals), 'it is saved'));
  };
  expect(errorOf(2)).toMatchObject({
    code: 'no-quorum',
    message: '2 of 3 nodes are still starting; it is saved',
  });
  expect(errorOf(1)).toMatchObject({ code: 'no-quorum', evidence: { refused: 'starting' } });
  expect(errorOf(2, refuseVote({ newSince: new Map() })).code).toBe('quarantined');
});

test('an unknown error code is shown only if it looks like an error code', () => {
  const named = (code: string) => [{ node: fleet.id, refusal: refuse('unrecognised', 'why', { code }) }];
  const evidenceFor = (code: string) =>
    failure(() => failWithCause({ refusals: named(code) }, 'it is saved')).evidence['refused'];
  expect([evidenceFor('too-hot'), evidenceFor('give up')]).toEqual([
    'unrecognised (too-hot)',
    'unrecognised (unnamed)',
  ]);
});

test.each([
  ['nodes that give different reasons', [...twice('overloaded').slice(1), [1, 'pass-refused']]],
  ['one node that is quoted twice', twice('overloaded', [0, 0])],
  ['one node and a stranger', twice('overloaded', [0, 9])],
] as const)('%s do not count as agreeing, so the error is no-quorum', (_, said) => {
  expect(toldAfter(said)).toBe('no-quorum: it is saved');
});
