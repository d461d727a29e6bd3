/**
 * Opens a log, submits an entry, and dies at the given step as if the power had failed: FOLDER STEP
 * FILE_WITH_ENTRY.
 */
import { readFileSync, writeSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { World } from '../../protocol/trust/world.ts';
import { openSoftwareLog } from './software-log.ts';

const [folder = '', dieAt = '', file = ''] = process.argv.slice(2);
let steps = 0;
const log = await openSoftwareLog(new World(), folder, (what) => {
  steps += 1;
  if (steps !== Number(dieAt)) return;
  writeSync(1, `${what}\n`);
  // Otherwise each victim would compile everything again.
  flushCompileCache();
  process.kill(process.pid, 'SIGKILL');
});
const submitted = await log.submit(readFileSync(file, 'utf8'));
process.stdout.write('index' in submitted ? 'admitted\n' : `refused ${submitted.failed.item}\n`);
