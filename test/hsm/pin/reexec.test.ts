/** A program that restarts in place hands its PINs on to itself, and to nobody else. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';

it('a program that restarts itself keeps its PINs, and neither its children nor other processes can read them', () => {
  const program = join(import.meta.dirname, 'reexec-program.ts');
  const said = execFileSync(process.execPath, [program], {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: 60_000,
  });
  expect(JSON.parse(said.toString())).toEqual({ pin: '847261', seen: '' });
});
