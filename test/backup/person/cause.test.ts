import { expect, test } from 'vitest';
import { expectDeposited } from '../../../src/backup/person/deposited.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import type { Code } from '../../../src/protocol/base/errors.ts';
import { refuse } from '../../../src/protocol/quorum/ask.ts';
import { refusalText } from '../../refusal.ts';

function toldAfter(...codes: Code[]): string {
  const refusals = codes.map((code, i) => ({ node: `${i}`.repeat(64) as Id, refusal: refuse(code, 'why', { secondsLeft: 310 }) }));
  return refusalText(() => expectDeposited({ kind: 'unfinished', refusals }));
}

test.each([
  ['request-expired', 'the clock of this device is 190 s fast'],
  ['overloaded', 'several nodes refuse'],
  ['pass-refused', 'several nodes refuse'],
] as const)('if the nodes agree on %s in the middle of a change, the error has that code', (code, words) => {
  expect(toldAfter(code, 'quarantined', code)).toMatch(new RegExp(`^${code}: ${words}; .* the next command continues it$`));
});

test('the error takes its code neither from a single node nor from unsigned claims about the account', () => {
  expect(toldAfter('overloaded', 'pass-refused')).toMatch(/^no-quorum: /);
  expect(toldAfter('locked', 'locked', 'locked')).toMatch(/^no-quorum: /);
});
