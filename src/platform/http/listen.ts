/** Opens a server without TLS, and closes it within a deadline. tls/serve.ts does the same with TLS. */
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fail } from '#protocol/base';

export interface Address {
  readonly host: string;
  /** 0 picks any free port. */
  readonly port: number;
}

export interface Listener {
  readonly address: Address;
  /** Accepts no new connections, lets running requests finish, and closes the rest at the deadline. */
  close(deadlineMs: number): Promise<void>;
}

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'another process listens there',
  EADDRNOTAVAIL: 'this machine has no such address',
  EACCES: 'this user may not take that port',
};

export function cannotListen({ host, port }: Address, error: NodeJS.ErrnoException): never {
  const { code = 'unknown' } = error;
  return fail(
    'configuration',
    `cannot listen on ${host}:${port}: ${REASONS[code] ?? 'it failed'}`,
    { cause: code },
    error,
  );
}

/** @throws `configuration` if the address is not available */
export async function listen(server: Server, { host, port }: Address): Promise<Listener> {
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, host, () => {
      server.off('error', reject);
      resolve();
    });
  }).catch((error: NodeJS.ErrnoException) => cannotListen({ host, port }, error));
  const actual = server.address() as AddressInfo;
  return {
    address: { host, port: actual.port },
    close: (deadlineMs) =>
      new Promise((resolve) => {
        const cut = setTimeout(() => server.closeAllConnections(), deadlineMs);
        server.close(() => {
          clearTimeout(cut);
          resolve();
        });
        server.closeIdleConnections();
      }),
  };
}
