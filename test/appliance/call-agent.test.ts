/** Tests that nothing is sent to an appliance without TLS, and that a call to a silent host ends. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { agentStatus, callAgent } from '../../src/appliance/operator-client/client.ts';

async function silentHost() {
  const received: Buffer[] = [];
  const server = createServer((socket) =>
    socket.on('data', (bytes: Buffer) => received.push(bytes)).on('error', () => undefined),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, received };
}

test.each(['http://', 'HTTP://', 'ws://', ''])(
  'nothing is sent to an address that begins with "%s"',
  async (scheme) => {
    const { address, received } = await silentHost();
    const call = callAgent({ url: scheme + address, silenceMs: 200 }, '/v1/status', agentStatus, {
      share: 'secret',
    });
    await expect(call).rejects.toThrow('must begin with https://');
    expect(received).toEqual([]);
  },
);

test('a host that does not answer the TLS handshake is unreachable', async () => {
  const url = `https://${(await silentHost()).address}`;
  await expect(callAgent({ url, silenceMs: 200 }, '/v1/status', agentStatus)).rejects.toMatchObject({
    code: 'unreachable',
    message: expect.stringContaining('it is silent'),
  });
});
