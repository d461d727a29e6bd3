/** A core and its server in one process. They call each other directly, without a socket. */
import { Core, type CoreDependencies } from '../../src/node/core/core.ts';
import type { ServerPort } from '../../src/node/core/ports.ts';
import { NodeService, type ServiceDependencies } from '../../src/node/server/service.ts';

export type NodeParts = Omit<CoreDependencies, 'server'> & Omit<ServiceDependencies, 'core'>;

export interface JoinedNode {
  readonly core: Core;
  readonly service: NodeService;
  close(): Promise<void>;
}

/** @param tamper changes what the core gets from its server */
export function joinNode(parts: NodeParts, tamper = (honest: ServerPort) => honest): JoinedNode {
  const server = tamper({
    greet: (hello, memory) => service.greet(hello, memory),
    pull: (slot) => service.pull(slot),
    push: (slot) => service.push(slot),
    counters: (peer, hello, page) => service.counters(peer, hello, page),
    seekLock: (place) => service.seekLock(place),
  });
  const core = new Core({ ...parts, server });
  const service: NodeService = new NodeService({ ...parts, core });
  return { core, service, close: async () => void (await Promise.all([service.close(), core.stop()])) };
}
