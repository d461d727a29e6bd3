/**
 * Writes the list of the names that programs can use in a new release, from that release's own code. First add
 * it to docs/reference/compatibility.md. A list is never written twice: today's code must meet it, and not
 * the other way round.
 *
 *   node scripts/freeze-names.ts VERSION
 */

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { changesFile, freeze } from '../test/compat/names/frozen.ts';
import { namesIn } from '../test/compat/names/list.ts';
import { commitOf } from '../test/compat/releases.ts';

const [version = ''] = process.argv.slice(2);
const commit = commitOf(version);
const file = changesFile(version);
if (existsSync(file)) {
  console.error(`${file} is frozen. If a test misses one of its names, bring the name back as an alias.`);
  process.exit(1);
}

const checkout = join(import.meta.dirname, 'checkout-release');
const root = execFileSync(checkout, [commit], {
  encoding: 'utf8',
  stdio: ['ignore', 'pipe', 'inherit'],
}).trim();
// Describing each type only at its shortest path keeps the list small.
const described = new Set<number>();
const names = namesIn(root, (path, { id }) => {
  const isNew = !described.has(id) || /^\S+ \S+ \w+(<[\w-]+>)?$/.test(path);
  described.add(id);
  return isNew;
});
freeze(version, names);
console.log(file);
