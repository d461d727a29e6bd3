import { describe, expect, test, vi } from 'vitest';
import type { MemberPort } from '../../src/node/core/member/ports.ts';
import { systemTimer } from '../../src/node/core/timers.ts';
import { type MemberAccess, runConversation } from '../../src/node/server/coordinator/conversation.ts';
import { type Id, utf8 } from '../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import { gather } from '../../src/protocol/quorum/coordinator/gather.ts';
import type { StatementRequest } from '../../src/protocol/quorum/member/handler.ts';
import { type Reply, refuse } from '../../src/protocol/quorum/requests.ts';

const ids = ['a', 'b', 'c'].map((letter) => letter.repeat(64) as Id);
const [a, b, c] = ids as [Id, Id, Id];
const hello = {
  op: 'hello',
  hello: { bytes: new Uint8Array(), signature: new Uint8Array() },
  memory: [],
} as const;
const says = (text: string): Reply => ({ bytes: utf8(text), signature: new Uint8Array(64) });
const later = <T>(ms: number, value: T) => new Promise<T>((resolve) => setTimeout(resolve, ms, value));
const never = new AbortController().signal;

/** Members that answer as given. It keeps what they were taught. */
function floorOf(answers: Record<Id, (ask: StatementRequest, signal: AbortSignal) => Promise<Reply>>) {
  const unreachable: Id[] = [];
  const taught: Id[] = [];
  const floor: MemberAccess = {
    clock: Date.now,
    timer: systemTimer,
    at: (node, signal) =>
      ({ ask: (ask: StatementRequest) => answers[node]?.(ask, signal) }) as unknown as MemberPort,
    sequences: async () => new Map(),
    sync: async (node) => void taught.push(node),
    learn: async () => 0,
    heard: () => undefined,
    unreachable: (node) => void unreachable.push(node),
  };
  return { floor, unreachable, taught };
}

const expecting = (enough: number, slot?: Id) => ({ enough, counts: () => true, slot });
const patience = (limitMs: number, lingerMs = 0) => ({ startMs: Date.now(), limitMs, lingerMs });

describe("a coordinator's round of requests to the members", () => {
  test('uses the answers that arrive, and gives up on a hanging member at the time limit', async () => {
    const signals: AbortSignal[] = [];
    const { floor, unreachable } = floorOf({
      [a]: async () => says('a'),
      [b]: () => Promise.reject(new Error('no route')),
      [c]: (_, signal) => {
        signals.push(signal);
        return new Promise((_, reject) =>
          signal.addEventListener('abort', () => reject(new Error('aborted'))),
        );
      },
    });
    const { said, refused } = await runConversation(
      floor,
      gather(ids, hello, patience(50), expecting(3)),
      never,
    );
    expect(said.map(({ node }) => node)).toEqual([a]);
    expect(refused).toEqual([]);
    expect(unreachable).toEqual([b]);
    const aborted = () => signals.map((signal) => signal.aborted);
    expect(aborted(), 'a late answer keeps its connection').toEqual([false]);
    await vi.waitFor(() => expect(aborted(), 'but nothing goes on for long').toEqual([true]), 3_000);
  });

  test("treats a member's error as a refusal", async () => {
    const { floor } = floorOf({
      [a]: () => Promise.reject(new HoldfastError('request-expired', 'too old', { secondsLeft: -1 })),
      [b]: async () => refuse('locked', 'used up'),
      [c]: async () => says('c'),
    });
    const { refused } = await runConversation(
      floor,
      gather(ids, hello, patience(1_000), expecting(3)),
      never,
    );
    expect(refused.map(({ node, refusal }) => [node, refusal.refused])).toEqual([
      [a, 'request-expired'],
      [b, 'locked'],
    ]);
  });

  test('continues waiting for honest members when one answers quickly with something invalid', async () => {
    const { floor } = floorOf({
      [a]: async () => says('nonsense'),
      [b]: () => later(40, says('b')),
      [c]: () => later(60, says('c')),
    });
    const counts = (_: unknown, from: Id) => from !== a;
    const { said } = await runConversation(
      floor,
      gather(ids, hello, patience(1_000), { enough: 2, counts }),
      never,
    );
    expect(said.map(({ node }) => node)).toEqual([a, b, c]);
  });

  test('passes on surplus answers without spending time on checking them', async () => {
    const { floor } = floorOf({
      [a]: async () => says('a'),
      [b]: () => later(10, says('b')),
      [c]: () => later(20, says('c')),
    });
    const counts = vi.fn(() => true);
    const { said } = await runConversation(
      floor,
      gather(ids, hello, patience(60_000, 60_000), { enough: 2, counts }),
      never,
    );
    expect([said.length, counts.mock.calls.length]).toEqual([3, 2]);
  });

  test('updates a member that is behind, then asks it again', async () => {
    let asked = 0;
    const { floor, taught } = floorOf({
      [a]: async () => (++asked === 1 ? refuse('not-found', 'new to me') : says('a')),
    });
    const { said } = await runConversation(
      floor,
      gather([a], hello, patience(1_000), expecting(1, b)),
      never,
    );
    expect([said.length, asked, taught]).toEqual([1, 2, [a]]);
  });

  test('updates a member only once, and accepts its second refusal', async () => {
    let asked = 0;
    const ask = async () => {
      asked += 1;
      return refuse('not-found', 'new to me');
    };
    const { refused } = await runConversation(
      floorOf({ [a]: ask }).floor,
      gather([a], hello, patience(1_000), expecting(1, b)),
      never,
    );
    expect([refused.length, asked]).toEqual([1, 2]);
  });

  test('never mistakes a late answer to the first request for an answer to the second', async () => {
    let asked = 0;
    const { floor } = floorOf({
      [a]: async () => says('quick'),
      [b]: () => later(++asked === 1 ? 30 : 60, says(asked === 1 ? 'to the first' : 'to the second')),
    });
    function* two() {
      yield* gather([a, b], hello, patience(1_000), expecting(1));
      return yield* gather([a, b], hello, patience(1_000), expecting(2));
    }
    const { said } = await runConversation(floor, two(), never);
    expect(said.map(({ node, signed }) => [node, new TextDecoder().decode(signed.bytes)])).toEqual([
      [a, 'quick'],
      [b, 'to the second'],
    ]);
  });

  test('ends at once when it is stopped', async () => {
    const stop = new AbortController();
    const { floor } = floorOf({ [a]: () => later(1_000, says('late')) });
    const startMs = Date.now();
    setTimeout(() => stop.abort(), 20);
    expect(
      (await runConversation(floor, gather([a], hello, patience(10_000), expecting(1)), stop.signal)).said,
    ).toEqual([]);
    expect(Date.now() - startMs).toBeLessThan(900);
  });
});
