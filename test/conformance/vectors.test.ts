/**
 * The vectors for clients in other languages match our code. If `npm run conformance` changes them, find out
 * why.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { textOf, VECTORS } from '../../scripts/conformance/vectors.ts';

const FOLDER = join(import.meta.dirname, '../../conformance');

test('the folder of test vectors contains exactly the expected files', () => {
  expect(readdirSync(FOLDER).sort()).toEqual(Object.keys(VECTORS).sort());
});

test('docs/spec/client.md names each file of vectors', () => {
  const document = readFileSync(join(FOLDER, '../docs/spec/client.md'), 'utf8');
  const table = document.slice(document.indexOf('| step | vectors |'), document.indexOf('This page uses'));
  const named = [...table.matchAll(/`([a-z-]+)`/g)].map(([, name]) => `${name}.json`);
  expect(named.sort()).toEqual(Object.keys(VECTORS).sort());
});

test.each(Object.entries(VECTORS))('the vectors in %s are what our code computes', async (name, make) => {
  expect(await textOf(make)).toBe(readFileSync(join(FOLDER, name), 'utf8'));
});
