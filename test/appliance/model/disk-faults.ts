/** Import it first. It lets one write of the agent, or one command of its TPM, go wrong. */
import { vi } from 'vitest';
import type { ModelHost } from './host.ts';

/** Stands between the agent's writes and the disk. */
const disk = vi.hoisted(() => ({
  write: undefined as ((text: string, put: (text: string) => void) => void) | undefined,
}));
vi.mock(import('node:fs'), async (original) => {
  const real = await original();
  const writeFileSync: typeof real.writeFileSync = (to, text, options) =>
    disk.write && typeof to === 'number'
      ? disk.write(String(text), (other) => real.writeFileSync(to, other))
      : real.writeFileSync(to, text, options);
  return { ...real, writeFileSync };
});

export const FAULTS = ['error', 'power cut', 'lost write', 'flipped bit'] as const;
type Fault = (typeof FAULTS)[number];

export const flipped = (text: string, at: number) =>
  text.slice(0, at) + String.fromCharCode(text.charCodeAt(at) ^ 1) + text.slice(at + 1);

/** Runs `work` with a fault at this step. @returns whether it came that far, and whether it succeeded */
export async function withFault(host: ModelHost, fault: Fault, step: number, work: () => Promise<unknown>) {
  let left = step + 1;
  const isSilent = fault === 'lost write' || fault === 'flipped bit';
  const strikes = () => --left === 0 || (left < 0 && fault === 'power cut');
  host.onCommand = () => {
    if (!isSilent && strikes()) throw new Error(fault);
  };
  disk.write = (text, put) => {
    if (!strikes()) return put(text);
    if (fault === 'flipped bit') put(flipped(text, 40));
    if (isSilent) return;
    if (left === 0) put(text.slice(0, 50));
    throw new Error(fault);
  };
  const isDone = await work().then(
    () => true,
    () => false,
  );
  host.onCommand = () => undefined;
  disk.write = undefined;
  return { hasStruck: left <= 0, isDone };
}
