/**
 * The entry of the `holdfast` command. A node's core must not load commander or any other command, so this
 * file imports nothing until it knows what is asked.
 */
const [group, verb, ...args] = process.argv.slice(2);

async function runsCore(): Promise<boolean> {
  if (group !== 'node' || (verb !== 'start' && verb !== 'core')) return false;
  const { readOptions, runCore } = await import('#node/core');
  const options = readOptions(verb, args);
  if (options !== undefined) await runCore(verb, options);
  return options !== undefined;
}

if (!(await runsCore())) await (await import('./program.ts')).runProgram();

export {};
