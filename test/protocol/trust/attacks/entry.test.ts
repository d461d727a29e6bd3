/**
 * Known attempts to make a client accept fleet keys that it should not. Each test performs one on
 * `verifyBundle`, and sees it fail at the right check. This file covers the entry and the fleets in it.
 */
import { describe, expect, test } from 'vitest';
import { fromBase64url } from '../../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../../src/protocol/base/durations.ts';
import { makeFleet } from '../../../../src/protocol/fleet/fleet.ts';
import { isoTime } from '../../../../src/protocol/trust/entry-rules.ts';
import { nodeStatement } from '../../../../src/protocol/trust/signed-entry.ts';
import { requireTrusted } from '../../../../src/protocol/trust/verdict.ts';
import { noteKey } from '../../tlog/keys.ts';
import { goodFleet, honestNode, NAMESPACE, NOW_MS, signAsNode, World } from '../world.ts';
import { check, expectRefused, namesOf, published, recover } from './verdicts.ts';

describe('an entry', () => {
  test('of another namespace, with all its signatures, is refused', async () => {
    const world = await published({
      namespace: 'example.org/other',
      fleets: [goodFleet(3, 1, 'example.org/other')],
    });
    const { line } = await world.bundle();
    expectRefused(check(world, line), 'namespace');
    expectRefused(check(world, line, recover(world)), 'namespace');
  });

  test('with too few signatures by entry-signing keys is refused', async () => {
    const world = new World();
    await world.publish({}, { release: world.release.slice(0, 1) });
    expectRefused(check(world, (await world.bundle()).line), 'release');
    expectRefused(check(world, (await world.bundle()).line, recover(world)), 'release');
  });

  test('signed by one entry-signing key twice is refused', async () => {
    const world = new World();
    await world.publish({}, { release: [world.release[0]!, world.release[0]!] });
    expectRefused(check(world, (await world.bundle()).line), 'release');
  });

  test('signed by others under the names of entry-signing keys is refused', async () => {
    const release = ['release-1.example.org', 'release-2.example.org'].map((name) =>
      noteKey(name, 'imposter'),
    );
    const world = await published({}, { release });
    expectRefused(check(world, (await world.bundle()).line), 'release');
  });

  test("with one node's sealing key replaced is refused, because the operator's entry-signing keys are not enough", async () => {
    const honest = goodFleet();
    const thief = goodFleet(3, 101).nodes[0]!.sealingKey;
    const nodes = honest.nodes.map((node, i) => (i === 1 ? { ...node, sealingKey: thief } : node));
    const keys = nodes.map((one) => ({
      identityKey: fromBase64url(one.identityKey),
      sealingKey: fromBase64url(one.sealingKey),
    }));
    const fleets = [{ ...honest, id: makeFleet(NAMESPACE, honest.quorum, honest.threshold, keys).id, nodes }];
    // The operator only has what the nodes signed when their keys were their own.
    const before = new World().entry();
    const world = await published(
      { fleets },
      { nodes: (node, fleet) => signAsNode(node, nodeStatement(before, fleet, node)) },
    );
    expectRefused(check(world, (await world.bundle()).line), 'nodes');
    expectRefused(check(world, (await world.bundle()).line, recover(world)), 'nodes');
  });

  test('that a node did not sign, or signed for another fleet, is refused', async () => {
    const without = await published(
      {},
      {
        nodes: (node, fleet, entry) => (node.name === 'node-2' ? undefined : honestNode(node, fleet, entry)),
      },
    );
    expectRefused(check(without, (await without.bundle()).line), 'nodes');
    const other = new World().entry({ fleets: [goodFleet(3, 101)] }).fleets[0]!;
    const crossed = await published(
      {},
      { nodes: (node, _, entry) => signAsNode(node, nodeStatement(entry, other, node)) },
    );
    expectRefused(check(crossed, (await crossed.bundle()).line), 'nodes');
  });

  test('needs the signatures of all nodes of a retiring fleet, and none of a retired one', async () => {
    const old = (state: 'retiring' | 'retired') => ({ ...goodFleet(3, 101), state });
    const sign = {
      nodes: (...[node, fleet, entry]: Parameters<typeof honestNode>) =>
        fleet.state === 'active' ? honestNode(node, fleet, entry) : undefined,
    };
    const retired = await published({ fleets: [goodFleet(), old('retired')] }, sign);
    expect(check(retired, (await retired.bundle()).line).trusted).toBe(true);
    const retiring = await published({ fleets: [goodFleet(), old('retiring')] }, sign);
    expectRefused(check(retiring, (await retiring.bundle()).line), 'nodes');
  });

  test('that was changed under an old proof is refused', async () => {
    const world = await published();
    const other = await world.sign(
      world.entry({
        sequence: 1,
        previous: world.leaves[0]!.entry.previous,
        validUntil: isoTime(NOW_MS + 300 * DAY_MS),
      }),
    );
    expectRefused(check(world, (await world.bundle({ entry: other.text })).line), 'inclusion');
    expectRefused(
      check(world, (await world.bundle({ entry: other.text })).line, recover(world)),
      'inclusion',
    );
  });

  test('with one more signature than the logged one is refused, because the leaf is the whole note', async () => {
    const world = await published();
    const more = await world.sign(world.leaves[0]!.entry, { release: world.release });
    expectRefused(check(world, (await world.bundle({ entry: more.text })).line), 'inclusion');
  });

  test('that is not valid now is refused, but a recovery only gets a warning', async () => {
    const world = await published({ validUntil: isoTime(NOW_MS - DAY_MS / 2) });
    const { line } = await world.bundle();
    expectRefused(check(world, line), 'validity');
    const verdict = check(world, line, recover(world));
    expect(namesOf(verdict, 'warning')).toEqual(['validity']);
    expect(verdict.trusted).toBe(true);
    const early = await published({ validFrom: isoTime(NOW_MS + 1000) });
    expectRefused(check(early, (await early.bundle()).line), 'validity');
  });
});

