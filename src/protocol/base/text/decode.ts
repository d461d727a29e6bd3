/**
 * Cleans up text that people type, paste or save with an editor. A node's core loads this file, so it imports
 * no package. byte-order-mark.ts chooses the encoding for all other programs.
 */
import { fail, HoldfastError } from '../errors.ts';

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  ENOTDIR: 'there is no such file',
  EACCES: 'permission denied',
  EISDIR: 'it is a folder',
  EBADF: 'it is not open for reading',
};

/** @param error of the operating system */
export function refuseUnreadable(name: string, error: unknown): never {
  const cause = (error as { readonly code?: string }).code ?? 'unknown';
  return fail('configuration', `${name} cannot be read: ${REASONS[cause] ?? cause}`, { cause }, error);
}

/** Runs `parse`, and rethrows its HoldfastError with the code `configuration`: the file must be corrected. */
export function asConfiguration<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof HoldfastError
      ? new HoldfastError('configuration', error.message, error.evidence, error.cause)
      : error;
  }
}

/** A character of a script or an emoji that needs joiners and selectors, as Persian and Hindi do. */
const JOINING = String.raw`(?![\p{Nd}\p{DI}\p{Cf}])[^\p{sc=Latin}\p{sc=Common}]|\p{Extended_Pictographic}|\p{Emoji_Modifier}`;
/** Joiners, variation selectors, and the tags of flags. */
const JOINERS = String.raw`[\u180b-\u180f\u200c\u200d\p{Variation_Selector}\u{e0020}-\u{e007f}]`;
const INVISIBLE = new RegExp(String.raw`((?:${JOINING})${JOINERS}+|\ufe0f\u20e3)|[\p{DI}\p{Cf}]`, 'gu');

/**
 * Removes the invisible marks that come along when text is copied: direction marks, zero-width spaces, soft
 * hyphens and the like. It keeps those that a keyboard types as part of a word or an emoji.
 */
export function withoutInvisible(text: string): string {
  return text.replace(INVISIBLE, '$1');
}

/** Normalises line endings to LF. */
export const withLineFeeds = (text: string): string => text.replace(/\r{1,2}\n|\r/g, '\n');

/**
 * Decodes the text of a file, drops its byte order mark, and normalises line endings to LF.
 * @param name the subject of error messages, such as "the file"
 * @throws `malformed`, which never quotes the text
 */
export function decodeAs(encoding: string, bytes: Uint8Array, name: string): string {
  const refuse = (): never =>
    fail('malformed', `${name} is not ${encoding.toUpperCase()} text: save it as UTF-8`);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return refuse();
  }
  // Refuse zero bytes. They are valid UTF-8, so UTF-16 without a byte order mark would be misread silently.
  return text.includes('\0') ? refuse() : withLineFeeds(text);
}

/**
 * Returns the lines of a secret that are not blank, without invisible marks.
 * @throws `malformed` if there is no such line, or if the first has a replacement character (U+FFFD), as from a
 *   terminal that is not set to UTF-8
 */
export function secretLines(text: string, name: string): readonly [string, ...string[]] {
  const [first = fail('malformed', `${name} is empty`), ...rest] = nonBlankLines(text).map(withoutInvisible);
  if (first.includes('\ufffd'))
    fail(
      'malformed',
      `${name} has a character that was lost in a wrong encoding: set the terminal or the file to UTF-8`,
    );
  return [first, ...rest];
}

/** Returns the lines that contain a visible character. */
export function nonBlankLines(text: string): string[] {
  return text.split('\n').filter((line) => withoutInvisible(line).trim() !== '');
}
