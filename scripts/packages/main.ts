/**
 *   npm run packages -- [--out DIR] [--only NAME]
 *   npm run packages -- --unpacked DIR
 *
 * Builds the npm packages: DIR/holdfast-client-VERSION.tgz, holdfast-verify-VERSION.tgz and
 * holdfast-VERSION.tgz. The same sources give the same bytes on every machine. It does not publish them: use
 * `npm publish FILE`. With --only it builds the package of that name. With --unpacked it builds only `holdfast`,
 * into an empty folder.
 */
import { createHash } from 'node:crypto';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildPackage, packPackage } from './build.ts';
import { type PackagePlan, packages, planOf } from './packages.ts';

const { values } = parseArgs({
  options: {
    out: { type: 'string', default: 'dist' },
    only: { type: 'string' },
    unpacked: { type: 'string' },
  },
});

function pack(plan: PackagePlan): void {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'holdfast-package-'));
  const folder = temporary.path;
  process.stderr.write(`packages: ${plan.name}\n`);
  const file = packPackage(buildPackage(plan, folder), resolve(values.out));
  const sha256 = createHash('sha256').update(readFileSync(file)).digest('hex');
  process.stdout.write(`${JSON.stringify({ name: plan.name, file, sha256 })}\n`);
}

if (values.only !== undefined) pack(planOf(values.only));
else if (values.unpacked === undefined) packages.forEach(pack);
else buildPackage(planOf('holdfast'), resolve(values.unpacked));
