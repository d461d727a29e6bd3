/**
 * A short `npm run torture`. From the sources, its nodes would spend most of that time on starting.
 * @needs postgres, clock, python
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

const TORTURE = fileURLToPath(new URL('../../scripts/torture/main.ts', import.meta.url));

test('five real nodes give no wrong answer under load and faults', { timeout: 1_800_000 }, async () => {
  // Outside vitest, the nodes have the settings of production.
  const { VITEST: _, HOLDFAST_CEREMONIES: __, ...env } = process.env;
  const run = spawn(process.execPath, [TORTURE, '--minutes', '1'], {
    env,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  expect(await once(run, 'exit')).toEqual([0, null]);
});
