/** Serves HTTP on the connections that the TLS thread accepts, and closes them within a deadline. */
import type { Server } from 'node:http';
import { type Address, cannotListen, type Listener } from '../http/listen.ts';
import type { TlsCredentials } from './credentials.ts';
import type { ListenOptions, TlsContext } from './messages.ts';
import { type PlaintextSocket, tlsThread } from './thread.ts';

export interface ServeTlsOptions extends Omit<ListenOptions, 'address'> {
  readonly address: Address;
  readonly credentials: TlsCredentials;
  /** The TLS context's options other than certificate and key. */
  readonly context: Pick<TlsContext, 'ca' | 'minVersion'>;
  /** Called for each new connection before its first request. */
  readonly onConnection?: (socket: PlaintextSocket) => void;
  readonly onRefusal?: (address: string, cause: string) => void;
}

/** @throws `configuration` if the address is not available */
export async function serveTls(server: Server, serving: ServeTlsOptions): Promise<Listener> {
  const { credentials, context, onConnection, onRefusal, ...options } = serving;
  const { host, port } = options.address;
  const current = (): TlsContext => ({ ...credentials.current(), ...context });
  const open = new Set<PlaintextSocket>();
  let drained: (() => void) | undefined;
  const connection = (socket: PlaintextSocket): void => {
    open.add(socket);
    socket.once('close', () => {
      open.delete(socket);
      if (open.size === 0) drained?.();
    });
    onConnection?.(socket);
    if (!socket.destroyed) server.emit('connection', socket);
  };
  const listener = await tlsThread()
    .accept(current(), options, { connection, refusal: onRefusal ?? (() => undefined) })
    .catch((error: NodeJS.ErrnoException) => cannotListen({ host, port }, error));
  credentials.onRenewal(() => listener.renew(current()));
  // Node enforces request timeouts only after the `listening` event. This server never listens itself, so
  // emit it.
  server.emit('listening');
  return {
    address: { host, port: listener.port },
    close: async (deadlineMs) => {
      listener.close();
      const cut = setTimeout(() => {
        for (const socket of open) socket.destroy();
      }, deadlineMs);
      server.closeIdleConnections();
      if (open.size > 0) {
        await new Promise<void>((resolve) => {
          drained = resolve;
        });
      }
      clearTimeout(cut);
      server.close();
    },
  };
}
