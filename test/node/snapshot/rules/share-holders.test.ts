/** Which tokens count as able to open a record, and when a lost share is the whole fleet's loss. */
import { expect, test } from 'vitest';
import { copiesTask } from '../../../../src/node/core/tasks/copies.ts';
import { Pacer } from '../../../../src/node/core/tasks/pacer.ts';
import { RepairProgress } from '../../../../src/node/core/tasks/repair-progress.ts';
import { withoutSuccessors } from '../../../../src/protocol/fleet/fleet.ts';
import { shareHolders } from '../../../../src/protocol/quorum/member/share-holders.ts';
import { restoredMember } from './member.ts';
import { FLEET, record, restoreBy, slotOf, type TokenName, tokenOf } from './sites.ts';

test('a site does not count as a share holder if its share copy is for a withdrawn spare', async () => {
  const fleet = withoutSuccessors(FLEET);
  const { activeRegistration, copies } = await record(1, ['a0', 'b0']);
  const withdrawn = tokenOf('a1');
  const other = tokenOf('b1');
  const holders = () => shareHolders({ fleet }, [withdrawn, other], activeRegistration, copies);
  expect(holders()).toEqual([withdrawn.node, other.node]);
  fleet.successors.noteWithdrawn(withdrawn.node, { ...withdrawn, spareIncarnation: 1 });
  expect(holders()).toEqual([other.node]);
});

test.each<[TokenName[], TokenName[], string]>([
  [['a1'], [], 'lost-here'],
  [['a1', 'b1'], [], 'lost-here'],
  [['a1', 'b1', 'c1'], [], 'lost-by-fleet'],
  [['a1', 'b1'], ['c0'], 'lost-by-fleet'],
])(
  'with the spares %j active and the nodes %j absent, a share that was never copied is reported as %s',
  async (spares, absent, loss) => {
    const { parts, driver, hold } = await restoredMember('a1', { restored: restoreBy(spares), absent });
    await hold(await record(1, ['a0', 'b0'], { dealtTo: [] }));
    const pacer = new Pacer({ requests: () => 0 });
    const turn = copiesTask(parts, driver, {
      intervalMs: 1,
      pacer,
      progress: new RepairProgress('copies', parts),
    });
    await turn(new AbortController().signal);
    expect(driver.lostShares.get(slotOf())).toBe(loss);
  },
);
