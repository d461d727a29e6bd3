/**
 * Runs `holdfast` behind coordinators that drop one kind of request, and answer that nobody refused it.
 *
 * node dropping-program.ts PATH ARGUMENTS...
 */
import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';

const [path = ''] = process.argv.splice(2, 1);
const coordinator = http
  .createServer((_, response) => response.end(JSON.stringify({ said: [], refused: [] })))
  .unref();
await once(coordinator.listen(0, '127.0.0.1'), 'listening');
const { port } = coordinator.address() as AddressInfo;

// Behind a proxy the CLI would not call `http.request`.
for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) delete process.env[name];
const { request } = http;
http.request = ((url: string, options: http.RequestOptions) =>
  url.endsWith(path)
    ? request(`http://127.0.0.1:${port}`, { ...options, agent: false })
    : request(url, options)) as typeof request;
await import(process.env['HOLDFAST_MAIN']!);
