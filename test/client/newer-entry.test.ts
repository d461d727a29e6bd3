/**
 * Tests the real client of the last release against entries that today's code publishes, including members that
 * it does not know.
 * @needs releases
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import type { parseEntry } from '#protocol/fleet';
import type * as current from '../../src/client/index.ts';
import type { learnFleet } from '../../src/client/vault/fleet-keys/learn.ts';
import { LAST_RELEASE } from '../compat/releases.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { goodFleet, NOW_MS, World } from '../protocol/trust/world.ts';

type ReleasedSdk = typeof current & { learnFleet: typeof learnFleet; parseEntry: typeof parseEntry };

/** Logs an entry with this release's code, and lets a client learn the fleet from the bundle. */
async function learn(client: ReleasedSdk, entry: current.FleetEntry): Promise<current.LearnedFleet> {
  const world = new World();
  world.append(await world.sign(entry));
  const { line } = await world.bundle();
  return client.learnFleet({
    root: world.roots[0]!,
    urls: ['https://node.example.org'],
    policy: { minCosigners: 1, allowSimulated: false },
    trustStore: client.memoryTrustStore(),
    purpose: { kind: 'register' },
    fetch: async () => new Response(line),
    clock: () => NOW_MS,
  });
}

describe(`the client of ${LAST_RELEASE.version}`, () => {
  let older: ReleasedSdk;

  beforeAll(() => {
    older = createRequire(import.meta.url)(join(checkOut(LAST_RELEASE.commit), 'src/client/index.ts'));
  });

  const fleet = goodFleet();
  const fleets = [{ ...fleet, later: 2, nodes: fleet.nodes.map((node) => ({ ...node, later: true })) }];
  const all = ['fleets.later', 'fleets.nodes.later'];
  const entry = new World().entry({ fleets, ignorable: all });

  test('ignores unknown JSON members if the fleet entry allows that, warns, and may still register', async () => {
    const learned = await learn(older, entry);
    expect(learned.trusted.entry.ignored?.toSorted()).toEqual(all);
    expect(learned.verdict.checks.find(({ name }) => name === 'entry-form')).toMatchObject({
      result: 'warning',
    });
    expect(learned.requireRegistering().fleet.fleet.id).toBe(fleet.id);
  });

  test.each(all)('asks for an update if it may not ignore %s', (member) => {
    // Today's code does not know the member either, so it would not make this entry.
    const line = entry.line.replace(JSON.stringify(all), JSON.stringify(all.filter((one) => one !== member)));
    expect(() => older.parseEntry(line)).toThrow(
      expect.objectContaining({ code: 'unrecognised', evidence: { member } }),
    );
  });
});
