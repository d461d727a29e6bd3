/** A readmission begins only in a fleet that needs one, and a second one only if the command names the first. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import type { OperatorContext } from '../../src/operator/publish/context.ts';
import { publish, refresh } from '../../src/operator/publish/publish.ts';
import { type Id, toId } from '../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { parseBundle } from '../../src/protocol/trust/bundle.ts';
import { parseSignedEntry } from '../../src/protocol/trust/signed-entry.ts';
import { isLong } from '../sweep.ts';
import { planned, TestOperator } from './in-process-context.ts';
import { withMajority } from './two-machines.ts';

const NEW = toId('0b'.repeat(32));

const withoutCards = (context: OperatorContext): OperatorContext => ({
  ...context,
  release: () => Promise.reject(new Error('no cards')),
});

/** Returns the sequences of the entries that began a readmission. */
const readmissionsIn = (at: TestOperator): number[] => [
  ...new Set(at.world.leaves.flatMap(({ entry }) => entry.fleets[0]!.readmitted?.entry ?? [])),
];

const existing = (entry: number) => ({
  code: 'not-allowed',
  message: expect.stringMatching(`^the readmission ${entry} of .* is active.*--again ${entry}`),
});

const servedReadmissions = (at: TestOperator) =>
  [...at.served.values()].map(
    (bundle) => parseSignedEntry(parseBundle(bundle).entry).entry.fleets[0]!.readmitted?.entry,
  );

test('readmitting a fleet that is in service needs force, and is refused before anybody is asked for cards', async () => {
  const { at, first, readmit } = await withMajority();
  for (const { url } of planned().nodes.slice(1)) at.ready.add(url);
  await expect(publish(withoutCards(first), { readmit })).rejects.toThrow('2 of the 3 nodes are in service');
  await publish(first, { readmit, force: true });
  await expect(publish(first, { readmit, force: true })).rejects.toMatchObject(existing(2));
  await expect(publish(first, { readmit, again: 2 })).rejects.toThrow('needs no readmission');
  at.ready.delete(planned().nodes[1]!.url);
  await publish(first, { readmit, again: 2 });
  expect(readmissionsIn(at)).toEqual([2, 3]);
});

test.each(['the timer', 'the repeated command'])(
  '%s finishes an interrupted readmission with one cosigner',
  async (who) => {
    const { at, first, setCosigners, readmit } = await withMajority();
    setCosigners(0);
    await expect(publish(first, { readmit })).rejects.toMatchObject({ code: 'unreachable' });
    await expect(publish(first, { readmit })).rejects.toThrow(/readmission 2 .*could not be delivered/);
    setCosigners(1);
    if (who === 'the timer') await refresh(first);
    else
      await expect(publish(withoutCards(first), { readmit, renew: true })).rejects.toMatchObject(existing(2));
    expect(servedReadmissions(at)).toEqual([2, 2, 2]);
    expect(at.world.leaves).toHaveLength(2);
  },
);

test('a second readmission needs the number of the first, on any machine, for any nodes, and after a renewal', async () => {
  const { at, first, second, readmit } = await withMajority();
  await publish(first, { readmit });
  await publish(first, { renew: true });
  for (const options of [{ readmit }, { readmit: readmit.slice(1) }, { readmit, again: 3 }])
    await expect(publish(second, options)).rejects.toMatchObject(existing(2));
  await publish(second, { readmit: readmit.slice(1), without: readmit.slice(0, 1), again: 2 });
  await expect(publish(second, { readmit, again: 2 })).rejects.toMatchObject(existing(4));
  await publish(first, { endReadmission: [planned().id as Id] });
  await publish(first, { readmit: readmit.slice(1) });
  expect(readmissionsIn(at)).toEqual([2, 4, 6]);
});

test('no sequence of commands begins a readmission while another is active', async () => {
  const step = fc.record({
    machine: fc.constantFrom(0, 1),
    command: fc.constantFrom('readmit', 'readmit', 'renew', 'end'),
    outcome: fc.constantFrom('succeeds', 'lacks the cards', 'lacks cosigners'),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 2, maxLength: 6 }), async (steps) => {
      const { at, first, second, setCosigners, readmit } = await withMajority();
      const options = { readmit: { readmit }, renew: {}, end: { endReadmission: [planned().id as Id] } };
      const active = () => at.world.leaves.at(-1)!.entry.fleets[0]!.readmitted?.entry;
      for (const { machine, command, outcome } of steps) {
        const own = [first, second][machine]!;
        const before = active();
        setCosigners(outcome === 'lacks cosigners' ? 0 : 2);
        const context = outcome === 'lacks the cards' ? withoutCards(own) : own;
        const run = publish(context, { renew: true, ...options[command] });
        const isRefused = command === 'readmit' && before !== undefined;
        await (outcome === 'succeeds' && !isRefused ? run : expect(run).rejects.toThrow());
        if (before !== undefined && command !== 'end') expect(active()).toBe(before);
        setCosigners(2);
        at.nowMs += 2 * DAY_MS;
        await at.signCheckpoint();
        await refresh(own);
      }
    }),
    { seed: 1, numRuns: 14 },
  );
});

