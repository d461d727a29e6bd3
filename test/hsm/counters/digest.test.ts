import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodeCounters, KEY_BYTES } from '../../../src/hsm/counters/entry.ts';
import { commitsOf, digestOf, type Link, numbered } from '../../../src/hsm/counters/pages/journal.ts';
import { concatBytes, toHex } from '../../../src/protocol/base/bytes.ts';
import { NEW_COUNTERS } from '../../../src/protocol/quorum/counters.ts';

const NONE = new Uint8Array();

/** @param batches for each journal object the slots of its commits. Each commit has other counters. */
function chainOf(batches: readonly (readonly number[])[]): Link[] {
  let voted = 0;
  return batches.map((slots) => {
    const first = BigInt(voted + 1);
    const entries = slots.flatMap((slot) => [
      new Uint8Array(KEY_BYTES).fill(slot, -1),
      encodeCounters({ ...NEW_COUNTERS, voted: ++voted }),
    ]);
    const marks = { previous: NONE, seal: NONE, end: NONE, quarantine: false, readmitted: 0, vouched: 0n };
    return {
      ...marks,
      kind: 'journal',
      first,
      last: BigInt(voted),
      entries: numbered(concatBytes(...entries)),
    };
  });
}

it("a compacted journal keeps each slot's latest commit with its sequence number, in order, and does not modify its input", async () => {
  const batches = fc.array(fc.array(fc.integer({ min: 250, max: 255 })), { minLength: 1 });
  await fc.assert(
    fc.property(batches, (slots) => {
      const run = chainOf(slots);
      const commits = run.flatMap((link) => [...commitsOf(link)]);
      const latest = commits.filter(
        (one) => one === commits.findLast(({ key }) => toHex(key) === toHex(one.key)),
      );
      expect([...commitsOf(digestOf(run))]).toEqual(latest);
      expect(run).toEqual(chainOf(slots));
    }),
  );
});
