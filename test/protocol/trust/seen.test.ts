/**
 * A client keeps what it was shown as text, and two clients that compare it notice a log that shows each
 * another view.
 */
import { describe, expect, test } from 'vitest';
import { consistencyProof } from '../../../src/protocol/tlog/merkle-tree.ts';
import { compareViews, formatSeen, parseSeen, type Seen } from '../../../src/protocol/trust/seen.ts';
import { requireTrusted } from '../../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../../src/protocol/trust/verify.ts';
import { refused } from '../../refusal.ts';
import { goodFleet, World } from './world.ts';

async function seenIn(world: World): Promise<Seen> {
  return requireTrusted(verifyBundle((await world.bundle()).line, world.options())).seenAfter;
}

/** The same keys with a second entry of its own: a log that shows two histories. */
async function twoViews(): Promise<{ mine: World; theirs: World }> {
  const [mine, theirs] = [new World(), new World()];
  for (const world of [mine, theirs]) await world.publish();
  await mine.publish();
  await theirs.publish({ fleets: [goodFleet(), goodFleet(3, 101)] });
  return { mine, theirs };
}

test("a client's trust state round-trips through text, and invalid text is refused", async () => {
  const world = new World();
  await world.publish();
  const seen = await seenIn(world);
  expect(parseSeen(formatSeen(seen))).toEqual(seen);
  for (const text of [
    '',
    '{}',
    'null',
    formatSeen({ ...seen, size: 0 }),
    formatSeen({ ...seen, root: 'ab' as Seen['root'] }),
  ])
    expect(() => parseSeen(text)).toThrow(refused('malformed'));
});

describe('two clients that compare their views of the log', () => {
  test('agree on the same view, and on an earlier and a later one with a proof between them', async () => {
    const world = new World();
    await world.publish();
    const before = await seenIn(world);
    await world.publish();
    await world.publish();
    const after = await seenIn(world);
    const proof = await consistencyProof(1, 3, world.tree.read);
    expect(compareViews(before, before)).toBe('same');
    expect(compareViews(before, after, proof)).toBe('consistent');
    expect(compareViews(after, before, proof)).toBe('consistent');
    expect(compareViews(before, after)).toBe('unproven');
    expect(compareViews(before, after, proof.slice(1))).toBe('unproven');
  });

  test('notice split views of one size at once', async () => {
    const { mine, theirs } = await twoViews();
    // Each view alone is trusted, because nothing in it is wrong.
    expect(compareViews(await seenIn(mine), await seenIn(theirs))).toBe('split');
    const [one, other] = [await seenIn(mine), await seenIn(theirs)];
    expect(compareViews(one, { ...other, sequence: 1, digest: one.digest })).toBe('split');
  });

  test('notice split views of different sizes by the entries, or because no proof fits', async () => {
    const { mine, theirs } = await twoViews();
    const early = await seenIn(mine);
    await theirs.publish({ fleets: [goodFleet(), goodFleet(3, 101)] });
    const late = await seenIn(theirs);
    for (const world of [mine, theirs]) {
      const size = world.tree.size;
      const proof = await consistencyProof(Math.min(2, size), size, world.tree.read);
      expect(compareViews(early, late, proof)).toBe('unproven');
    }
    expect(compareViews(early, { ...late, sequence: early.sequence })).toBe('split');
  });

  test('learn nothing from views of two different logs', async () => {
    const world = new World();
    await world.publish();
    const seen = await seenIn(world);
    expect(compareViews(seen, { ...seen, origin: 'log.example/other' })).toBe('unproven');
  });
});
