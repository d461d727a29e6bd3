/** What differs from the production guide when its hosts are on one machine. */
import { expect } from 'vitest';
import type { Host } from './host.ts';

const metricsPort = (ports: readonly number[], site: number) => ports[(2 * ports.length) / 3 + site];

/** @param ports three free ones for each site: first all for clients, then for peers, then for metrics */
export function moveToLoopback(sites: readonly object[], ports: readonly number[]): void {
  for (const [i, site] of sites.entries())
    Object.assign(site, {
      url: `https://localhost:${ports[i]}`,
      peer: `127.0.0.1:${ports[ports.length / 3 + i]}`,
      metrics: `127.0.0.1:${metricsPort(ports, i)}`,
      node: { public: { host: '127.0.0.1' }, peer: { host: '127.0.0.1' } },
    });
}

export async function untilAllVote(hosts: readonly Host[], ports: readonly number[]): Promise<void> {
  for (const [i, host] of hosts.entries()) {
    const ready = () =>
      fetch(`http://127.0.0.1:${metricsPort(ports, i)}/ready`).then((answer) => answer.text(), String);
    try {
      await expect.poll(ready, { timeout: 180_000 }).toMatch(/^\{"ready":true.*"membership":"voting"/);
    } catch (cause) {
      throw new Error(await host.type('journalctl --lines=40 | cat'), { cause });
    }
  }
}

/** Waits until node-1 was replaced so often, and its spare has all shares. */
export async function untilSpareIsCurrent(ports: readonly number[], incarnation: number): Promise<void> {
  const shares = () => fetch(`http://127.0.0.1:${ports[7]}/shares`).then((answer) => answer.json());
  const current = expect.objectContaining({ name: 'node-1', incarnation, hasSpare: true, lacking: 0 });
  await expect
    .poll(shares, { timeout: 120_000 })
    .toMatchObject({ spares: expect.arrayContaining([current]) });
}
