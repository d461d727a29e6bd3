/** Compares what a command prints with what an operator's page shows. */
import { expect } from 'vitest';
import type { Machine } from './machines.ts';
import { codeBlocks } from './pages.ts';

/** Without what differs from run to run: digests, dates, and the widths of columns. */
const normalised = (text: string): string =>
  text
    .replace(/\d{4}-\d\d-\d\d(T[\d:.]+Z)?/g, 'DATE')
    .replace(/\b[0-9a-f]{8,}\b/g, 'HEX')
    .replace(/\s+/g, ' ')
    .trim();

/** In a page's output, "..." stands for any text. */
function expectOutput(shown: string, screen: string): void {
  const pieces = normalised(shown).split('...');
  const escaped = pieces.map((piece) => piece.trim().replace(/[^\w ]/g, '\\$&'));
  expect(normalised(screen), screen).toMatch(new RegExp(`^${escaped.join('.*')}$`));
}

/** Expects the screen to end with the page's `text` block that begins so. */
export function expectShown(page: string, start: string, screen: string): void {
  const block = codeBlocks(page, 'text').find((text) => text.startsWith(start));
  if (block === undefined) throw new Error(`${page} does not show "${start}"`);
  expectOutput(`...${block}`, screen);
}

/** Runs the line of a `console` block that begins so. @param adapt changes the addresses in the page's line */
export async function typeShown(
  machine: Machine,
  page: string,
  command: string,
  adapt = (line: string) => line,
): Promise<string> {
  const { line, output } = stepOf(page, command);
  const screen = await machine.type(adapt(line));
  expectOutput(output, screen);
  return screen;
}

function stepOf(page: string, command: string): { line: string; output: string } {
  const step = codeBlocks(page, 'console')
    .join('')
    .split(/^\$ /m)
    .find((text) => text.startsWith(command));
  if (step === undefined) throw new Error(`${page} does not show "${command}"`);
  const [line = '', ...output] = step.split('\n');
  return { line, output: output.join('\n') };
}
