/**
 * Begins no test file after HOLDFAST_DEADLINE, in seconds since 1970. Each such file shows as one skipped test.
 * A hook could not do this, because many files start their fleets while they are imported.
 */
import { TestRunner, test } from 'vitest';

export default class DeadlineRunner extends TestRunner {
  override importFile(file: string, source: 'collect' | 'setup'): unknown {
    const isLate = Date.now() / 1000 > Number(process.env['HOLDFAST_DEADLINE']);
    if (source === 'collect' && isLate) return test.skip('not begun before the deadline');
    return super.importFile(file, source);
  }
}
