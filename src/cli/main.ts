/**
 * The entry of the `holdfast` command. A node's core must not load commander or any other command, so this
 * file imports nothing until it knows what is asked.
 */
const [group, ...args] = process.argv.slice(2);

const hasRun = group === 'node' && (await (await import('#node/core')).runNode(args));
if (!hasRun) await (await import('./program.ts')).runProgram();

export {};
