/**
 * Reads JSON that a person saved or pasted. Invisible marks and unusual spaces between the tokens are
 * ignored. Errors name the line and the likely mistake, and never quote the text, because the wrong file may
 * hold a secret.
 */
import { fail } from '../errors.ts';
import { asConfiguration } from './decode.ts';

/**
 * Maximum nesting depth, so that recursive code cannot overflow the stack. Our files have at most ten levels.
 */
const JSON_DEPTH_MAX = 64;

const SPACE = /[\s\p{DI}\p{Cf}]+/uy;
const TOKEN = /[{}[\]:,]|"[^"\\\n]*(?:\\.[^"\\\n]*)*"|-?\d[\d.eE+-]*|true|false|null/sy;

const MISTAKES: readonly (readonly [RegExp, string])[] = [
  [/^[/#]/, 'JSON has no comments'],
  [/^`/, 'remove the backticks around it'],
  [/^['\u2018-\u201f\u00ab\u00bb]/, 'text needs straight double quotes (")'],
  [/^"/, 'a string in quotes does not end on its line: a quote is missing or curly, or the line was wrapped'],
  [/^</, 'this looks like a web page or XML'],
];

const lineAt = (text: string, at: number): number => text.slice(0, at).split('\n').length;

function matchAt(pattern: RegExp, text: string, at: number): string {
  pattern.lastIndex = at;
  return pattern.exec(text)?.[0] ?? '';
}

/** Yields each token with its offset. @throws `malformed`, `too-large` */
function* tokensOf(text: string, name: string): Generator<readonly [token: string, at: number]> {
  let depth = 0;
  let last = '';
  for (let at = matchAt(SPACE, text, 0).length; at < text.length; at += matchAt(SPACE, text, at).length) {
    const token = matchAt(TOKEN, text, at);
    const refuse = (why: string): never =>
      fail('malformed', `${name} is not JSON: line ${lineAt(text, at)}: ${why}`);
    if (token === '')
      refuse(
        MISTAKES.find(([start]) => start.test(text.charAt(at)))?.[1] ??
          'expected a value, or a name in double quotes',
      );
    if (token === '{' || token === '[') depth += 1;
    if (token === '}' || token === ']')
      depth -= last === ',' ? refuse(`remove the comma before ${token}`) : 1;
    if (depth > JSON_DEPTH_MAX)
      fail('too-large', `${name} is nested more than ${JSON_DEPTH_MAX} levels deep`);
    yield [token, at];
    last = token;
    at += token.length;
  }
  if (last === '') fail('malformed', `${name} is empty`);
  if (depth > 0) fail('malformed', `${name} is not JSON: it ends before all brackets are closed`);
}

/**
 * @param name the subject of error messages, such as "the file"
 * @throws `malformed`, `too-large`
 */
export function parseJsonText(text: string, name: string): unknown {
  let plain = '';
  // Each token keeps its offset, so that the position in an error holds for the original.
  for (const [token, at] of tokensOf(text, name)) plain += ' '.repeat(at - plain.length) + token;
  try {
    return JSON.parse(plain);
  } catch (error) {
    const [, what, position] =
      /^(.*?)(?: in JSON)? at position (\d+)/.exec((error as SyntaxError).message) ?? [];
    if (what === undefined)
      return fail(
        'malformed',
        `${name} is not JSON: a value is missing, or a backslash in a string is not doubled`,
      );
    const why = what.startsWith('Bad escaped')
      ? 'write a backslash in a string twice'
      : what.charAt(0).toLowerCase() + what.slice(1);
    return fail('malformed', `${name} is not JSON: line ${lineAt(text, Number(position))}: ${why}`);
  }
}

/** @throws `configuration` naming the file */
export function parseJsonFile(text: string, file: string): unknown {
  return asConfiguration(() => parseJsonText(text, `${file}: the file`));
}

/**
 * Restores JSON that is signed or hashed as one line, such as a root or a fleet entry, after it was indented
 * or wrapped. The members keep their order and spelling, so the parser of the format still checks its
 * canonical form. A final line feed stays, because devices store what they have seen under the digest of this
 * text.
 * @throws `configuration` naming the file
 */
export function jsonLineOf(text: string, file: string): string {
  return asConfiguration(() => {
    let line = '';
    for (const [token] of tokensOf(text.replaceAll('\n', ''), `${file}: the file`)) line += token;
    return text.endsWith('\n') ? `${line}\n` : line;
  });
}

/** The text of a JSON file that people may read. */
export const jsonText = (value: unknown): string => `${JSON.stringify(value, undefined, 2)}\n`;
