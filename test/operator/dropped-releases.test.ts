/** A release that the log has stopped permitting comes back only if the command asks for it. */
import { expect, test } from 'vitest';
import type { OperatorContext } from '../../src/operator/publish/context.ts';
import type { PlannedFleet } from '../../src/operator/publish/draft.ts';
import { publish, refresh } from '../../src/operator/publish/publish.ts';
import { toId } from '../../src/protocol/base/bytes.ts';
import { planned } from './in-process-context.ts';
import { twoMachines } from './two-machines.ts';

const running = (fleet: PlannedFleet, ...releases: readonly string[]): PlannedFleet => ({
  ...fleet,
  measurements: releases.map((byte) => ({ digest: toId(byte.repeat(32)), rebuild: 'npm run release' })),
});

const naming = (machine: OperatorContext, ...releases: readonly string[]): OperatorContext => ({
  ...machine,
  fleets: [running(planned(), ...releases)],
});

test('a publisher that is rebuilt from an old folder renews the cosignatures, but does not permit a dropped release again', async () => {
  const { at, machines } = twoMachines();
  for (const releases of [['0a'], ['0a', '0b'], ['0b'], ['0c']])
    await publish(naming(machines[0], ...releases));
  const rebuilt = naming(machines[1], '0a');
  await expect(publish(rebuilt, { renew: true })).rejects.toMatchObject({
    code: 'not-allowed',
    message: expect.stringMatching(/^entry 3 stopped permitting the release 0a0a.*--permit-dropped-release/),
  });
  expect(await refresh(rebuilt)).toMatchObject({ sequence: 4 });

  await publish(rebuilt, { permitDroppedRelease: true });
  await publish(rebuilt, { renew: true });
  expect(at.world.leaves.at(-1)!.entry.fleets[0]!.measurements).toEqual(rebuilt.fleets[0]!.measurements);
});

test('a release does not count as dropped if the entry that permitted it never reached the log', async () => {
  const [machine] = twoMachines().machines;
  await publish(naming(machine, '0a'));
  const witness = { ...machine.witness, submit: () => Promise.reject(new Error('timeout')) };
  await expect(publish({ ...naming(machine, '0b'), witness })).rejects.toThrow('timeout');
  await publish(naming(machine, '0a'), { renew: true });
  await publish(naming(machine, '0a'), { renew: true });
  expect(await publish(naming(machine, '0b'))).toMatchObject({ sequence: 4 });
});

test('a dropped release is not permitted again for a new fleet, or because another fleet still permits it', async () => {
  const [machine] = twoMachines().machines;
  const fleets = (first: string, second: string): OperatorContext => ({
    ...machine,
    fleets: [running(planned(), first), running(planned(3, 11), second)],
  });
  for (const release of ['0a', '0b']) await publish(naming(machine, release));
  await expect(publish(fleets('0b', '0a'))).rejects.toThrow('stopped permitting');
  await publish(fleets('0b', '0b'));
  await publish(fleets('0c', '0b'));
  await expect(publish(fleets('0b', '0b'))).rejects.toThrow('entry 4 stopped permitting');
});
