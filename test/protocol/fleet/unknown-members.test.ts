/**
 * This release reads an entry of a later one: what it may ignore, what it must refuse, and who ignores
 * nothing.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Code } from '../../../src/protocol/base/errors.ts';
import * as v from '../../../src/protocol/base/schema.ts';
import { activeFleet, parseEntry, requireKnown } from '../../../src/protocol/fleet/entry.ts';
import { readIgnoring } from '../../../src/protocol/fleet/unknown-members.ts';
import { refused } from '../../refusal.ts';

const golden = (name: string) =>
  readFileSync(join(import.meta.dirname, `golden/${name}.golden.json`), 'utf8').trimEnd();
const later = () => JSON.parse(golden('later'));

test('JSON members that a fleet entry lists as ignorable do not affect the rest of the parsed entry', () => {
  const [entry, before] = [parseEntry(golden('later')), parseEntry(golden('entry'))];
  expect(entry.ignored).toEqual(['fleets.nodes.colour', 'motto']);
  expect(activeFleet(entry, { allowSimulated: true })).toEqual(activeFleet(before, { allowSimulated: true }));
  // The signature covers the line as it came, with everything in it.
  expect(entry.line).toBe(golden('later'));
  expect(entry.digest).not.toBe(before.digest);
});

describe('an entry is refused', () => {
  const bent: readonly (readonly [string, Code, string, (value: ReturnType<typeof later>) => void])[] = [
    [
      'with an unknown member that it does not name',
      'unrecognised',
      'fleets.nodes.extra',
      (v) => (v.fleets[0].nodes[0].extra = 1),
    ],
    [
      'with one that it names at another place',
      'unrecognised',
      'fleets.motto',
      (v) => (v.fleets[0].motto = 1),
    ],
    ['with unknown members and no list', 'unrecognised', 'fleets.nodes.colour', (v) => delete v.ignorable],
    ['with no list but a word', 'malformed', 'ignorable', (v) => (v.ignorable = 'motto')],
    ['with a list of no names', 'malformed', 'ignorable', (v) => v.ignorable.push('')],
    [
      'that would have known members ignored',
      'malformed',
      'quorum',
      (v) => Object.assign(v.fleets[0], { quorum: 'two' }),
    ],
    [
      'with a member nested deeper than it can be serialised',
      'malformed',
      'motto: expected at most 8 levels',
      (v) => (v.motto = JSON.parse('['.repeat(9) + ']'.repeat(9))),
    ],
  ];
  test.each(bent)('%s', (_, code, message, bend) => {
    const value = later();
    value.ignorable.push('fleets.quorum');
    bend(value);
    expect(() => parseEntry(JSON.stringify(value))).toThrow(refused(code, message));
  });

  test('with a duplicate JSON member, even an ignorable one', () => {
    const twice = golden('later').replace('"motto":"later"', '"motto":"sooner","motto":"later"');
    expect(() => parseEntry(twice)).toThrow(refused('malformed', 'canonical form'));
  });
});

test('requireKnown refuses a fleet entry with JSON members of a later release', () => {
  expect(requireKnown(parseEntry(golden('entry'))).digest).toBe(parseEntry(golden('entry')).digest);
  expect(() => requireKnown(parseEntry(golden('later')))).toThrow(
    refused('unrecognised', 'update this program first'),
  );
});

test('many unknown JSON members need no more parsing passes than one', () => {
  let passes = 0;
  const counted = v.custom(() => ++passes > 0);
  const names = Array.from({ length: 32 }, (_, i) => `later${i}`);
  const value = { counted: 1, ignorable: names, ...Object.fromEntries(names.map((name) => [name, 1])) };
  expect(readIgnoring(v.strictObject({ counted, ignorable: v.array(v.string()) }), value).ignored).toEqual(
    names,
  );
  expect(passes).toBe(2);
});