test.each(isLong ? [undefined, 2] : [undefined])(
  'a readmission (again: %s) begins once, wherever its command is interrupted',
  async (again) => {
    const readmit = planned().nodes.map(({ id }) => id as Id);
    const expected = again === undefined ? [2] : [2, 3];
    for (let steps = 0, isDone = false; !isDone; steps += 1) {
      const at = new TestOperator();
      onTestFinished(() => at.remove());
      await publish(at.context);
      if (again !== undefined) await publish(at.context, { readmit });
      const command = () => publish(at.context, { readmit, again, renew: true });
      at.stepsLeft = steps;
      isDone = await command().then(Boolean, () => false);
      at.stepsLeft = Number.POSITIVE_INFINITY;
      await command().catch((error) => expect(error).toMatchObject(existing(expected.at(-1)!)));
      expect(readmissionsIn(at)).toEqual(expected);
      expect(servedReadmissions(at)).toEqual(readmit.map(() => expected.at(-1)));
    }
  },
);

test('listing a readmitted node as lost names the node and the next step', async () => {
  const { first, readmit } = await withMajority();
  await publish(first, { readmit });
  await expect(publish(first, { without: readmit.slice(2) })).rejects.toMatchObject({
    message: expect.stringContaining('readmit the other nodes'),
    evidence: { node: planned().nodes[2]!.name },
  });
});

test('an interrupted readmission reaches the nodes before a readmission of other nodes is signed', async () => {
  const { at, first, setCosigners, readmit } = await withMajority();
  setCosigners(0);
  await expect(publish(first, { readmit: readmit.slice(0, 2) })).rejects.toMatchObject({
    code: 'unreachable',
  });
  setCosigners(1);
  await expect(publish(withoutCards(first), { readmit, again: 2 })).rejects.toThrow('no cards');
  for (const bundle of at.served.values()) expect(parseBundle(bundle).entry).toBe(at.world.leaves[1]!.text);
});

test('a readmission raises an alarm if the witness admits it but leaves it out of the log', async () => {
  const { first, readmit } = await withMajority();
  const witness = { ...first.witness, submit: () => Promise.resolve() };
  await expect(publish({ ...first, witness }, { readmit })).rejects.toMatchObject({
    code: 'alarm',
    message: expect.stringContaining('not the last of its log'),
  });
});

test('a readmission that the witness admits late is not begun again, although another draft has replaced it', async () => {
  const { at, first, readmit } = await withMajority();
  const submitting = (submit: (text: string) => Promise<void>) => ({
    ...first,
    witness: { ...first.witness, submit },
  });
  let late = '';
  const timingOut = submitting(async (text) => {
    late = text;
    throw new Error('timeout');
  });
  await expect(publish(timingOut, { readmit })).rejects.toThrow('timeout');
  const overtaken = submitting(async (text) => {
    await first.witness.submit(late);
    await first.witness.submit(text);
  });
  const fleets = [{ ...planned(), measurements: [{ digest: NEW, rebuild: 'npm run release' }] }];
  await expect(publish({ ...overtaken, fleets }, { readmit })).rejects.toMatchObject({
    code: 'not-admitted',
  });
  await expect(publish(first, { readmit })).rejects.toMatchObject(existing(2));
  expect(readmissionsIn(at)).toEqual([2]);
});

test.each(['an earlier', 'the same'])(
  'readmitting a node of a fleet that %s entry retires gives a warning',
  async (which) => {
    const at = new TestOperator();
    onTestFinished(() => at.remove());
    at.fleets = [planned(), planned(3, 11)];
    await publish(at.context);
    const fleet = planned().id as Id;
    await publish(at.context, { change: { fleet, to: 'retiring' } });
    at.nowMs += 100 * DAY_MS;
    await at.signCheckpoint();
    const change = { fleet, to: 'retired' } as const;
    if (which === 'an earlier') await publish(at.context, { change });
    await publish(at.context, { change, readmit: at.fleets.map(({ nodes }) => nodes[0]!.id as Id) });
    expect(at.told.map(({ message }) => message).filter((message) => message.startsWith('warning'))).toEqual([
      `warning: ${planned().nodes[0]!.name} is not readmitted, because its fleet is retired`,
    ]);
  },
);

test('a damaged old entry in the state folder does not prevent a new readmission', async () => {
  const { at, first, readmit } = await withMajority();
  writeFileSync(join(first.state.folder, 'submitted', 'old.note'), '');
  await publish({ ...first, sharedLog: false }, { readmit });
  expect(readmissionsIn(at)).toEqual([2]);
});

test('a node of a retiring fleet is readmitted without a warning', async () => {
  const at = new TestOperator();
  onTestFinished(() => at.remove());
  at.fleets = [planned(), planned(3, 11)];
  await publish(at.context);
  await publish(at.context, { change: { fleet: planned().id as Id, to: 'retiring' } });
  await publish(at.context, { readmit: [planned().nodes[0]!.id as Id] });
  expect(readmissionsIn(at)).toEqual([3]);
  expect(at.told.map(({ message }) => message).join()).not.toContain('not readmitted');
});
