/** Finds ports for a new fleet that are free, and that the kernel does not give to outgoing connections. */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { fail } from '#protocol/base';

/**
 * Linux gives the ports from 32768 on to outgoing connections (net.ipv4.ip_local_port_range). HOLDFAST_PORTS
 * sets another range, so that programs that make fleets at the same time do not choose the same ports.
 */
const [LOWEST = 0, BEYOND = 0] = (process.env['HOLDFAST_PORTS'] ?? '20000-32768').split('-').map(Number);
/**
 * Ports that this process has tried already. A port that it handed out would look free while its program is down.
 */
const allocated = new Set<number>();

/**
 * Chooses the ports of a new fleet.
 * @param first the first of consecutive ports. Without it, any free ports are chosen.
 * @throws as `freePorts`
 */
export async function choosePorts(count: number, first?: number): Promise<number[]> {
  return first === undefined ? freePorts(count) : Array.from({ length: count }, (_, i) => first + i);
}

/**
 * Finds this many free ports.
 * @throws `configuration` if too few ports are free
 */
export async function freePorts(count: number): Promise<number[]> {
  const found: number[] = [];
  const begin = randomInt(LOWEST, BEYOND);
  for (let i = 0; found.length < count; i += 1) {
    const port = LOWEST + ((begin - LOWEST + i) % (BEYOND - LOWEST));
    if (i >= BEYOND - LOWEST)
      fail('configuration', 'there are not enough free ports on this machine', {
        from: LOWEST,
        to: BEYOND - 1,
      });
    if (await takePort(port)) found.push(port);
  }
  return found;
}

/**
 * Reserves a port for this process.
 * @returns false if the port is in use, or was handed out before
 */
export async function takePort(port: number): Promise<boolean> {
  if (allocated.has(port)) return false;
  allocated.add(port);
  return isFree(port);
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => server.close(() => resolve(true)));
  });
}
