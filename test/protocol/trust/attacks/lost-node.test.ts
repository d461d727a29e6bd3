/**
 * How a client judges an entry that a lost node no longer signs. Nobody signs in its place, and old
 * signatures revive no fleet.
 */
import { describe, expect, test } from 'vitest';
import { fromBase64url } from '../../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../../src/protocol/base/durations.ts';
import type { EntryFleet, EntryNode, FleetEntry } from '../../../../src/protocol/fleet/entry.ts';
import { makeFleet } from '../../../../src/protocol/fleet/fleet.ts';
import { isoTime } from '../../../../src/protocol/trust/entry-rules.ts';
import { nodeStatement } from '../../../../src/protocol/trust/signed-entry.ts';
import { requireTrusted } from '../../../../src/protocol/trust/verdict.ts';
import { goodFleet, honestNode, NAMESPACE, NOW_MS, signAsNode, World, without } from '../world.ts';
import { check, expectRefused, namesOf, published, recover } from './verdicts.ts';

describe('a node that is lost and cannot sign a new fleet entry', () => {
  /** What takes the place of the third node's signature. */
  const third = (sign: (fleet: EntryFleet, node: EntryNode) => Uint8Array | undefined) => ({
    nodes: (...[node, fleet, entry]: Parameters<typeof honestNode>) =>
      node.name === 'node-3' ? sign(fleet, node) : honestNode(node, fleet, entry),
  });
  /** What the node signed under this entry. */
  const kept = (under: FleetEntry) =>
    third((fleet, node) => signAsNode(node, nodeStatement(under, fleet, node)));

  test('is accepted if the entry states it as absent and includes its earlier signature, and the client reports that', async () => {
    const world = await published();
    const first = world.leaves[0]!.entry;
    await world.publish({ fleets: [without(goodFleet(), first.digest, 2)] });
    // Once more, by a node that last signed the first entry.
    await world.publish({ fleets: [without(goodFleet(), first.digest, 2)] });
    const { line } = await world.bundle();
    for (const purpose of [{}, recover(world)]) {
      const verdict = check(world, line, purpose);
      expect(verdict.trusted).toBe(true);
      expect(namesOf(verdict, 'warning')).toEqual(['nodes']);
      expect(verdict.checks.find(({ name }) => name === 'nodes')?.message).toMatch(
        /^2 of the 3 nodes .*node-3\.$/,
      );
    }
  });

  test('cannot have its earlier signature reused for a fleet in which its own or another node’s sealing key was replaced', async () => {
    const world = await published();
    const first = world.leaves[0]!.entry;
    for (const exchanged of [1, 2]) {
      const honest = goodFleet();
      const thief = goodFleet(3, 101).nodes[0]!.sealingKey;
      const nodes = honest.nodes.map((node, i) => (i === exchanged ? { ...node, sealingKey: thief } : node));
      const keys = nodes.map((one) => ({
        identityKey: fromBase64url(one.identityKey),
        sealingKey: fromBase64url(one.sealingKey),
      }));
      const fleet = { ...honest, id: makeFleet(NAMESPACE, honest.quorum, honest.threshold, keys).id, nodes };
      // The thief controls two nodes, and has what the third one signed for the fleet as it was.
      const attacked = new World();
      const old = first.fleets[0]!;
      await attacked.publish(
        { fleets: [without(fleet, first.digest, 2)] },
        third((_, node) => signAsNode(node, nodeStatement(first, old, old.nodes[2]!))),
      );
      const { line } = await attacked.bundle();
      expectRefused(check(attacked, line), 'nodes');
      expectRefused(check(attacked, line, recover(attacked)), 'nodes');
    }
  });

  test('is not accepted with another node’s signature, with one for another entry, or with none', async () => {
    const world = await published();
    const first = world.leaves[0]!.entry;
    const other = world.entry({ validUntil: isoTime(NOW_MS + 150 * DAY_MS) });
    const fleets = [without(goodFleet(), first.digest, 2)];
    const signers = [
      kept(other),
      third((fleet) => signAsNode(fleet.nodes[0]!, nodeStatement(first, fleet, fleet.nodes[0]!))),
      third(() => undefined),
    ];
    for (const signer of signers) {
      const attacked = await published();
      await attacked.publish({ fleets }, signer);
      expectRefused(check(attacked, (await attacked.bundle()).line), 'nodes');
    }
  });

  test('makes the entry invalid unless the entry lists it as absent, even with its earlier signature', async () => {
    const world = await published();
    await world.publish({}, kept(world.leaves[0]!.entry));
    expectRefused(check(world, (await world.bundle()).line), 'nodes');
  });

  test('blocks registrations unless a quorum of others remains, so that old signatures alone cannot revive a fleet', async () => {
    const world = await published();
    const { digest } = world.leaves[0]!.entry;
    await world.publish({ fleets: [without(goodFleet(), digest, 1, 2)] });
    expectRefused(check(world, (await world.bundle()).line), 'nodes');
    expectRefused(check(world, (await world.bundle()).line, recover(world)), 'nodes');
    // People can still leave this fleet. A recovery names it by its id, which is the hash of its keys.
    const left = await published({ fleets: [goodFleet(), goodFleet(3, 101)] });
    const { digest: before } = left.leaves[0]!.entry;
    await left.publish({
      fleets: [{ ...without(goodFleet(), before, 0, 1, 2), state: 'retiring' }, goodFleet(3, 101)],
    });
    const { line } = await left.bundle();
    expect(requireTrusted(check(left, line)).fleet.fleet.id).toBe(goodFleet(3, 101).id);
    expect(requireTrusted(check(left, line, recover(left))).fleet.state).toBe('retiring');
  });
});
