/**
 * A TLS listener goes on whatever happens to one connection, and a connection that ended takes no place any
 * more.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { connect as connectPlain, type Socket } from 'node:net';
import { connect } from 'node:tls';
import { expect, test, vi } from 'vitest';
import { anchorsOf } from '../../../src/node/server/peers/trust.ts';
import type { ListenOptions } from '../../../src/platform/tls/messages.ts';
import { tlsThread } from '../../../src/platform/tls/thread.ts';
import { credentialsOf, newFleet } from '../../node/server/http/fleet.ts';

const PLACES = 4;
const host = '127.0.0.1';

/** Echoes what comes. */
async function listen(
  bounds: Pick<ListenOptions, 'clientCertificate' | 'connectionsMax' | 'handshakeLimitMs'>,
) {
  const { fleet, nodes } = newFleet();
  const known = (await credentialsOf(nodes[0]!)).current();
  const { port, close } = await tlsThread().accept(
    { ...known, ca: await anchorsOf(fleet) },
    { address: { host, port: 0 }, ...bounds, idleLimitMs: 60_000 },
    {
      connection: (socket) => socket.on('error', () => socket.destroy()).pipe(socket),
      refusal: () => undefined,
    },
  );
  /** @returns the socket if what it sends comes back */
  const call = () =>
    new Promise<Socket | undefined>((resolve) => {
      const socket = connect({ port, host, rejectUnauthorized: false, ...known }, () => socket.write('?'));
      socket.once('data', () => resolve(socket));
      socket.on('error', () => undefined).once('close', () => resolve(undefined));
    });
  const serves = async () => (await call())?.destroy() !== undefined;
  return { port, close, call, serves };
}

test.each(['none', 'any', 'known'] as const)(
  'strangers who begin no TLS handshake, or hang up during or right after it, do not block others (client certificate: %s)',
  async (clientCertificate) => {
    const { port, close, serves } = await listen({
      clientCertificate,
      connectionsMax: PLACES,
      handshakeLimitMs: 3_000,
    });
    const hangUp = async (call: () => Socket) => {
      const gone = Array.from({ length: PLACES }, () => {
        const socket = call().on('error', () => undefined);
        return new Promise((resolve) => socket.once('close', resolve));
      });
      await Promise.all(gone);
      await expect.poll(serves, { timeout: 10_000 }).toBe(true);
    };
    await hangUp(() => {
      const socket = connect({ port, host, rejectUnauthorized: false }, () => socket.destroy());
      return socket;
    });
    await hangUp(() => {
      const socket = connectPlain(port, host, () => socket.write('\x16\x03\x01', () => socket.destroy()));
      return socket;
    });
    await hangUp(() => connectPlain(port, host));
    close();
  },
);

test('a process that has no file descriptor for a new connection keeps its existing connections', async () => {
  const { close, call, serves } = await listen({
    clientCertificate: 'none',
    connectionsMax: 100,
    handshakeLimitMs: 60_000,
  });
  const first = await call();
  const limit = (most: number) => execFileSync('prlimit', [`--pid=${process.pid}`, `--nofile=${most}:`]);
  const before = execFileSync(
    'prlimit',
    [`--pid=${process.pid}`, '--nofile', '--output=SOFT', '--noheadings'],
    { encoding: 'utf8' },
  );
  // A connection takes four descriptors here. So with one of four limits, exactly the last two are missing.
  for (const spare of [16, 17, 18, 19]) {
    const used = new Set(readdirSync('/proc/self/fd').map(Number));
    let most = 0;
    for (let free = 0; free < spare; most += 1) if (!used.has(most)) free += 1;
    limit(most);
    const held = [await call()];
    while (held.at(-1) !== undefined) held.push(await call());
    for (const socket of held) socket?.destroy();
    // To raise the limit takes descriptors, too.
    await vi.waitFor(() => limit(Number(before)), { timeout: 10_000 });
  }
  expect(await Promise.race([tlsThread().died, 'lives'])).toBe('lives');
  expect([first?.destroyed, await serves()]).toEqual([false, true]);
  first?.destroy();
  close();
});
