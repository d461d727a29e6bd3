/** Traces more than anybody reads, and tells on standard output when it has. */
import { openLogOutput } from '../../../src/platform/files/log-output.ts';

const LINES = 5_000;
const logger = openLogOutput({ base: { node: 'node-1' } });
for (let i = 0; i < LINES; i += 1) logger.logger.info({ i, fill: 'x'.repeat(500) }, 'line');
process.stdout.write(`${logger.dropped}\n`);
// When the reader is back, the next line tells what is missing.
let tries = 0;
const told = setInterval(() => {
  if (process.stderr.writableLength > 0) return;
  logger.logger.info({}, 'last');
  // If that line had to wait too, it could not tell. On a full disk every line seems to wait.
  tries += 1;
  if (process.stderr.writableLength === 0 || tries === 50) clearInterval(told);
}, 20);
