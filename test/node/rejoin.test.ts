/**
 * After its start a node asks the others about its own past, and makes no statements before that
 * (src/node/core/tasks/rejoin.ts).
 */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Readmission } from '../../src/node/core/counters/readmission.ts';
import type { ServerPort } from '../../src/node/core/ports.ts';
import { rejoinTask } from '../../src/node/core/tasks/rejoin.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import type { Membership } from '../../src/protocol/quorum/effects.ts';
import type { HelloReply } from '../../src/protocol/quorum/requests.ts';
import { startsId } from '../../src/protocol/quorum/rollback-evidence.ts';
import {
  decodeMessage,
  type Message,
  type MessageType,
  typeOf,
} from '../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../src/protocol/statements/signed.ts';
import { OneNode } from './one-node.ts';

const INTERVAL_MS = 3_000;

let node: OneNode;
let act: Readmission | undefined;
let synced: number;
let membershipThen: Membership;
let turn: () => Promise<number | undefined>;

beforeEach(async () => {
  node = await OneNode.make();
  node.driver.membership = 'none';
  act = undefined;
  synced = 0;
  const syncToken = () => {
    synced += 1;
    membershipThen = node.driver.membership;
  };
  const asking = {
    intervalMs: INTERVAL_MS,

    random: systemRandom,
    answers: 2,
    measurement: NO_ID,
  };
  const task = rejoinTask(node.body, node.driver, node.server, {
    ...asking,
    syncToken,
    readmission: () => act,
  });
  turn = () => task(new AbortController().signal);
});
afterEach(() => node.close());

const cutSecond = () => {
  const [, second] = node.others;
  const ask = second.handle.bind(second);
  second.handle = () => {
    throw new Error('no route');
  };
  return () => {
    second.handle = ask;
  };
};

/** The others remember what this node signed in an earlier life, of which its token knows nothing. */
const EARLIER = 5n << 32n;
const remembered = <T extends MessageType>(type: T, fields: Omit<Message<T>, 'fleet' | 'signer'>) => {
  const [, , { key }] = node.bench.members;
  const signed = signMessage(
    type,
    { ...fields, fleet: node.bench.fleet.id, signer: key.id } as unknown as Message<T>,
    key.sign,
  );
  const at = type === 'node/hello' ? startsId(key.id) : key.id;
  for (const other of node.others) {
    other.memory.set(at, signed);
    other.seen.set(at, EARLIER);
  }
};
const voted = () => {
  const about = { slot: NO_ID, generation: 1, digest: NO_ID, attempt: 1, element: NO_ID };
  remembered('node/attempt-vote', { ...about, sequence: EARLIER });
};

it('a starting node votes, and vouches for other nodes, only after enough peers have answered its rollback check', async () => {
  const join = cutSecond();
  expect(await turn()).toBe(INTERVAL_MS);
  expect([node.driver.membership, node.driver.merged]).toEqual(['none', false]);
  join();
  expect(await turn()).toBeUndefined();
  expect([node.driver.membership, node.driver.merged]).toEqual(['full', true]);
});

it('a starting node syncs its start to disk once, before it contacts any peer', async () => {
  const [first] = node.others;
  const ask = first.handle.bind(first);
  const seen: number[] = [];
  first.handle = (asked, heard) => {
    seen.push(synced);
    return ask(asked, heard);
  };
  const join = cutSecond();
  await turn();
  join();
  await turn();
  expect(seen).toEqual([1, 1]);
});

it('a starting node syncs the result of its rollback check to disk before it votes', async () => {
  await turn();
  expect({ synced, membershipThen }).toEqual({ synced: 2, membershipThen: 'none' });
  expect(node.driver.membership).toBe('full');
});

it('a starting node stays quarantined once peers show a vote that its HSM token has forgotten', async () => {
  voted();
  await turn();
  expect(node.body.token.counters.quarantined).toBe(true);
  expect(node.driver.membership).toMatchObject({ newSince: expect.any(Map) });
  for (const other of node.others) other.memory.clear();
  await turn();
  expect(node.driver.membership).toMatchObject({ newSince: expect.any(Map) });
});

