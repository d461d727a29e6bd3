/**
 * Reads JSON that a person saved or pasted. Errors give the line and column if the engine does. They never
 * quote the text, because the wrong file may hold a secret.
 */
import { fail } from '../errors.ts';
import { asConfiguration } from './decode.ts';

/**
 * Maximum nesting depth, so that recursive code cannot overflow the stack. Our files have at most ten levels.
 */
const JSON_DEPTH_MAX = 64;

/**
 * Matches a string, or else a space or an invisible mark. The closing quote is optional, because a search that
 * fails at every quote would take quadratic time.
 */
const STRING_OR_SPACE = /("[^"\\]*(?:\\.[^"\\]*)*"?)|[\s\p{DI}\p{Cf}]/gsu;

/** Matches the end of those messages of V8 that do not quote the text. */
const POSITION = /\((line \d+) (column \d+)\)$/;
const ADVICE = 'check its commas, brackets, backslashes and straight double quotes, and remove any comments';

function isDeeperThan(levels: number, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((member) => isDeeperThan(levels - 1, member));
}

/**
 * Parses JSON. Between its values it accepts the no-break spaces and invisible marks that pasting adds.
 * @param name the subject of error messages, such as "the file"
 * @throws `malformed`, `too-large`
 */
export function parseJsonText(text: string, name: string): unknown {
  const plain = text.replace(STRING_OR_SPACE, (match, string) => string ?? (match === '\n' ? match : ' '));
  if (plain.trim() === '') fail('malformed', `${name} is empty`);
  let value: unknown;
  try {
    value = JSON.parse(plain);
  } catch (error) {
    // Pass on neither the error nor its message, which can quote a secret.
    const [, line, column] = POSITION.exec((error as SyntaxError).message) ?? [];
    return fail('malformed', `${name} is not JSON${line ? ` (${line}, ${column})` : ''}: ${ADVICE}`);
  }
  if (isDeeperThan(JSON_DEPTH_MAX, value))
    fail('too-large', `${name} is nested more than ${JSON_DEPTH_MAX} levels deep`);
  return value;
}

/** @throws `configuration` naming the file */
export function parseJsonFile(text: string, file: string): unknown {
  return asConfiguration(() => parseJsonText(text, `${file}: the file`));
}

/**
 * Restores JSON that is signed or hashed as one line, such as a root or a fleet entry, after it was indented or
 * wrapped. The members keep their order and spelling, so the parser of the format still checks its canonical form.
 * A final line feed stays, because devices use the digest of this text as the storage key for the state that they
 * have seen.
 * @throws `configuration` naming the file
 */
export function jsonLineOf(text: string, file: string): string {
  const line = text.replaceAll('\n', '').replace(STRING_OR_SPACE, '$1');
  asConfiguration(() => parseJsonText(line, `${file}: the file, read as one line,`));
  return text.endsWith('\n') ? `${line}\n` : line;
}

/** Formats a value as indented JSON with a final line feed, for files that people read. */
export const jsonText = (value: unknown): string => `${JSON.stringify(value, undefined, 2)}\n`;
