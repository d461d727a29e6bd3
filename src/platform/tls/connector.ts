/** Lets an HTTP client connect through the TLS thread, with a TLS certificate and key of ours. */
import type { Connector } from '../http/client.ts';
import type { ConnectOptions, TlsContext } from './messages.ts';
import { tlsThread } from './thread.ts';

/** @param name the name expected in the server's certificate, or `any`; by default the host of the request */
export function connectorOver(
  context: () => TlsContext,
  {
    name,
    ...limits
  }: Pick<ConnectOptions, 'limitMs' | 'idleLimitMs'> & { readonly name?: ConnectOptions['name'] },
): Connector {
  return async ({ host, port }) => {
    const socket = await tlsThread().connect(context(), {
      address: { host, port },
      name: name ?? host,
      ...limits,
    });
    // Otherwise the client would reuse an idle connection that the server has closed.
    socket.allowHalfOpen = false;
    return socket;
  };
}
