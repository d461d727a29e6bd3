/** A node that nobody can connect to finds that out by itself. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { afterAll, expect, it, vi } from 'vitest';
import { startSelfCheck } from '../../src/node/server/monitoring/self-check.ts';
import { freePorts } from '../../src/operator/local/ports.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-hearing-'));
afterAll(() => rmSync(folder, { recursive: true }));

function certificate() {
  const [key, cert] = [join(folder, 'key.pem'), join(folder, 'cert.pem')];
  const kind = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes', '-subj', '/CN=node'];
  execFileSync('openssl', ['req', '-x509', ...kind, '-keyout', key, '-out', cert], { stdio: 'pipe' });
  return { key: readFileSync(key), cert: readFileSync(cert) };
}

const listening = (server: Server, port: number) =>
  new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));

it("a node's self-check reports that no client can connect, and why, until handshakes succeed again", async () => {
  const deaf = createServer((socket) => socket.destroy());
  const [port = 0] = await freePorts(1);
  await listening(deaf, port);
  const logEvent = vi.fn();
  const hearing = startSelfCheck({ host: '127.0.0.1', port }, logEvent, 100);
  await vi.waitFor(() => expect(hearing.deaf()).toEqual(expect.any(String)), { timeout: 60_000 });
  expect(logEvent.mock.calls).toEqual([['deaf', { why: hearing.deaf() }]]);
  await new Promise((resolve) => deaf.close(resolve));

  const well = createTlsServer(certificate());
  await listening(well, port);
  await vi.waitFor(() => expect(hearing.deaf()).toBeUndefined(), { timeout: 60_000 });
  expect(logEvent).toHaveBeenLastCalledWith('hears-again', {});
  await hearing.stop();
  await new Promise((resolve) => well.close(resolve));
});
