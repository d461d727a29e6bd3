/** A trace never holds up its program, and says what it lost. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { type Out, openLogOutput } from '../../../src/platform/files/log-output.ts';

const CHATTY = join(import.meta.dirname, 'chatty-program.ts');

test('a program continues while nobody reads its log, which then says how many lines are missing', async () => {
  const child = spawn(process.execPath, [CHATTY], { stdio: ['ignore', 'pipe', 'pipe'] });
  const [said] = (await child.stdout.take(1).toArray()) as [Buffer];
  const dropped = Number(said);
  expect(dropped).toBeGreaterThan(0);
  const lines = (await text(child.stderr))
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(lines.filter(({ msg }) => msg === 'line')).toHaveLength(5_000 - dropped);
  expect(lines.filter(({ level }) => level === 40)).toMatchObject([{ node: 'node-1', lines: dropped }]);
});

test('a log escapes characters that would reverse or hide text in a terminal, and keeps their value', () => {
  const out = new PassThrough({ encoding: 'utf8' });
  const why = 'node-\u202e1\u200b\u009b';
  openLogOutput({}, out as unknown as Out).logger.warn({ why }, 'refused');
  const line = out.read();
  expect(line).toMatch(/^[ -~]+\n$/);
  expect(JSON.parse(line)).toMatchObject({ why });
});

test('a program continues when the disk of its log is full', async () => {
  const full = openSync('/dev/full', 'w');
  const child = spawn(process.execPath, [CHATTY], { stdio: ['ignore', 'pipe', full] });
  closeSync(full);
  const [said] = (await child.stdout!.take(1).toArray()) as [Buffer];
  expect(Number(said)).toBeGreaterThan(0);
  expect(await once(child, 'exit')).toEqual([0, null]);
});