describe('a fleet', () => {
  test('that a backup names but the bundle omits is reported missing, and one closed to registrations is still found', async () => {
    const world = await published({ fleets: [{ ...goodFleet(), state: 'retiring' }] });
    const named = recover(world);
    expect(requireTrusted(check(world, (await world.bundle()).line, named)).fleet.state).toBe('retiring');
    expectRefused(check(world, (await world.bundle()).line), 'fleet');
    await world.publish({ fleets: [goodFleet(3, 101)] });
    const { line } = await world.bundle();
    expect(check(world, line).trusted).toBe(true);
    expectRefused(check(world, line, named), 'fleet');
  });

  test.each(['region', 'operator'] as const)(
    'with too many nodes in one %s is refused, but a recovery only gets a warning',
    async (what) => {
      const fleet = goodFleet();
      const world = await published({
        fleets: [
          { ...fleet, nodes: fleet.nodes.map((node, i) => (i < 2 ? { ...node, [what]: 'Here' } : node)) },
        ],
      });
      const { line } = await world.bundle();
      expectRefused(check(world, line), 'spread');
      expect(namesOf(check(world, line, recover(world)), 'warning')).toEqual(['spread']);
    },
  );

  test('on simulated tokens is refused unless that is allowed explicitly', async () => {
    const fleet = goodFleet();
    const world = await published({
      fleets: [
        {
          ...fleet,
          nodes: fleet.nodes.map((node) => ({ ...node, token: { ...node.token, simulated: true } })),
        },
      ],
    });
    const { line } = await world.bundle();
    expectRefused(check(world, line), 'simulated');
    expectRefused(check(world, line, recover(world)), 'simulated');
    const verdict = check(world, line, { policy: { minCosigners: 1, allowSimulated: true } });
    expect(verdict.trusted).toBe(true);
    expect(namesOf(verdict, 'warning')).toEqual(['simulated']);
  });
});
