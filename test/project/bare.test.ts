/** What the README says about a bare Debian is tried on one. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '../..');
const NOT_TRIED = 69;
const MINUTES_MS = 60_000;

it.for(['12', '13'])(
  'the commands of the README install what they need on a bare Debian %s',
  { timeout: 120 * MINUTES_MS },
  async (version, { skip }) => {
    const { code, said } = await new Promise<{ code: unknown; said: string }>((resolve) => {
      execFile(join(root, 'scripts/bare'), ['--debian', version], { maxBuffer: 1 << 28 }, (error, out, err) =>
        resolve({ code: error?.code ?? 0, said: out + err }),
      );
    });
    if (code === NOT_TRIED) skip(said);
    expect(code, said.slice(-10_000)).toBe(0);
  },
);
