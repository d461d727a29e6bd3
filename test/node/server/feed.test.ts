/** What a node fetches of a peer's feed: summaries, and only the proofs that it lacks. */
import { expect, it } from 'vitest';
import type { MemberPort } from '../../../src/node/core/member/ports.ts';
import { feedReader } from '../../../src/node/server/replication/feed.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { fail } from '../../../src/protocol/base/errors.ts';
import type { Proof } from '../../../src/protocol/quorum/record.ts';

const SLOTS = Array.from({ length: 30 }, (_, i) => i.toString(16).padStart(64, '0') as Id);
const summary = { attempt: 1, confirmed: 1, acks: false, rest: new Uint8Array(16) };
const proof: Proof = { lock: [] };

function reading(lacking: () => readonly Id[], fails?: 'proof', head = 30, claimBacklog = () => true) {
  const calls: string[] = [];
  const peer: Pick<MemberPort, 'changes' | 'proofOf'> = {
    changes: async (_after, _limit, brief) => {
      calls.push(brief ? 'brief' : 'whole');
      const changes = SLOTS.map((slot, i) => ({
        cursor: i + 1,
        slot,
        ...(brief ? { proof: {}, summary } : { proof }),
      }));
      return { changes, next: 30, head };
    },
    proofOf: async () => {
      calls.push('proof');
      return fails === 'proof' ? Promise.reject(new Error('too late')) : proof;
    },
  };
  const read = feedReader({ lacking: async () => lacking() }, 100, claimBacklog);
  const proven = async (): Promise<Id[]> => {
    const page = await read(peer as MemberPort, 0);
    if (page === 'later') {
      calls.push('later');
      return proven();
    }
    return page.changes.flatMap((one) => (one.summary || one.proof !== proof ? [] : one.slot));
  };
  return { calls, proven };
}

it('the feed reader fetches only the changes that the node lacks', async () => {
  const { calls, proven } = reading(() => SLOTS.slice(3, 5));
  expect(await proven()).toEqual(SLOTS.slice(3, 5));
  await proven();
  expect(calls).toEqual(['brief', 'later', 'proof', 'proof', 'brief', 'later', 'proof', 'proof']);
});

it('the feed reader does not fetch a change that reached the node by another route during the pause', async () => {
  const answers = [SLOTS.slice(5), []];
  const { calls, proven } = reading(() => answers.shift()!);
  expect(await proven()).toEqual([]);
  expect(calls).toEqual(['brief', 'later']);
});

it('the feed reader fetches missing changes without a pause until it reaches the end of the feed', async () => {
  const { calls, proven } = reading(() => SLOTS.slice(3, 4), undefined, 31);
  expect(await proven()).toEqual(SLOTS.slice(3, 4));
  expect(calls).toEqual(['brief', 'proof']);
});

it.each([
  ['lacks everything', () => SLOTS],
  ['cannot tell what it lacks', () => fail('store-unavailable', 'no')],
])('the feed reader fetches the full page if the member %s', async (_, lacking) => {
  const { calls, proven } = reading(lacking);
  expect(await proven()).toEqual(SLOTS);
  expect(calls).toEqual(['brief', 'whole']);
});

it('the feed reader fetches the full page if the node still lacks many changes after the pause', async () => {
  const { calls, proven } = reading(() => SLOTS.slice(5));
  expect(await proven()).toEqual(SLOTS);
  expect(calls).toEqual(['brief', 'later', 'whole']);
});

it('the feed reader fetches the whole page again after fetching one change has failed', async () => {
  const { proven } = reading(() => SLOTS.slice(0, 1), 'proof');
  await expect(proven()).rejects.toThrow('too late');
  expect(await proven()).toEqual(SLOTS);
});

it.each([
  ['brings it', [], ['brief', 'later']],
  ['stalls', SLOTS, ['brief', 'later', 'whole']],
])(
  "the feed reader waits once for another peer's feed to deliver a page, and that feed then %s",
  async (_, stillLacking, expected) => {
    const answers = [SLOTS, stillLacking];
    const { calls, proven } = reading(
      () => answers.shift()!,
      undefined,
      1000,
      () => false,
    );
    expect(await proven()).toEqual(stillLacking);
    expect(calls).toEqual(expected);
  },
);

it("the feed reader stops fetching full pages once another peer's feed delivers the backlog", async () => {
  const answers = [Array<Id>(100).fill(SLOTS[0]!), []];
  let isLeading = true;
  const { calls, proven } = reading(
    () => answers.shift()!,
    undefined,
    1000,
    () => isLeading,
  );
  expect([await proven(), await proven()]).toEqual([SLOTS, SLOTS]);
  isLeading = false;
  calls.length = 0;
  expect(await proven()).toEqual([]);
  expect(calls).toEqual(['brief']);
});

it('the feed reader prefetches long pages, or short ones if the link is too slow', async () => {
  const asked: string[] = [];
  const changes: MemberPort['changes'] = async (after, limit, brief) => {
    if (!brief) asked.push(`${limit} after ${after}`);
    if (limit > 100 && after > 100) throw new Error('too late');
    const change = { slot: SLOTS[0]!, cursor: after + 1, proof: {}, ...(brief && { summary }) };
    return { changes: [change], next: after + limit, head: 10_000 };
  };
  const read = feedReader({ lacking: async () => Array<Id>(100).fill(SLOTS[0]!) }, 100);
  for (const [after, next] of [
    [0, 100],
    [100, 300],
    [300, 400],
  ] as const)
    expect(await read({ changes } as MemberPort, after)).toMatchObject({ next });
  expect(asked).toEqual(['100 after 0', '200 after 100', '200 after 300', '100 after 300', '200 after 400']);
});

it('the feed reader uses a prefetched page only for the cursor at which that page begins', async () => {
  const changes: MemberPort['changes'] = async (after, limit, brief) => {
    const change = { slot: SLOTS[0]!, cursor: after + 1, proof: {}, ...(brief && { summary }) };
    return { changes: [change], next: after + limit, head: 10_000 };
  };
  const read = feedReader({ lacking: async () => Array<Id>(100).fill(SLOTS[0]!) }, 100);
  // The caller asks again if it has failed to learn a page.
  for (const _ of [1, 2])
    expect(await read({ changes } as MemberPort, 0)).toMatchObject({ changes: [{ cursor: 1 }], next: 100 });
});

it('the feed reader uses a postponed page only for the cursor at which that page begins', async () => {
  const changes: MemberPort['changes'] = async (after) => ({
    changes: SLOTS.map((slot, i) => ({ cursor: after + i + 1, slot, proof: {}, summary })),
    next: after + 30,
    head: 60,
  });
  const answers = [SLOTS.slice(0, 1), []];
  const read = feedReader({ lacking: async () => answers.shift()! }, 100);
  expect(await read({ changes } as MemberPort, 30)).toBe('later');
  expect(await read({ changes } as MemberPort, 0)).toMatchObject({ next: 30 });
});
