/** The program that was written for each release compiles against today's SDK. aliases.test.ts runs them. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, expectTypeOf, test } from 'vitest';
import type { PublicationPlace, PublicationSource } from '../../src/transparency/index.ts';
import { bindConsumer, compile, TODAY } from './consumers.ts';
import { RELEASES } from './releases.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-consumers-'));
afterAll(() => rmSync(folder, { recursive: true }));

test("the programs of all releases compile against today's SDK", async () => {
  const files = RELEASES.map(({ version }) => bindConsumer(version, TODAY, folder));
  expect(await compile(files, folder)).toBe('');
  expectTypeOf<PublicationPlace>().toEqualTypeOf<PublicationSource>();
});
