/**
 * npm run verify-page -- [--out FILE], and npm run fleet-page: build a page into `share`, and print its
 * SHA-256.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildFleetPage, buildVerifyPage } from './build.ts';

const PROJECT = join(import.meta.dirname, '../..');
const { values, positionals } = parseArgs({ allowPositionals: true, options: { out: { type: 'string' } } });
const [name, build] = positionals.includes('fleet')
  ? (['fleet', buildFleetPage] as const)
  : (['verify', buildVerifyPage] as const);
const out = values.out ?? join(PROJECT, 'share', `${name}.html`);
const page = build(PROJECT);
mkdirSync(dirname(out), { recursive: true });
// Another command may be reading the page.
writeFileSync(`${out}.${process.pid}`, page);
renameSync(`${out}.${process.pid}`, out);
process.stdout.write(`${createHash('sha256').update(page).digest('hex')}\n`);
