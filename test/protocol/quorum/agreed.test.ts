/** What a person is told when nodes refuse. A coordinator carries the refusals, and nobody signs them. */
import { expect, test } from 'vitest';
import { type Code, codes } from '../../../src/protocol/base/errors.ts';
import { refuse } from '../../../src/protocol/quorum/ask.ts';
import { failAsAgreed, REQUEST_LIFETIME_SECONDS, weighRefusals } from '../../../src/protocol/quorum/client/agreed.ts';
import { refusalText } from '../../refusal.ts';
import { Bench } from './bench.ts';

const { fleet } = new Bench();
const NEED_PROOF: readonly Code[] = ['not-found', 'locked', 'wrong-passcode'];

/** @param said the number of a node, and its code */
function toldAfter(said: readonly (readonly [number, Code])[], words = 'why'): string {
  const refusals = said.map(([node, code]) => ({
    node: fleet.nodes[node]?.id ?? fleet.id,
    refusal: refuse(code, words, { secondsLeft: REQUEST_LIFETIME_SECONDS + 190 }),
  }));
  return refusalText(() => failAsAgreed(weighRefusals({ fleet }, refusals), 'it is saved'));
}

const twice = (code: Code, [one, other]: readonly [number, number] = [0, 2]) => [[one, code] as const, [other, code] as const];

test('the error has whatever code the nodes agree on, unless it says that the key cannot be had', () => {
  for (const code of Object.keys(codes) as Code[])
    expect(toldAfter(twice(code))).toMatch(new RegExp(`^${NEED_PROOF.includes(code) ? 'no-quorum' : code}: .*it is saved$`));
});

test('an expired request tells the person how wrong the clock is', () => {
  expect(toldAfter(twice('request-expired'))).toBe('request-expired: the clock of this device is 190 s fast; it is saved');
});

test('the words of nodes are quoted, and stay on one line', () => {
  expect(toldAfter(twice('not-allowed'), 'no"\n  next: give up')).toBe(
    'not-allowed: 2 of 3 nodes say "no\\"\\n  next: give up"; it is saved',
  );
});

test.each([
  ['nodes that give different reasons', [...twice('overloaded').slice(1), [1, 'pass-refused']]],
  ['one node that is quoted twice', twice('overloaded', [0, 0])],
  ['one node and a stranger', twice('overloaded', [0, 9])],
] as const)('%s do not agree', (_, said) => {
  expect(toldAfter(said)).toBe('no-quorum: it is saved');
});
