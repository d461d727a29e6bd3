/** Runs commands one after the other, each as if the process were its own. runner.ts starts it. */
import { randomUUID } from 'node:crypto';
import { type EventEmitter, once } from 'node:events';
import { closeSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runProgram } from '../../src/cli/program.ts';
import { useCheapKdf } from '../cheap-kdf.ts';
import { useNodeOptions } from '../quick-start.ts';
import type { Request } from './runner.ts';

const MAIN = new URL('../../src/cli/main.ts', import.meta.url);
/** Node's exit code if a top-level await never settles. */
const UNSETTLED = 13;

function descriptorOf(secret: string): number {
  const file = join(tmpdir(), `holdfast-secret-${randomUUID()}`);
  writeFileSync(file, `${secret}\n`, { mode: 0o600 });
  const fd = openSync(file, 'r');
  rmSync(file);
  return fd;
}

/** @returns a function that removes the listeners that were added meanwhile */
function saveListeners(emitter: EventEmitter): () => void {
  const all = () =>
    emitter.eventNames().flatMap((name) => emitter.listeners(name).map((one) => ({ name, one })));
  const before = new Set(all().map(({ one }) => one));
  return () => {
    for (const { name, one } of all()) if (!before.has(one)) emitter.off(name, one as () => void);
  };
}

async function run({ args, marker }: Request): Promise<void> {
  const argv = args.map((arg) => (typeof arg === 'string' ? arg : descriptorOf(arg.secret)));
  const restoreListeners = [process, process.stdout, process.stderr].map(saveListeners);
  process.argv = [process.execPath, fileURLToPath(MAIN), ...argv.map(String)];
  let isSettled = false;
  // A rejection ends the process, as it should.
  void runProgram().then(() => {
    isSettled = true;
  });
  // A command has ended when nothing keeps its process alive, so one that leaks a handle hangs here too.
  process.channel?.unref();
  await once(process, 'beforeExit');
  process.channel?.ref();
  const code = process.exitCode ?? (isSettled ? 0 : UNSETTLED);
  process.exitCode = undefined;
  for (const restore of restoreListeners) restore();
  for (const word of argv) if (typeof word === 'number') closeSync(word);
  for (const stream of [process.stdout, process.stderr]) stream.write(`${marker}${code}\n`);
}

useCheapKdf();
useNodeOptions('quick');
process.on('message', (request: Request) => void run(request));
process.on('disconnect', () => process.exit());
