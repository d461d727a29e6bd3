/** Serves a built site on loopback. VitePress's own preview would listen on all interfaces. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import express from 'express';

/** @param port by default a free one. Vite's usual port belongs to examples/react, which may be running. */
export async function serveSite(
  folder: string,
  base: string,
  port = 0,
): Promise<{ url: string; server: Server }> {
  const server = createServer(express().use(base, express.static(folder))).listen(port, '127.0.0.1');
  await once(server, 'listening');
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${base}`, server };
}
