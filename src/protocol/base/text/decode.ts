/**
 * Decodes text that people type, paste or save with an editor. The result is the same whatever the byte order
 * mark, Unicode encoding and line ends. platform/files/input.ts reads files and descriptors with it.
 */
import { fromUtf8 } from '../bytes.ts';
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

function encodingOf(bytes: Uint8Array): string {
  const [first, second, third, fourth] = bytes;
  if (third === 0 && fourth === 0 && first === 0xff && second === 0xfe) return 'utf-32';
  if (first === 0 && second === 0) return 'utf-32';
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  // Without a byte order mark, the zero byte of an ASCII character tells the byte order.
  if (bytes.length % 2 === 0 && second === 0 && fourth === 0) return 'utf-16le';
  return bytes.length % 2 === 0 && first === 0 && third === 0 ? 'utf-16be' : 'utf-8';
}

function decoded(bytes: Uint8Array, encoding: string): string | undefined {
  try {
    if (encoding === 'utf-8') return fromUtf8(bytes).replace(/^\ufeff/, '');
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

export interface Decoding {
  /**
   * Reads what is not Unicode as Windows-1252. Only for text in which a wrongly guessed letter is noticed, or
   * harmless.
   */
  readonly orLatin1?: boolean;
}

/**
 * Decodes UTF-8 or UTF-16, drops the byte order mark, and ends all lines with a line feed alone.
 * @param name the subject of error messages, such as "the file"
 * @throws `malformed`, which never quotes the text
 */
export function decodeText(bytes: Uint8Array, name: string, { orLatin1 = false }: Decoding = {}): string {
  const encoding = encodingOf(bytes);
  const text =
    decoded(bytes, encoding) ??
    (orLatin1 && encoding === 'utf-8' ? decoded(bytes, 'windows-1252') : undefined);
  if (text === undefined && encoding === 'utf-8') {
    const line = new TextDecoder().decode(bytes).split('\ufffd', 1)[0]?.split('\n').length;
    return fail(
      'malformed',
      `${name} is not UTF-8 (line ${line}), perhaps Latin-1 or Windows-1252: save it as UTF-8`,
    );
  }
  if (text === undefined || text.includes('\0'))
    return fail('malformed', `${name} is not text in UTF-8 or UTF-16: save it as UTF-8`);
  return text.replace(/\r{1,2}\n|\r/g, '\n');
}

/**
 * Returns the lines of a secret that are not blank, without invisible marks.
 * @throws `malformed`, also if the first one lost a character before it came here, as in a terminal that is
 * not UTF-8
 */
export function secretLines(
  bytes: Uint8Array,
  name: string,
  decoding: Decoding = {},
): readonly [string, ...string[]] {
  const [first = fail('malformed', `${name} is empty`), ...rest] = nonBlankLines(
    decodeText(bytes, name, decoding),
  ).map(withoutInvisible);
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
