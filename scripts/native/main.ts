/** npm run native: writes the script, the types and the methods of the Kotlin and Swift packages. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { generatedFiles } from './files.ts';

const ROOT = join(import.meta.dirname, '../..');

for (const [path, text] of Object.entries(generatedFiles(ROOT))) {
  mkdirSync(dirname(join(ROOT, path)), { recursive: true });
  writeFileSync(join(ROOT, path), text);
}
