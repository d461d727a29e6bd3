/** Proofs of subtrees, against a tree that is hashed from its leaves as RFC 6962 defines it. */
import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { isSubtree, type SubtreeClaim, verifySubtree } from '../../../src/protocol/tlog/merkle.ts';
import { MemoryTree, subtreeProof } from '../../../src/protocol/tlog/merkle-tree.ts';

const sha256 = (...parts: Uint8Array[]): Uint8Array =>
  new Uint8Array(createHash('sha256').update(Buffer.concat(parts)).digest());
const widthOf = (leaves: number): number => 2 ** Math.ceil(Math.log2(leaves));

/** MTH(D[start:end]). Each leaf is its own index. */
function naive(start: number, end: number): Uint8Array {
  if (end - start === 1) return sha256(Uint8Array.of(0, start >> 8, start));
  const middle = start + widthOf(end - start) / 2;
  return sha256(Uint8Array.of(1), naive(start, middle), naive(middle, end));
}

const LARGE = 1100;
const tree = new MemoryTree();
for (let i = 0; i < LARGE; i += 1) tree.append(naive(i, i + 1));

async function claimOf(start: number, end: number, size: number): Promise<SubtreeClaim> {
  const proof = await subtreeProof(start, end, size, tree.read);
  return { subtree: { start, end, hash: naive(start, end) }, size, root: naive(0, size), proof };
}

const upTo = (last: number): number[] => Array.from({ length: last + 1 }, (_, i) => i);
const rangesOf = (size: number) => upTo(size).flatMap((start) => upTo(size).map((end) => ({ start, end })));
const subtreesOf = (size: number) =>
  rangesOf(size).filter(({ start, end }) => start < end && start % widthOf(end - start) === 0);
const small = await Promise.all(
  upTo(18).flatMap((size) => subtreesOf(size).map(({ start, end }) => claimOf(start, end, size))),
);

/** The claim with one hash changed, left out, repeated or added. */
function damaged(claim: SubtreeClaim, bit: number): SubtreeClaim[] {
  const flip = (hash: Uint8Array) => hash.map((byte, i) => (i === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
  const { subtree, proof, root } = claim;
  const proofs = proof.flatMap((hash, i) => [
    proof.with(i, flip(hash)),
    proof.toSpliced(i, 1),
    proof.toSpliced(i, 0, hash),
  ]);
  return [
    ...[...proofs, [...proof, root], [subtree.hash, ...proof]].map((other) => ({ ...claim, proof: other })),
    { ...claim, root: flip(root) },
    { ...claim, subtree: { ...subtree, hash: flip(subtree.hash) } },
  ];
}

test('a subtree has leaves, ends in the tree, and starts at a multiple of its width', () => {
  expect(rangesOf(40).filter((range) => isSubtree(range, 33))).toEqual(subtreesOf(33));
  expect(isSubtree({ start: 2 ** 52, end: 2 ** 53 - 1 }, 2 ** 53 - 1)).toBe(true);
  expect(isSubtree({ start: 2 ** 51, end: 2 ** 52 + 1 }, 2 ** 53 - 1)).toBe(false);
  for (const start of [-1, 0.5, Number.NaN]) expect(isSubtree({ start, end: start + 1 }, 8)).toBe(false);
});

describe('the proof of a subtree', () => {
  test('is valid for every subtree of every small tree, and for no other range', () => {
    for (const claim of small) {
      const { start, end, hash } = claim.subtree;
      const valid = subtreesOf(claim.size).filter((range) =>
        verifySubtree({ ...claim, subtree: { ...range, hash } }),
      );
      expect(valid).toEqual([{ start, end }]);
    }
  });

  test('is refused if any hash is changed, left out or added', () => {
    expect(small.flatMap((claim, i) => damaged(claim, i % 256)).filter(verifySubtree)).toEqual([]);
  });

  test('is valid in large trees, unless it is damaged', async () => {
    const places = fc.tuple(fc.integer({ min: 1, max: LARGE }), fc.nat(), fc.nat(11), fc.nat(255));
    await fc.assert(
      fc.property(places, async ([size, leaf, level, bit]) => {
        const last = leaf % size;
        const claim = await claimOf(last - (last % 2 ** level), last + 1, size);
        expect([claim, ...damaged(claim, bit)].filter(verifySubtree)).toEqual([claim]);
      }),
    );
  });

  test('is refused if it ends below the root or goes on above it', async () => {
    const claim = await claimOf(0, 2, 4);
    expect(verifySubtree({ ...claim, size: 8 })).toBe(false);
    expect(
      verifySubtree({
        ...(await claimOf(6, 8, 8)),
        subtree: { start: 2, end: 4, hash: naive(6, 8) },
        size: 4,
      }),
    ).toBe(false);
  });
});