describe('a readmission by the operator', () => {
  it('lets the node vote again without hearing from nodes listed as absent, but not without the others', async () => {
    cutSecond();
    act = { entry: 4, self: true, othersAbsent: 0 };
    await turn();
    expect(node.driver.membership).toBe('none');
    act = { entry: 4, self: true, othersAbsent: 1 };
    expect(await turn()).toBe(0);
    await turn();
    expect(node.driver.membership).toBe('full');
  });

  it('changes nothing if it does not name the node', async () => {
    cutSecond();
    act = { entry: 4, self: false, othersAbsent: 1 };
    await turn();
    await turn();
    expect(node.driver.membership).toBe('none');
  });

  it('lets the node move to a start number above the highest that its peers have seen', async () => {
    cutSecond();
    act = { entry: 4, self: true, othersAbsent: 1 };
    expect(await turn()).toBe(0);
    remembered('node/hello', {
      nonce: new Uint8Array(32),
      found: 0n,
      started: EARLIER,
      readmitted: 4,
      measurement: NO_ID,
    });
    expect(await turn()).toBe(0);
    expect(node.driver.membership).toBe('none');
    expect(node.body.token.counters.sequence >> 32n).toBeGreaterThan(EARLIER >> 32n);
    await turn();
    expect(node.driver.membership).toBe('full');
  });

  it("lifts a token's quarantine only once, even if a rollback made the token forget the readmission", async () => {
    act = { entry: 4, self: true, othersAbsent: 0 };
    voted();
    remembered('node/hello', {
      nonce: new Uint8Array(32),
      found: 0n,
      started: EARLIER,
      readmitted: 4,
      measurement: NO_ID,
    });
    for (const _ of [1, 2, 3]) await turn();
    expect(node.body.token.counters).toMatchObject({ quarantined: true, readmitted: 4 });
    act = { entry: 5, self: true, othersAbsent: 0 };
    for (const _ of [1, 2]) await turn();
    expect(node.driver.membership).toBe('full');
  });
});

describe('a compromised server process', () => {
  const answering = (
    change: (answers: Awaited<ReturnType<ServerPort['greet']>>, hello: Signed) => unknown,
  ) => {
    const greet = node.server.greet.bind(node.server);
    node.server.greet = async (hello, memory) => (await change(await greet(hello, memory), hello)) as never;
  };

  it.each<[string, (answer: HelloReply) => Signed | HelloReply]>([
    ['drops all that the others remember', ({ memory: _, ...answer }) => answer],
    [
      'drops one statement',
      (answer) => ({
        ...answer,
        memory: answer.memory.filter(({ bytes }) => typeOf(bytes) === 'node/hello'),
      }),
    ],
    [
      'spoils the signatures',
      (answer) => ({
        ...answer,
        memory: answer.memory.map((one) => ({ ...one, signature: new Uint8Array(64) })),
      }),
    ],
  ])('cannot hide a rollback if it %s', async (_, change) => {
    voted();
    answering((answers) =>
      answers.map(({ node: id, signed }) => ({ node: id, signed: change(signed as HelloReply) })),
    );
    await turn();
    expect([node.driver.membership, node.driver.merged]).toEqual(['none', false]);
  });

  it('cannot make a node count its own answer, or one answer twice', async () => {
    cutSecond();
    node.driver.merged = true;
    answering(async (answers, hello) => {
      const own = await node.member.ask({ op: 'hello', hello, memory: [] });
      return [{ node: node.body.self, signed: own }, ...answers];
    });
    await turn();
    answering((answers) => [...answers, ...answers]);
    await turn();
    expect(node.driver.membership).toBe('none');
  });
});

it('a starting node ignores a peer’s answer whose signature does not cover the evidence sent with it', async () => {
  node.server.greet = async (hello) =>
    node.others.map(({ key }) => {
      const { fleet, signer: subject, nonce } = decodeMessage('node/hello', hello.bytes);
      const answer = { fleet, signer: key.id, subject, nonce, vouches: true, sequence: 1n };
      return { node: key.id, signed: { ...signMessage('node/hello-answer', answer, key.sign), memory: [] } };
    });
  await turn();
  expect(node.driver.membership).not.toBe('full');
});
