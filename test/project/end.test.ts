/** After `end`, a test can remove the folder of a program. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { end } from '../end.ts';

test('no child or grandchild of a killed program writes afterwards', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-end-'));
  const writer = 'for i in $(seq 300); do mkdir -p "$0"; sleep 0.01; done';
  const child = spawn('sh', ['-c', `(${writer}) & ( (echo; ${writer}) & wait) & wait`, folder]);
  await once(child.stdout, 'data');
  await end(child);
  rmSync(folder, { recursive: true });
  await pause(300);
  expect(existsSync(folder)).toBe(false);
});
