/** Finds and reads the pages of the manual. */
import { globSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

export const ROOT = join(import.meta.dirname, '../..');

/** All pages but those that TypeDoc writes, by their paths from the root. */
export const PAGES: readonly string[] = globSync(['*.md', 'docs/**/*.md', 'softhsm/*.md'], { cwd: ROOT })
  .filter((page) => !page.startsWith('docs/api/'))
  .sort();

/** @param page its path from the root, or the absolute path of a page of another release */
export const readPage = (page: string): string => readFileSync(resolve(ROOT, page), 'utf8');

/** The text under a heading of the second level, with its subsections. */
export function chapterOf(page: string, heading: string): string {
  const chapter = readPage(page)
    .split(/^## /m)
    .find((text) => text.startsWith(`${heading}\n`));
  if (chapter === undefined) throw new Error(`${page} has no heading "## ${heading}"`);
  return chapter;
}

/**
 * The contents of a page's fenced code blocks in one language.
 * @param chapter only those under this heading of the second level
 */
export function codeBlocks(page: string, language: string, chapter?: string): string[] {
  const text = chapter === undefined ? readPage(page) : chapterOf(page, chapter);
  const fenced = new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, 'gms');
  return [...text.matchAll(fenced)].map(([, code = '']) => code);
}

/** The text under the heading that begins so. */
export const sectionOf = (page: string, heading: string): string =>
  readPage(page)
    .split(/^#+ /m)
    .find((text) => text.startsWith(heading)) ?? '';

/** Joins each line that ends with a backslash to the next line, as a shell does. */
const joinContinuations = (code: string): string => code.replace(/ *\\\n */g, ' ');

/** The commands in the shell blocks of some Markdown, each on one line. */
export const commandsIn = (text: string): string[] =>
  [...text.matchAll(/^```sh\n(.*?)\n```$/gms)].flatMap(([, code = '']) =>
    joinContinuations(code).split('\n'),
  );

/** The commands in a page's shell blocks, under the heading that begins so. */
export function commandsUnder(page: string, heading: string): string[] {
  const commands = commandsIn(sectionOf(page, heading));
  if (commands.length === 0) throw new Error(`${page} has no commands under "${heading}"`);
  return commands;
}

/** The command between backticks that begins so. */
export const inlineCommand = (page: string, start: string): string =>
  new RegExp(`\`(${start}[^\`]*)\``).exec(readPage(page))?.[1] ?? 'false';

/** The first command in an indented code block that begins so. */
export function indentedCommand(page: string, start: string): string {
  const command = new RegExp(`^ {4,}(${start}.*)$`, 'm').exec(joinContinuations(readPage(page)))?.[1];
  if (command === undefined) throw new Error(`${page} has no command that begins with "${start}"`);
  return command;
}

/** The anchor that GitHub and GitLab make of a heading. */
const anchorOf = (heading: string): string =>
  heading
    .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\- _]/gu, '')
    .replaceAll(' ', '-');

const withoutCode = (markdown: string): string => markdown.replace(/```.*?```/gs, '');

export const anchorsIn = (markdown: string): string[] =>
  [...withoutCode(markdown).matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) => anchorOf(heading));

export const linksIn = (page: string): string[] =>
  [...withoutCode(readPage(page)).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
