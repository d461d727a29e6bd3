/** No verdict on a share is permanent: the tasks that got one ask the token again. */
import { afterEach, expect, test, vi } from 'vitest';
import { copiesTask } from '../../src/node/core/tasks/copies.ts';
import { Pacer } from '../../src/node/core/tasks/pacer.ts';
import { RepairProgress } from '../../src/node/core/tasks/repair-progress.ts';
import { takeoverTask } from '../../src/node/core/tasks/takeover.ts';
import { copiesIn } from '../../src/protocol/quorum/copies.ts';
import { memberOf, restoredMember } from './snapshot/rules/member.ts';
import { record, restoreBy, slotOf } from './snapshot/rules/sites.ts';

const { signal } = new AbortController();
afterEach(() => vi.restoreAllMocks());

const successor = () => restoredMember('a1', { restored: restoreBy(['a1']) });

test.each([
  ['a first token', () => memberOf('a0'), 0],
  ['a successor', successor, 1],
])('%s retries copying a share that its token refused a minute ago', async (_, makeMember, lost) => {
  const { parts, driver, hold } = await makeMember();
  await hold(await record(1, ['a0', 'b0']));
  const copy = vi.fn<() => Promise<Uint8Array | undefined>>(async () => undefined);
  parts.token.copy = copy;
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const pacer = new Pacer({ requests: () => 0 });
  const turn = copiesTask(parts, driver, {
    intervalMs: 1,
    pacer,
    progress: new RepairProgress('copies', parts),
  });
  const ownCopies = async () =>
    copiesIn((await driver.load(slotOf()))?.copies).filter(({ byMember }) => byMember);
  await turn(signal);
  expect(driver.lostShares.size).toBe(lost);

  copy.mockResolvedValue(new Uint8Array(40));
  await turn(signal);
  expect(await ownCopies()).toEqual([]);
  now.mockReturnValue(60_000);
  await turn(signal);
  expect(await ownCopies()).toHaveLength(1);
  expect(driver.lostShares.size).toBe(0);
});

test('a successor reports a share as missing only while its token refuses it', async () => {
  const { parts, driver, hold } = await successor();
  await hold(await record(1, ['a0', 'b0']));
  // As after its own resynchronisation.
  const resynchronised = {
    membership: 'full',
    limits: { isLoaded: true, current: { fences: new Set([parts.self]) } },
    restore: { load: async () => undefined },
    missing: driver.missing,
    load: driver.load.bind(driver),
  };
  const agent = { lastTakeover: async () => ({}), tookOver: vi.fn() };
  const turn = takeoverTask(parts, resynchronised as never, agent, 1);
  const open = vi.spyOn(parts.token, 'open').mockResolvedValue(false);
  await turn(signal);
  await turn(signal);
  open.mockRestore();
  await turn(signal);
  expect(agent.tookOver.mock.calls).toEqual([['1'], ['1'], ['0']]);
});
