/** Closes a tab before each change of a file that a backup or a restore makes. */
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { launchBrowsers } from '../../../scripts/pages/browser.ts';
import { openHistory } from '../../../src/client/history.ts';
import { stride } from '../../sweep.ts';
import { Site } from './site.ts';

vi.setConfig({ testTimeout: 1_800_000, hookTimeout: 300_000 });

const ANY_CHANGE = '^(move|create|removeEntry|getFileHandle .* true)';

let browser: Browser;
beforeAll(async () => {
  browser = await launchBrowsers();
});
afterAll(() => browser?.close());

/** Joins all that the storage has as replaced data. */
async function replacedDataOf(site: Site): Promise<string> {
  const account = site.accountInNode();
  await account.unlock({ key: site.key });
  const history = openHistory({ key: `${await account.exportKey()}`, storage: site.storage });
  const contents: Uint8Array[] = [];
  for (const { id } of (await history.list()).filter(({ isReplaced }) => isReplaced)) {
    const snapshot = await history.open({ id });
    for (const { name } of snapshot.items) contents.push(await snapshot.read(name));
  }
  return Buffer.concat(contents).toString();
}

describe.each(['opfs', 'opfs-sahpool', 'dexie'] as const)('with %s', (kind) => {
  it('the next tab has the old data or the restored data, finishes the restore, and saves what it replaces', async () => {
    const site = await Site.start(() => browser.newContext());
    let tab = await site.device({ kind });
    await tab.add('saved');
    await tab.shoot('1.jpg', 'saved');
    await tab.backUp();
    const [{ id = '' } = {}] = await tab.devices();
    for (let step = kind.length % 11, isStopped = true; isStopped; step += stride(11)) {
      await tab.add(`note ${step}.`);
      await tab.shoot('1.jpg', `photo ${step}.`);
      isStopped = (await tab.stopRestoreBefore(ANY_CHANGE, step, id)) === 'stopped';
      tab = await site.reopen(tab, { kind });
      expect([['saved'], ['saved', `note ${step}.`]], `step ${step}`).toContainEqual(await tab.notes());
      expect(await tab.restore(id), `step ${step}`).toMatchObject({ kind: 'done' });
      expect([await tab.notes(), await tab.photos()], `step ${step}`).toEqual([
        ['saved'],
        { '1.jpg': 'saved' },
      ]);
      const replaced = await replacedDataOf(site);
      expect(
        [replaced.includes(`note ${step}.`), replaced.includes(`photo ${step}.`)],
        `step ${step}`,
      ).toEqual([true, true]);
    }
  });

  it('the next tab backs up, and the device still has one backup', async () => {
    const site = await Site.start(() => browser.newContext());
    let tab = await site.device({ kind });
    const notes: string[] = [];
    for (let step = kind.length % 13, isStopped = true; isStopped; step += stride(13)) {
      notes.push(`note ${step}`);
      await tab.add(`note ${step}`);
      isStopped = (await tab.stopBackupBefore(ANY_CHANGE, step)) === 'stopped';
      tab = await site.reopen(tab, { kind });
      expect([await tab.backUp(), await tab.devices()], `step ${step}`).toMatchObject([
        { kind: 'done' },
        [{}],
      ]);
    }
    const next = await site.device({ kind });
    await next.restore();
    expect(await next.notes()).toEqual(notes);
  });
});
