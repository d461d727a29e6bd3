/**
 * Lets test files share the ceremonies of their fleets. A fleet's ports are in its signed entry, so each
 * worker has ceremonies of its own, and a test file gets a copy of one whose ports it does not use yet.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createFleet } from '../src/operator/dev/fleet/create.ts';
import { requireParameters } from '../src/operator/local/layout.ts';
import { takePort } from '../src/operator/local/ports.ts';
import type { Mode } from '../src/operator/local/run.ts';

const FINISHED = 'finished';

/** Makes a fleet that has never run, as `createFleet` does. Outside vitest it holds a ceremony each time. */
export async function newFleet(folder: string, size: number, mode: Mode = 'pinned'): Promise<void> {
  const kept = process.env['HOLDFAST_CEREMONIES'];
  if (kept === undefined) return createFleet(folder, size, () => undefined, mode);
  const original = await originalOf(
    join(kept, `${process.env['VITEST_POOL_ID']}-${size}-${mode}-`),
    size,
    mode,
  );
  execFileSync('cp', ['-aT', original, folder]);
  for (const file of globSync(['profile.json', '*/softhsm2.conf'], { cwd: folder })) {
    const path = join(folder, file);
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(original, folder));
  }
}

async function originalOf(prefix: string, size: number, mode: Mode): Promise<string> {
  for (const parent of globSync(`${prefix}*`))
    if (existsSync(join(parent, FINISHED)) && (await takePortsOf(join(parent, 'fleet'))))
      return join(parent, 'fleet');
  const parent = mkdtempSync(prefix);
  await createFleet(join(parent, 'fleet'), size, () => undefined, mode);
  writeFileSync(join(parent, FINISHED), '');
  return join(parent, 'fleet');
}

async function takePortsOf(folder: string): Promise<boolean> {
  const { nodes, accountsPort, vaultPagePort, overTheAir } = requireParameters(folder);
  const ports = [
    ...nodes.flatMap(({ publicPort, peerPort, metricsPort }) => [publicPort, peerPort, metricsPort]),
    accountsPort,
    vaultPagePort,
    ...Object.values(overTheAir ?? {}),
  ];
  for (const port of ports) if (port !== undefined && !(await takePort(port))) return false;
  return true;
}
