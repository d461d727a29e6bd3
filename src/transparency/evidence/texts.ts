/** Texts that the page, VERIFY.txt and the feed share. */
import { escapeInvisible } from '#protocol/base';
import type { FleetEntry } from '#protocol/fleet';
import { describeSoftwareTokens, hasDevelopmentFleet } from '../audit/software-tokens.ts';

const DEVELOPMENT =
  'THIS IS A DEVELOPMENT FLEET. It keeps its keys in software, which protects nothing: anyone with access to the machine has every key. It is published so that publishing can be tried. Do not trust it with a backup.';

/** A warning about a fleet's simulated or software tokens, which readers see first. */
export interface TokenNotice {
  /** A short form for page titles. */
  readonly label: string;
  readonly text: string;
}

export function tokenNoticeOf(entry: FleetEntry): TokenNotice | undefined {
  if (hasDevelopmentFleet(entry)) return { label: 'DEVELOPMENT', text: DEVELOPMENT };
  const text = describeSoftwareTokens(entry);
  return text === undefined ? undefined : { label: 'software tokens', text };
}

export const labelled = (title: string, notice: TokenNotice | undefined): string =>
  notice ? `${title} (${notice.label})` : title;

export const ABOUT_PAGE =
  'A page that the audited party serves proves less than the command run from elsewhere: anyone who can replace the evidence can also replace the page that checks it. Take the page from a publication whose digest you know, or better run "holdfast verify BUNDLE --root root.json" from a copy of the program that you did not get here.';

/** The warning for a publication without the operator's signature. */
export const UNSIGNED =
  'NOBODY SIGNED THE LIST: this was published without the operator\'s key. What follows from the bundle is checked by its own signatures; these pages, certificates and transcripts rest on the list alone. So "holdfast verify" says that it could not tell.';

const WIDTH = 110;

/**
 * Replaces control characters. (Attack: a line feed in an entry's text adds a line of its own, such as an
 * expected output.)
 */
export function oneLine(text: string): string {
  return escapeInvisible(text.replace(/\p{Cc}/gu, ' '));
}

/**
 * Wraps text without indenting any line. (Attack: spaces in a name indent the rest of it, so that it looks
 * like a command to run.)
 */
export function wrapped(text: string): readonly string[] {
  const lines: string[] = [];
  for (const word of oneLine(text).split(/\s+/)) {
    const last = lines.at(-1);
    if (last === undefined || last.length + 1 + word.length > WIDTH) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
