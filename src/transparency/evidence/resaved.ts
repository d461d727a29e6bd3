/**
 * Recognises a file that an editor or a checkout has saved again, with other line ends, a byte order mark, another
 * encoding or reformatted JSON. Its digest differs, but that is no evidence of wrongdoing.
 */
import { type Id, utf8 } from '#protocol/base';
import { hash, tryVerify } from '#protocol/statements';
import { decodeText } from '#protocol/text';
import { type Finding, finding } from '../audit/report.ts';

const RESAVED = 'Differs from the published file only in how it was saved, as by an editor. Fetch it again.';

export const resavedFinding = (name: string): Finding => finding(name, 'unknown', RESAVED);

/**
 * Reports a file whose digest is not the expected one.
 * @param namedBy what names that digest, such as `the index`
 */
export function mismatchFinding(name: string, bytes: Uint8Array, expected: Id, namedBy: string): Finding {
  if (originalOf(bytes, expected) !== undefined) return resavedFinding(name);
  const evidence = { expected, got: hash(bytes) };
  return finding(name, 'bad', `Is not the file that ${namedBy} names: it was changed.`, evidence);
}

/** Returns a text file as this program writes it: UTF-8, with one line feed after each line. */
export function asWritten(bytes: Uint8Array): Uint8Array {
  const text = plainText(bytes);
  return text === undefined ? bytes : utf8(`${text}\n`);
}

/** @returns the bytes with this digest from which saving again can have made `bytes`; undefined if none are found */
export function originalOf(bytes: Uint8Array, digest: Id): Uint8Array | undefined {
  if (hash(bytes) === digest) return bytes;
  const text = plainText(bytes);
  if (text === undefined) return undefined;
  return [text, ...jsonLayouts(text)]
    .flatMap((body) => [body, `${body}\n`])
    .flatMap((body) => [body, body.replaceAll('\n', '\r\n')])
    .map(utf8)
    .find((candidate) => hash(candidate) === digest);
}

/** Tells whether a path is one that editors and file managers leave behind, such as `.DS_Store` or `notes~`. */
export const isLeftover = (path: string): boolean => /(^|\/)\.[^/]*$|~$|\.bak$/.test(path);

function plainText(bytes: Uint8Array): string | undefined {
  return tryVerify(() => decodeText(bytes, 'the file'))
    ?.replace(/\r\n?/g, '\n')
    .trimEnd();
}

function jsonLayouts(text: string): readonly string[] {
  try {
    const value: unknown = JSON.parse(text);
    return [JSON.stringify(value), JSON.stringify(value, undefined, 2)];
  } catch {
    return [];
  }
}
