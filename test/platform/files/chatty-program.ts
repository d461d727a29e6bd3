/** Traces more than anybody reads, and tells on standard output when it has. */
import { openLogOutput } from '../../../src/platform/files/log-output.ts';

const LINES = 5_000;
const trace = openLogOutput({ base: { node: 'node-1' } });
for (let i = 0; i < LINES; i += 1) trace.logger.info({ i, fill: 'x'.repeat(500) }, 'line');
process.stdout.write(`${trace.dropped}\n`);
// When the reader is back, the next line tells what is missing.
const told = setInterval(() => {
  if (process.stderr.writableLength > 0) return;
  trace.logger.info({}, 'last');
  // If that line had to wait too, it could not tell.
  if (process.stderr.writableLength === 0) clearInterval(told);
}, 20);
