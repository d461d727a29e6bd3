/**
 * People's devices for tests of the web client. Each is a new profile, with a page in it. One Chromium has
 * them all.
 */
import { buffer } from 'node:stream/consumers';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { launchBrowsers, STILL } from '../../scripts/pages/browser.ts';
import { encrypt } from '../../src/backup/format/age.ts';
import { type BackupKey, recipientOf } from '../../src/backup/format/key.ts';
import { writeTar } from '../../src/backup/format/tar/write.ts';
import type { StoreFields } from '../../src/backup/web/files/store.ts';
import { texts } from '../../src/backup/web/texts.ts';

const BUSY_MS = 120_000;

export class Devices {
  readonly #browser: Browser;
  readonly #profiles: BrowserContext[] = [];

  private constructor(browser: Browser) {
    this.#browser = browser;
  }

  static async start(): Promise<Devices> {
    return new Devices(await launchBrowsers());
  }

  async new(): Promise<Page> {
    const profile = await this.#browser.newContext(STILL);
    this.#profiles.push(profile);
    profile.setDefaultTimeout(BUSY_MS);
    return profile.newPage();
  }

  /** Closes every page, and forgets what the browser kept for it. */
  async lose(): Promise<void> {
    for (const profile of this.#profiles.splice(0)) await profile.close();
  }

  stop(): Promise<void> {
    return this.#browser.close();
  }
}

export const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
export const heading = (page: Page, name: string) =>
  page.getByRole('heading', { name, exact: true }).waitFor();

/**
 * @param has whether the browser lets pages write into folders. A picker cannot be driven, so the browser's
 *   own disk space is chosen
 */
export async function giveFolders(page: Page, has: boolean): Promise<void> {
  await page.addInitScript((chooses) => {
    window.showDirectoryPicker = chooses ? () => navigator.storage.getDirectory() : undefined;
    // As Chromium does in folders of people, and not in its own disk space.
    const make = FileSystemDirectoryHandle.prototype.getFileHandle;
    FileSystemDirectoryHandle.prototype.getFileHandle = function (name, options) {
      return /[:"*<>?|]|[.]lnk$/.test(name)
        ? Promise.reject(new TypeError('Name is not allowed.'))
        : make.call(this, name, options);
    };
  }, has);
}

/** What the page deposits after `begin` gets the votes, and is not active. Returns when it has got that far. */
export async function interruptActivation(page: Page, begin: () => Promise<unknown>): Promise<void> {
  await page.route('**/v1/activate', (route) => route.abort());
  const interrupted = page.waitForEvent('requestfailed', (request) => request.url().endsWith('/v1/activate'));
  try {
    await Promise.all([interrupted, begin()]);
  } catch (cause) {
    throw new Error(`no activation; the page says: ${await page.locator('body').ariaSnapshot()}`, { cause });
  }
}

/** The names in the browser's own disk space for this page. */
export const ownDisk = (page: Page): Promise<readonly string[]> =>
  page.evaluate(async () => {
    const names: string[] = [];
    for await (const name of (await navigator.storage.getDirectory()).keys()) names.push(name);
    return names;
  });

/** All that the page has stored in the browser, as text. */
export const storedBy = async (page: Page): Promise<string> =>
  JSON.stringify([
    await page.context().storageState({ indexedDB: true }),
    await page.evaluate(() => ({ ...sessionStorage })),
  ]);

/** An archive for this key without a record, as anybody can make one. */
export async function strangersArchive(key: BackupKey) {
  const archive = encrypt(await recipientOf(key), writeTar([]));
  return { name: 'backup.tar.age', mimeType: '', buffer: await buffer(archive) };
}

/** Fills in the form for a store. */
export async function nameStore(page: Page, store: Omit<StoreFields, 'region'>): Promise<void> {
  await page.getByLabel(texts.store.address).fill(store.address);
  await page.getByLabel(texts.store.bucket, { exact: true }).fill(store.bucket);
  await page.getByLabel(texts.store.keyId).fill(store.keyId);
  await page.getByLabel(texts.store.secret).fill(store.secret);
}

/** Types what opens the vault, or the name of a passkey: pages have one field at a time. */
export async function type(page: Page, typed: string, action: string = texts.next): Promise<void> {
  await page.locator('form :is(input, textarea)').fill(typed);
  await press(page, action);
}
