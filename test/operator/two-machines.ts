/** Two operator machines that publish in one log. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { OperatorContext } from '../../src/operator/publish/context.ts';
import { publish } from '../../src/operator/publish/publish.ts';
import { OperatorState } from '../../src/operator/publish/state.ts';
import type { Id } from '../../src/protocol/base/bytes.ts';
import { planned, TestOperator } from './in-process-context.ts';

export function twoMachines() {
  const at = new TestOperator();
  onTestFinished(() => at.remove());
  const machine = (): OperatorContext => ({
    ...at.context,
    sharedLog: true,
    state: new OperatorState(mkdtempSync(join(at.folder, 'machine-'))),
  });
  return { at, machines: [machine(), machine()] as const };
}

/** Sets up two machines under a root with a threshold of cosigners. The first has published entry 1. */
export async function withMajority() {
  const { at, machines } = twoMachines();
  at.world.rotate({ cosignerMajority: true });
  const [first, second] = machines.map((machine) => ({ ...machine, roots: at.context.roots }));
  const setCosigners = (count: number) => {
    at.cosigners = [at.world.witness, ...at.world.cosigners.slice(0, count)];
  };
  setCosigners(2);
  await publish(first!);
  return {
    at,
    first: first!,
    second: second!,
    setCosigners,
    readmit: planned().nodes.map(({ id }) => id as Id),
  };
}
