/**
 * The entry point of a node's core in TPM custody: the ordinary core, with counters that report to the host's
 * agent.
 */
import { type HostAgent, type NodeOptions, runCore, syncTokens } from '#node/host-agent';
import { agentAt } from './counters/agent-client.ts';
import { anchorCounters } from './counters/anchored-counters.ts';
import { limitDevice } from './counters/device-counters.ts';

export function runCoreUnderAgent(
  verb: 'start' | 'core',
  options: NodeOptions,
  socketPath: string,
): Promise<void> {
  return runCore(verb, options, hostAgentAt(socketPath));
}

function hostAgentAt(socketPath: string): HostAgent {
  const agent = agentAt(socketPath);
  return {
    takeover: agent,
    async guardCounters(counters, tokenClass) {
      if (tokenClass === 'device') return { counters: await limitDevice(counters, agent) };
      const anchored = await anchorCounters(
        counters,
        agent,
        () => syncTokens(process.env),
        () => performance.now(),
      );
      return { counters: anchored, anchored };
    },
  };
}
