/** One person's storage, and their devices: each is a browser's profile with the app of app-program.ts. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import type { BrowserContext } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { memoryStorage } from '../../../src/client/history.ts';
import { memoryTexts, openBackupAccount } from '../../../src/client/index.ts';
import type { Design } from './app-program.ts';
import { openTab, serverOf, type Tab } from './server.ts';

export class Site {
  readonly objects = new Map<string, Uint8Array>();
  readonly storage = memoryStorage(this.objects);
  readonly key = this.accountInNode().newPrintedKey();
  origin = '';
  /** Each request to the storage waits for this. */
  gate: Promise<unknown> | undefined;
  readonly #newProfile: () => Promise<BrowserContext>;

  private constructor(newProfile: () => Promise<BrowserContext>) {
    this.#newProfile = newProfile;
  }

  static async start(newProfile: () => Promise<BrowserContext>): Promise<Site> {
    const site = new Site(newProfile);
    const server = serverOf(site.storage, () => site.gate).listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    site.origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return site;
  }

  accountInNode() {
    const stores = { storage: memoryTexts(), keyStore: memoryTexts() };
    return openBackupAccount({ userId: 'dana', remote: this.storage, verifyPerson: () => true, ...stores });
  }

  /** Opens the app in a new profile, and gives it the person's key. */
  async device(design: Design): Promise<Tab> {
    const profile = await this.#newProfile();
    onTestFinished(() => profile.close());
    const tab = await openTab(await profile.newPage(), this.origin, design);
    const result = await (this.objects.size === 0 ? tab.turnOn(this.key) : tab.unlock(this.key));
    expect(result).toMatchObject({ kind: 'done' });
    return tab;
  }

  async secondTab({ page }: Tab, design: Design): Promise<Tab> {
    return openTab(await page.context().newPage(), this.origin, design);
  }

  /** Closes the tab, and opens the app in a new one. */
  async reopen({ page }: Tab, design: Design): Promise<Tab> {
    const next = await page.context().newPage();
    await page.close();
    return openTab(next, this.origin, design);
  }
}
