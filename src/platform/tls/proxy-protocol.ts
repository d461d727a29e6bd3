/**
 * Reads the header by which a TCP proxy names its client: HAProxy's PROXY protocol, versions 1 and 2
 * (haproxy.org/download/2.6/doc/proxy-protocol.txt).
 */
import { isIP, type Socket, SocketAddress } from 'node:net';

export interface ProxyHeader {
  readonly bytes: number;
  /** The client's address. Absent if the connection is the proxy's own, as in a health check. */
  readonly client?: string;
}

type Parsed = ProxyHeader | 'incomplete' | 'invalid';

const TLS_HANDSHAKE = 0x16;
const V1 = { signature: Buffer.from('PROXY '), bytesMax: 107 };
const V2 = { signature: Buffer.from('\r\n\r\n\0\r\nQUIT\n'), fixedBytes: 16, local: 0x20, proxy: 0x21 };
/** The length of an address, by the header's family and transport byte: TCP over IPv4, and over IPv6. */
const ADDRESS_BYTES = new Map([
  [0x11, 4],
  [0x21, 16],
]);

function parseText(received: Buffer): Parsed {
  const end = received.subarray(0, V1.bytesMax).indexOf('\r\n');
  if (end < 0) return received.length < V1.bytesMax ? 'incomplete' : 'invalid';
  const [, protocol, client = '', ...rest] = received.toString('latin1', 0, end).split(' ');
  if (protocol === 'UNKNOWN') return { bytes: end + 2 };
  const isValid =
    /^TCP[46]$/.test(protocol ?? '') && protocol === `TCP${isIP(client)}` && !client.includes('%');
  return isValid && rest.length === 3 ? { bytes: end + 2, client } : 'invalid';
}

function parseBinary(received: Buffer): Parsed {
  if (received.length < V2.fixedBytes) return 'incomplete';
  const command = received.readUInt8(12);
  if (command !== V2.local && command !== V2.proxy) return 'invalid';
  const bytes = V2.fixedBytes + received.readUInt16BE(14);
  if (received.length < bytes) return 'incomplete';
  const addressBytes = ADDRESS_BYTES.get(received.readUInt8(13));
  if (command === V2.local || addressBytes === undefined) return { bytes };
  // Two addresses and two ports.
  if (bytes < V2.fixedBytes + 2 * addressBytes + 4) return 'invalid';
  const source = received.subarray(V2.fixedBytes, V2.fixedBytes + addressBytes);
  if (addressBytes === 4) return { bytes, client: source.join('.') };
  const address = source.toHex().replace(/.{4}(?!$)/g, '$&:');
  return { bytes, client: new SocketAddress({ address, family: 'ipv6' }).address };
}

export function parseProxyHeader(received: Buffer): Parsed {
  const mayBegin = ({ signature }: { signature: Buffer }): boolean =>
    signature.subarray(0, received.length).equals(received.subarray(0, signature.length));
  if (mayBegin(V1)) return parseText(received);
  if (mayBegin(V2)) return parseBinary(received);
  // Probes, and the node's check of itself, may come from a proxy's address without a header.
  return received[0] === TLS_HANDSHAKE ? { bytes: 0 } : 'invalid';
}

/**
 * Reads the PROXY header, and calls `onRead` with the socket paused and the client as its `remoteAddress`.
 * Closes the socket if the header is invalid or late.
 */
export function readProxyHeader(socket: Socket, limitMs: number, onRead: () => void): void {
  let received = Buffer.alloc(0);
  const close = (): void => void socket.destroy();
  const timer = setTimeout(close, limitMs);
  const onData = (bytes: Buffer): void => {
    received = Buffer.concat([received, bytes]);
    const header = parseProxyHeader(received);
    if (header === 'incomplete') return;
    if (header === 'invalid') return close();
    clearTimeout(timer);
    socket.pause().off('data', onData).off('end', close).unshift(received.subarray(header.bytes));
    if (header.client !== undefined) Object.defineProperty(socket, 'remoteAddress', { value: header.client });
    onRead();
  };
  socket
    .on('data', onData)
    .on('end', close)
    .on('error', close)
    .once('close', () => clearTimeout(timer));
}
