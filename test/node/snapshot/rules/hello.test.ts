/** What hellos settle about a readmission (docs/spec/protocol.md, "Passcodes after a readmission"). */
import { expect, test, vi } from 'vitest';
import type { ServerPort } from '../../../../src/node/core/ports.ts';
import { readmissionAnnouncer } from '../../../../src/node/core/tasks/hello.ts';
import { rejoinTask } from '../../../../src/node/core/tasks/rejoin.ts';
import { Resync } from '../../../../src/node/core/tasks/resync.ts';
import { NO_ID, systemRandom } from '../../../../src/protocol/exports/base.ts';
import type { HelloReply } from '../../../../src/protocol/quorum/requests.ts';
import { decodeMessage } from '../../../../src/protocol/statements/message.ts';
import type { Signed } from '../../../../src/protocol/statements/signed.ts';
import { type LoneMember, memberOf } from './member.ts';
import { helloOf, restoreBy, type TokenName } from './sites.ts';

const OPTIONS = {
  random: systemRandom,
  answers: 2,
  measurement: NO_ID,
  readmission: () => undefined,
  syncToken: () => undefined,
};

const answerOf = async ({ service }: LoneMember, hello: Signed): Promise<HelloReply> =>
  (await service.ask({ op: 'hello', hello, memory: [] })) as HelloReply;

const serverWith = (peers: readonly LoneMember[]): Pick<ServerPort, 'greet'> => ({
  greet: (hello) =>
    Promise.all(peers.map(async (peer) => ({ node: peer.parts.self, signed: await answerOf(peer, hello) }))),
});

test.each<[TokenName, number, boolean]>([
  ['c0', 1, false],
  ['c0', 2, true],
  ['c1', 0, true],
])(
  'after a node has announced readmission 2, its token %s starts with readmission %i, and a peer accepts that: %s',
  async (name, readmitted, isKept) => {
    const peer = await memberOf('a0');
    peer.driver.merged = true;
    await answerOf(peer, helloOf('c0', 2));
    const { bytes, memory } = await answerOf(peer, helloOf(name, readmitted, 5n));
    expect(decodeMessage('node/hello-answer', bytes).vouches).toBe(isKept);
    expect(memory.map((one) => decodeMessage('node/hello', one.bytes).readmitted)).toEqual([
      isKept ? readmitted : 2,
    ]);
  },
);

test.each([
  [2, 0n, 2],
  [1, 0n, 0],
  [2, 9n, 0],
])(
  'with %i answers from peers that have seen it %i starts ahead, a node announces readmission %i',
  async (answers, epochs, announced) => {
    const { parts, driver, counters } = await memberOf('c0');
    const peers = [await memberOf('a0'), await memberOf('b0')].slice(0, answers);
    for (const peer of peers) await answerOf(peer, helloOf('c0', 0, epochs));
    await counters.readmit(2, true);
    await readmissionAnnouncer(parts, driver, serverWith(peers), OPTIONS)();
    expect(driver.announcedReadmission).toBe(announced);
  },
);

test.each([false, true])(
  'a quarantined node asks to start unverified (allowUnverified) only if it has not missed a restore (missed one: %s)',
  async (isReturning) => {
    const { parts, driver, counters } = await memberOf('c0', {
      restored: isReturning ? restoreBy(['a1', 'b1']) : undefined,
    });
    await counters.quarantine();
    const server = { ...parts.server, counters: async () => ({ obstacle: 'not-voting' }) as const };
    const resync = new Resync({ ...parts, server }, driver, systemRandom);
    const allowUnverified = vi.fn(async () => false);
    const options = { ...OPTIONS, intervalMs: 1, resync: () => resync, allowUnverified };
    const turn = rejoinTask(parts, driver, serverWith([await memberOf('a1'), await memberOf('b1')]), options);
    for (let turns = 0; turns < 25; turns += 1) await turn(new AbortController().signal);
    expect(allowUnverified).toHaveBeenCalledTimes(isReturning ? 0 : 1);
  },
);
