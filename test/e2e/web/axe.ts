/**
 * What axe finds wrong with a page on a phone in the dark and at a desk by day, and whether the page is cut
 * off there, or with large text on a small phone.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { AxeResults } from 'axe-core';
import type { Page } from 'playwright-core';
import { withLargeText } from '../../../scripts/pages/large-text.ts';

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const SEEN = [
  { width: 390, colorScheme: 'dark' },
  { width: 1280, colorScheme: 'light' },
] as const;

/** Runs in the page. Finds what is off the screen, and the words that are broken or stick out of their box. */
async function layoutFaults(): Promise<string[]> {
  await new Promise((painted) => requestAnimationFrame(() => requestAnimationFrame(painted)));
  const { scrollWidth, clientWidth } = document.documentElement;
  const faults = scrollWidth > clientWidth ? [`with large text, the page is ${scrollWidth} pixels wide`] : [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const text = texts.currentNode as Text;
    const parent = text.parentElement as HTMLElement;
    if (!parent.checkVisibility() || parent.closest('code, pre, script, .file-name, .unseen')) continue;
    const box = parent.closest('button, .button, .badge, .notice, .verdict, .card')?.getBoundingClientRect();
    // Addresses, names of files and codes are no words, and may break anywhere.
    for (const { 0: word, index } of text.data.matchAll(/(?<!\S)\p{L}+(?=[.,:?]?(\s|$))/gu)) {
      const range = new Range();
      range.setStart(text, index);
      range.setEnd(text, index + word.length);
      const lines = new Set([...range.getClientRects()].map(({ top }) => top));
      const { left, right } = range.getBoundingClientRect();
      if (lines.size > 1) faults.push(`with large text, "${word}" is broken`);
      if (box && (left < box.left || right > box.right)) faults.push(`with large text, "${word}" sticks out`);
    }
  }
  return faults;
}

/** @returns "rule: element" for each thing that is wrong */
export async function faultsOf(page: Page): Promise<string[]> {
  // Not as a script element: the page's content security policy would refuse it.
  if (!(await page.evaluate(() => 'axe' in globalThis))) await page.evaluate(AXE);
  const faults = await withLargeText(page, () => page.evaluate(layoutFaults));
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
