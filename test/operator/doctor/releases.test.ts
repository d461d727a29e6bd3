/** When the daily check counts a fleet's releases as different for too long. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { haveDifferedSince } from '../../../src/operator/doctor/releases.ts';

/** Parses a node's history, such as "A0 B30": the release A since hour 0, and B since hour 30. */
const historyOf = (text: string) =>
  text.split(' ').map((entry) => ({ measurement: entry[0]!, sinceMs: Number(entry.slice(1)) }));

test.each([
  ['one release', ['A0', 'A0', 'A0'], false],
  ['an upgrade that began today', ['A0 B90', 'A0', 'A0'], false],
  ['an upgrade that one admin has forgotten', ['A0 B70', 'A0 B99', 'A0'], true],
  ['an upgrade that has ended today', ['A0 B10', 'A0 B10', 'A0 B99'], false],
  ['a node that has missed two upgrades, the second of today', ['A0 B10 C99', 'A0 B10 C99', 'A0'], true],
  ['a second upgrade just after the first has ended', ['A0 B10 C99', 'A0 B10', 'A0 B90'], false],
  ['a first record of today, beside nodes without a history', ['B90', 'A0', 'A0'], false],
  ['a new store in a fleet that is divided anyway', ['A99', 'A0', 'A0 B10'], true],
])('at hour 100, %s', (_, nodes, isOverdue) => {
  expect(haveDifferedSince(nodes.map(historyOf), 100 - 24)).toBe(isOverdue);
});

test('the check agrees with a look at the fleet in each hour of the last day', () => {
  const change = fc.record({
    measurement: fc.constantFrom('A', 'B', 'C'),
    sinceMs: fc.integer({ min: 1, max: 100 }),
  });
  const history = fc
    .uniqueArray(change, { selector: ({ sinceMs }) => sinceMs, maxLength: 4 })
    .map((changes) => [...historyOf('A0'), ...changes.toSorted((a, b) => a.sinceMs - b.sinceMs)]);
  return fc.assert(
    fc.property(fc.array(history, { minLength: 3, maxLength: 5 }), (nodes) => {
      const running = nodes.map(() => 'A');
      let lastAgreement = 0;
      for (let hour = 1; hour <= 100; hour++) {
        for (const [i, node] of nodes.entries())
          running[i] = node.find(({ sinceMs }) => sinceMs === hour)?.measurement ?? running[i]!;
        if (new Set(running).size === 1) lastAgreement = hour;
      }
      expect(haveDifferedSince(nodes, 76)).toBe(lastAgreement < 76);
    }),
  );
});
