/**
 * What axe finds wrong with a page on a phone in the dark and at a desk by day, and whether the page is cut
 * off there.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { AxeResults } from 'axe-core';
import type { Page } from 'playwright-core';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const SEEN = [
  { width: 390, colorScheme: 'dark' },
  { width: 1280, colorScheme: 'light' },
] as const;

/** @returns "rule: element" for each thing that is wrong */
export async function faultsOf(page: Page): Promise<string[]> {
  // Not as a script element: the page's content security policy would refuse it.
  if (!(await page.evaluate(() => 'axe' in globalThis))) await page.evaluate(AXE);
  const faults: string[] = [];
  for (const { width, colorScheme } of SEEN) {
    await page.setViewportSize({ width, height: 900 });
    await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
    const { violations } = await page.evaluate(() =>
      (globalThis as unknown as { axe: { run(options: object): Promise<AxeResults> } }).axe.run({
        resultTypes: ['violations'],
      }),
    );
    for (const { id, nodes } of violations)
      faults.push(...nodes.map(({ target }) => `${id}: ${target.join(' ')} (${colorScheme})`));
    const wide = await page.evaluate(() => document.documentElement.scrollWidth);
    if (wide > width) faults.push(`the page is ${wide} pixels wide in a window of ${width}`);
  }
  return faults;
}
