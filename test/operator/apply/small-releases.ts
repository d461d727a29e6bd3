/** Builds archives of small releases that differ in a few files. */
import { createWriteStream, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { collect, packRelease } from '../../../src/node/release/archive.ts';
import { formatManifest, type Manifest, measure } from '../../../src/node/release/manifest.ts';
import { FACTS, layOut } from '../../node/release/small.ts';

export const DEPLOY = join(import.meta.dirname, '../../../deploy');

export interface SmallRelease {
  readonly root: string;
  readonly manifest: Manifest;
  readonly file: string;
  readonly measurement: string;
  /** The name of its folder on a machine. */
  readonly name: string;
}

/** @param changes the contents of files by their paths. `null` removes a file, and a script is executable. */
export async function smallRelease(
  parent: string,
  changes: Readonly<Record<string, string | Uint8Array | null>> = {},
  version = FACTS.version,
): Promise<SmallRelease> {
  const folder = mkdtempSync(join(parent, 'build-'));
  const root = layOut(folder);
  for (const [path, content] of Object.entries(changes)) {
    rmSync(join(root, path), { force: true });
    if (content === null) continue;
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content, { mode: String(content).startsWith('#!') ? 0o755 : 0o644 });
  }
  const manifest = collect(root, { ...FACTS, version });
  const file = join(folder, 'release.tar');
  await pipeline(packRelease(root, manifest), createWriteStream(file));
  const measurement = measure(Buffer.from(formatManifest(manifest)));
  return { root, manifest, file, measurement, name: `${version}-${measurement.slice(0, 12)}` };
}
