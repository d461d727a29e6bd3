/**
 * Connects with TLS through an HTTP proxy. With Node's built-in proxy support, a proxy that resets a refused
 * connection would crash the process.
 */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';

/** @param ca by default the public authorities */
export async function connectThrough(
  proxy: string,
  url: string,
  ca: string | undefined,
  signal: AbortSignal | undefined,
): Promise<TLSSocket> {
  const { hostname, port } = new URL(url);
  const path = `${hostname}:${port || 443}`;
  const asking = request(proxy, { method: 'CONNECT', path, headers: { host: path }, agent: false, signal });
  const [{ statusCode }, socket] = (await once(asking.end(), 'connect')) as [IncomingMessage, Socket];
  socket.on('error', () => socket.destroy());
  if (statusCode !== 200) {
    socket.destroy();
    throw new Error(`the proxy ${proxy} answers with status ${statusCode}`);
  }
  const host = hostname.replace(/^\[|\]$/g, '');
  const secure = connect({ socket, host, ca, ...(isIP(host) === 0 && { servername: host }) });
  return secure.on('error', () => secure.destroy());
}
