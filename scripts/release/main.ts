/**
 *   npm run release -- [--out DIR] [--commit REV]
 *
 * Builds the release of a commit: DIR/holdfast-VERSION-PLATFORM.tar. The same lock file, runtime and compiler
 * (named in its manifest) give the same bytes on every machine. Prints its measurements. `holdfast release
 * sign` signs it, on another machine (docs/operate/releases.md).
 */
import { createWriteStream, mkdirSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { parseArgs } from 'node:util';
import { collect, packRelease } from '../../src/node/release/archive.ts';
import { CORE_FILE, measureCore } from '../../src/node/release/core-files.ts';
import { formatManifest, measure } from '../../src/node/release/manifest.ts';
import { stage } from './stage.ts';

const { values } = parseArgs({
  options: {
    out: { type: 'string', default: 'dist' },
    commit: { type: 'string', default: 'HEAD' },
    work: { type: 'string', default: tmpdir() },
  },
});
const say = (what: string) => process.stderr.write(`release: ${what}\n`);

using temporary = mkdtempDisposableSync(join(resolve(values.work), 'holdfast-release-'));
const work = temporary.path;
const { root, facts } = await stage(values.commit, work, say);
const manifest = collect(root, facts);
mkdirSync(values.out, { recursive: true });
const file = join(values.out, `holdfast-${facts.version}-${facts.platform}.tar`);
await pipeline(packRelease(root, manifest), createWriteStream(file));
const measurement = measure(Buffer.from(formatManifest(manifest)));
const coreMeasurement = measureCore(readFileSync(join(root, CORE_FILE)), manifest.files);
say(`${manifest.files.length} files`);
say('next: name it as "release" in the deployment file');
process.stdout.write(`${JSON.stringify({ file, measurement, coreMeasurement, commit: facts.commit })}\n`);
