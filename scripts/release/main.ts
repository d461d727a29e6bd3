/**
 *   npm run release -- [--out DIR] [--commit REV]
 *
 * Builds the release of a commit: DIR/holdfast-VERSION-PLATFORM.tar. The same lock file, runtime and compiler
 * (named in its manifest) give the same bytes on every machine. Prints its measurements. `holdfast release
 * sign` signs it, on another machine (docs/operate/upgrade.md). If DIR has another release under that name, the new
 * one gets a longer name, because a fleet may still run the other.
 */
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { collect } from '../../src/node/release/archive.ts';
import { CORE_FILE, measureCore } from '../../src/node/release/core-files.ts';
import { formatManifest, measure } from '../../src/node/release/manifest.ts';
import { saveArchive } from './save.ts';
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
const file = await saveArchive(root, manifest, values.out);
const measurement = measure(Buffer.from(formatManifest(manifest)));
const coreMeasurement = measureCore(readFileSync(join(root, CORE_FILE)), manifest.files);
say(`${manifest.files.length} files`);
say('next: name it as "release" in the deployment file');
process.stdout.write(`${JSON.stringify({ file, measurement, coreMeasurement, commit: facts.commit })}\n`);
