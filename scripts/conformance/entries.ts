/** Fleet entries in their one-line form, and lines that are refused. */
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { makeEntry, parseEntry } from '../../src/protocol/fleet/entry.ts';
import { goodFleet, NAMESPACE } from '../../test/protocol/trust/world.ts';
import { run, type Vectors } from './cases.ts';

export async function entries(): Promise<Vectors> {
  const fleets = [goodFleet(5), { ...goodFleet(3, 50), state: 'retiring' as const }];
  const times = { validFrom: '2026-06-01T00:00:00Z', validUntil: '2027-06-01T00:00:00Z' };
  const { line } = makeEntry({ namespace: NAMESPACE, sequence: 1, previous: NO_ID, ...times, fleets });
  const [first = '', second = ''] = fleets.map(({ nodes }) => nodes[0]?.identityKey);
  const later = line
    .replaceAll('"region":', '"colour":["blue"],"region":')
    .replace(/}$/, ',"ignorable":["fleets.nodes.colour"]}');
  const lines: readonly (readonly [string, string])[] = [
    ['two fleets', line],
    ['with its line feed', `${line}\n`],
    ['a member that is not drawn', line.replace('{"type"', '{"later":1,"type"')],
    ['members that may be ignored', later],
    ['a node that seals by x963', line.replace('"url":', '"sealing":"x963","url":')],
    ['a node that seals by an unknown suite', line.replace('"url":', '"sealing":"later","url":')],
    ['white space', line.replace('{"type"', '{ "type"')],
    ['a member twice', line.replace('"sequence":1', '"sequence":1,"sequence":1')],
    ['a number in another spelling', line.replace('"sequence":1', '"sequence":1.0')],
    ['an escape that is not needed', line.replace(NAMESPACE, NAMESPACE.replace('/', '\\/'))],
    ['a key exchanged under the old id', line.replace(first, second)],
    ['a fleet under another namespace', line.replace(NAMESPACE, 'example.org/other')],
    ['a time with fractions', line.replace('2026-06-01T00:00:00Z', '2026-06-01T00:00:00.000Z')],
    ['no time of validity', line.replace(times.validUntil, times.validFrom)],
    ['a first entry that names one before', line.replace(NO_ID, 'ab'.repeat(32))],
  ];
  return {
    about: 'Fleet entries read ("Fleet keys"; formats.md, "Fleet entry").',
    cases: await Promise.all(
      lines.map(([name, given]) =>
        run(name, { line: given }, () => {
          const entry = parseEntry(given);
          return {
            digest: entry.digest,
            sequence: entry.sequence,
            fleets: entry.fleets.map(({ fleet, state }) => ({ id: fleet.id, state })),
          };
        }),
      ),
    ),
  };
}
