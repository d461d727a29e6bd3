/** Tests the manual's low-level samples, and the example messenger. */
import { readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { memoryTexts } from '../../../src/client/index.ts';
import { Phone } from './marked.ts';
import { importChapter, importSample } from './samples.ts';
import { KEY, noise, Site } from './site.ts';

it('the example messenger keeps its snapshot during a restore, and gives advice if the quota is full', async () => {
  const app = await importSample(readFileSync('examples/messenger.ts', 'utf8'));
  const site = new Site();
  const phone = new Phone(site);
  const backUp = (restoring: boolean, history = phone.history) => {
    phone.marks.push(crypto.randomUUID());
    return app.backUp(history, noise('database', 500), new Map(), phone.marks, restoring, () => {});
  };
  await backUp(false);
  const { id } = await app.restore(phone.history);
  for (let count = 0; count < 8; count += 1) await backUp(true);
  expect((await app.restore(phone.history, id)).id).toBe(id);
  const full = site.device({ ...phone.options, storage: site.withQuota(site.bytes()) });
  await expect(backUp(false, full)).rejects.toThrow('Get more space');
});

it('the low-level samples of the manual back up and restore', async () => {
  const texts = memoryTexts();
  vi.stubGlobal('localStorage', texts);
  onTestFinished(() => void vi.unstubAllGlobals());
  const { historyOf, backUp, restore } = await importChapter('vault', 'Histories');
  const site = new Site();
  const history = historyOf(site.vault, KEY, site.storage);
  const items = ['messages.db', 'cat.jpg'].map((name) => ({ name, data: noise(name, 100) }));
  expect(await backUp(history, items, [crypto.randomUUID()])).toMatchObject({ isDefault: true });
  const { messages, photo } = await restore(history);
  const restored = [Buffer.from(messages), await buffer(photo('cat.jpg'))];
  expect(restored).toEqual(items.map(({ data }) => data));
});
