/** Gives each worker ports of its own, for the fleets that its tests make (src/operator/local/ports.ts). */
import { availableParallelism } from 'node:os';

const [LOWEST = 0, BEYOND = 0] = (process.env['HOLDFAST_PORTS'] ?? '20000-32768').split('-').map(Number);
/** vitest.config.ts allows twice as many workers as there are cores, and counts them from 1. */
const ports = Math.floor((BEYOND - LOWEST) / (2 * availableParallelism() + 1));
const from = LOWEST + Number(process.env['VITEST_POOL_ID'] ?? 0) * ports;
process.env['HOLDFAST_PORTS'] = `${from}-${from + ports}`;
