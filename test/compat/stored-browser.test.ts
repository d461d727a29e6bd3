/** Today's web client reads what each release kept in Chromium. Release 0.1 had no web client. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { inBrowser } from './stored-browser.ts';
import { releasesWith, unpack } from './stored-fixtures.ts';

test.each(releasesWith('browser', '0.2'))(
  "the browser's client key, pending operations, known fleet and settings of $version are kept",
  async ({ version }) => {
    const folder = unpack(version, 'browser');
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const kept = JSON.parse(readFileSync(join(folder, 'kept.json'), 'utf8'));
    expect(
      await inBrowser(join(import.meta.dirname, '../..'), join(folder, 'profile'), 'read', undefined),
    ).toEqual(kept);
  },
);
