/**
 * The entry of the `holdfast` command. A node's core must not load commander or any other command, so this
 * file imports nothing until it knows what is asked.
 */
import type { RunCore } from '#node/core';

const [group, ...args] = process.argv.slice(2);

// In TPM custody, the agent of an appliance names its socket. No other core loads the appliance's code.
const agentSocket = process.env['HOLDFAST_ANCHOR'];
const runCore: RunCore | undefined =
  agentSocket === undefined
    ? undefined
    : async (verb, options) =>
        (await import('#appliance/core')).runCoreUnderAgent(verb, options, agentSocket);

const hasRun = group === 'node' && (await (await import('#node/core')).runNode(args, runCore));
if (!hasRun) await (await import('./program.ts')).runProgram();
