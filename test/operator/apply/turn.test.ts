/** Several admins install their nodes at once. A generated schedule decides whose next step happens. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { takeTurn } from '../../../src/operator/apply/turn.ts';
import '../../seed.ts';
import { runs } from '../../sweep.ts';

/** @param fates what becomes of each admin's node, or of the command that installs it */
async function installAtOnce(
  schedule: readonly number[],
  fates: readonly ('returns' | 'stays down' | 'is interrupted')[],
) {
  const nodes = fates.map(() => ({ hasFlag: false, isReady: true }));
  const waiting: (() => void)[] = [];
  const step = () => new Promise<void>((resolve) => waiting.push(resolve));
  let mostDown = 0;
  let installed = 0;

  const admins = nodes.map(async (own, i) => {
    let pauses = 0;
    const setFlag = async (hasFlag: boolean) => {
      await step();
      own.hasFlag = hasFlag;
    };
    async function obstacleAt(other: (typeof nodes)[number]) {
      await step();
      if (other.hasFlag) return ['another is being installed'];
      await step();
      return other.isReady ? [] : ['another is not ready'];
    }
    await takeTurn({
      name: `node-${i}`,
      raiseFlag: () => setFlag(true),
      lowerFlag: () => setFlag(false),
      obstacles: async () => (await Promise.all(nodes.filter((node) => node !== own).map(obstacleAt))).flat(),
      pause: () => step().then(() => pauses++ < 200),
      say: () => undefined,
    });
    await step();
    own.isReady = false;
    mostDown = Math.max(mostDown, nodes.filter(({ isReady }) => !isReady).length);
    // A command that ends lowers its flag, while the node may still be on its way back.
    if (fates[i] !== 'returns') await setFlag(false);
    await step();
    own.isReady = fates[i] !== 'stays down';
    installed += 1;
    await setFlag(false);
  });

  const ended = Promise.allSettled(admins);
  for (let turn = 0; ; turn += 1) {
    await new Promise(setImmediate);
    if (waiting.length === 0) break;
    // After the schedule, the newest step goes first. So one admin runs alone, as after a random pause.
    const next = (schedule[turn] ?? waiting.length - 1) % waiting.length;
    waiting.splice(next, 1)[0]!();
  }
  return { mostDown, installed, outcomes: await ended, flags: nodes.filter(({ hasFlag }) => hasFlag).length };
}

const schedules = fc.array(fc.nat(20), { minLength: 150, maxLength: 150 });

test('concurrent installations take at most one node down, in any order of steps, and leave no node marked as installing', async () => {
  const fates = fc.array(fc.constantFrom('returns', 'stays down', 'is interrupted'), {
    minLength: 2,
    maxLength: 5,
  });
  await fc.assert(
    fc.asyncProperty(schedules, fates, async (schedule, chosen) => {
      expect(await installAtOnce(schedule, chosen)).toMatchObject({ mostDown: 1, flags: 0 });
    }),
    { numRuns: runs(150, 5000) },
  );
});

test('an installation gives up if another node stays down, and says that another node is not ready', async () => {
  const { installed, outcomes } = await installAtOnce([], ['stays down', 'stays down']);
  expect(installed).toBe(1);
  expect(outcomes.filter(({ status }) => status === 'rejected')).toMatchObject([
    { reason: { code: 'cooling-off', message: expect.stringContaining('another is not ready') } },
  ]);
});
