/** The connections over which the clients of the bench reach the nodes. */
import { createSecureContext } from 'node:tls';
import { Agent, type Dispatcher } from 'undici';

export interface ConnectionOptions {
  /** PEM */
  readonly authority: string;
  /** `new`: each registration and recovery has a full TLS handshake. A number: all share so many to each node. */
  readonly connections: 'new' | number;
}

/** Runs one registration or recovery. */
export type Visit = <T>(work: (dispatcher: Dispatcher) => Promise<T>) => Promise<T>;

export function visitsOver({ authority, connections }: ConnectionOptions): Visit {
  // Otherwise each connection would read the authority again.
  const connect = { secureContext: createSecureContext({ ca: authority }), maxCachedSessions: 0 };
  if (connections !== 'new') {
    const shared = new Agent({ connect, connections });
    return (work) => work(shared);
  }
  return (work) => {
    const own = new Agent({ connect, connections: 1 });
    return work(own).finally(() => own.destroy());
  };
}
