/** What the README says about a bare Debian is tried on Debian 12, and with --long also on 13. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { isLong, sample } from '../sweep.ts';

const root = join(import.meta.dirname, '../..');
const NOT_TRIED = 69;
const MINUTES_MS = 60_000;
/** The set-up is the same for one test as for the whole quick suite. */
const TESTS = isLong ? [] : ['test/smoke.test.ts'];

it.for(sample(['12'], ['13']))(
  'the commands of the README install what they need on a bare Debian %s',
  { timeout: 120 * MINUTES_MS },
  async (version, { skip }) => {
    const { code, said } = await new Promise<{ code: unknown; said: string }>((resolve) => {
      execFile(
        join(root, 'scripts/bare'),
        ['--debian', version, ...TESTS],
        { maxBuffer: 1 << 28 },
        (error, out, err) => resolve({ code: error?.code ?? 0, said: out + err }),
      );
    });
    if (code === NOT_TRIED) skip(said);
    expect(code, said.slice(-10_000)).toBe(0);
  },
);
