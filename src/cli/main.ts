/**
 * The entry of the `holdfast` command. A node's core must not load commander or any other command, so this file
 * imports nothing until it knows which command was requested.
 */
import type { RunCore } from '#node/core';

const [group, ...args] = process.argv.slice(2);

// In TPM custody, the appliance's agent passes its socket in this variable. Only then is the appliance's code
// loaded.
const agentSocket = process.env['HOLDFAST_ANCHOR'];
const runCore: RunCore | undefined =
  agentSocket === undefined
    ? undefined
    : async (verb, options) =>
        (await import('#appliance/core')).runCoreUnderAgent(verb, options, agentSocket);

const hasRun = group === 'node' && (await (await import('#node/core')).runNode(args, runCore));
if (!hasRun) await (await import('./program.ts')).runProgram();
