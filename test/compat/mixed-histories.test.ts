/**
 * Release 0.5 and today's SDK share one history, and one device's state.
 * @needs releases
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { memoryTexts } from '../../src/client/device-state/versioned-json.ts';
import type * as Sdk from '../../src/client/history/index.ts';
import { fileItem } from '../../src/client/history/node/index.ts';
import { newFolder } from '../client/history/samples.ts';
import { contentOf, database, KEY, photo, restored, Site } from '../client/history/site.ts';
import { commitOf } from './releases.ts';

const checkout = String(
  execFileSync(join(import.meta.dirname, '../../scripts/checkout-release'), [commitOf('0.5')]),
).trim();
const release: typeof Sdk = createRequire(import.meta.url)(join(checkout, 'src/client/history/node/main.ts'));

it.each([1, 2] as const)(
  'a history in format %i continues without a new upload, and release 0.5 neither harms nor misreads it',
  async (format) => {
    const site = new Site();
    const state = memoryTexts();
    const old = release.openHistory({ storage: site.storage, key: KEY, state });
    const path = join(newFolder(), 'photo');
    const large = photo(1, 900_000);
    writeFileSync(path, large.data);
    await old.backup([database(1), large]);
    const made = await site
      .device({ state, format })
      .backup([database(2), fileItem(large.name, path, { version: '1' })]);
    expect(made).toMatchObject({ isDefault: true, rivals: [] });
    expect(made.uploadedBytes).toBeLessThan(150_000);

    const content = contentOf([database(2), large]);
    if (format === 1) expect(await restored(await old.open())).toEqual(content);
    else await expect(old.open()).rejects.toMatchObject({ code: 'storage-unfaithful' });
    await old.backup([]);
    await old.prune({ keep: 2 });
    expect(await site.restored()).toEqual(content);
  },
);

it("today's prune keeps a snapshot of release 0.5 that the next one does not descend from", async () => {
  const site = new Site();
  const old = release.openHistory({ storage: site.storage, key: KEY });
  const { id } = await old.backup([photo(1)]);
  for (const _ of [1, 2]) await old.backup([photo(2)]);
  for (const _ of [1, 2]) await site.device().prune({ keep: 1 });
  expect(await site.device().list()).toMatchObject([{ isDefault: true }, { id }]);
});
