/** Shows a page as a person with a small phone and large text sees it, for tests and screenshots. */
import type { Page } from 'playwright-core';

const NARROW = { width: 320, height: 640 };

/** Runs `look` while the browser's text size is doubled, as by its own setting. */
export async function withLargeText<T>(page: Page, look: () => Promise<T>): Promise<T> {
  // It stays attached, because the end of any session also removes a test's virtual security key.
  const browser = await page.context().newCDPSession(page);
  const setSize = (standard: number) => browser.send('Page.setFontSizes', { fontSizes: { standard } });
  await setSize(32);
  await page.setViewportSize(NARROW);
  await page.waitForFunction(() => getComputedStyle(document.documentElement).fontSize === '32px');
  try {
    return await look();
  } finally {
    await setSize(16);
  }
}

/** Takes a picture of the whole page. `fullPage` would not do, because it resets the text size. */
export function pictureWithLargeText(page: Page, path: string): Promise<unknown> {
  return withLargeText(page, async () => {
    const height = await page.evaluate(() => document.documentElement.scrollHeight);
    await page.setViewportSize({ ...NARROW, height });
    return page.screenshot({ path });
  });
}
