/**
 * Validates JSON values by their schemas (schema.ts), and writes the error messages. valibot's own messages quote
 * the value, which may be secret. The messages written here name only its type.
 */
import * as v from 'valibot';
import { type Evidence, fail } from './errors.ts';

export interface Issue extends v.GenericIssue {
  /** If the issue is an unknown member: all unknown members of the same object. */
  unknown?: readonly string[];
}

/**
 * Whether the issue is a member that a strict object does not know. The last step of its path names that
 * member.
 */
export const isUnknownMember = ({ type, expected }: Issue): boolean =>
  type === 'strict_object' && expected === 'never';

const typeOf = (value: unknown): string =>
  value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value;

function message(issue: Issue): string {
  const { type, input, expected, requirement, path } = issue;
  if (isUnknownMember(issue)) return `Unrecognized key: "${input}"`;
  if (path?.[0].origin === 'key') return 'Invalid input: expected this member, received nothing';
  if (type === 'literal' || type === 'picklist' || type === 'variant')
    return `Invalid input: expected ${expected}`;
  if (type === 'regex') return `Invalid string: must match pattern ${expected}`;
  if (type === 'integer' || type === 'finite')
    return `Invalid number: expected ${type === 'finite' ? 'a finite one' : 'an integer'}`;
  if (type === 'union') return 'Invalid input: it has none of the allowed forms';
  if (issue.kind === 'schema')
    return `Invalid input: expected ${expected?.toLowerCase()}, received ${typeOf(input)}`;
  // All remaining issues are about a minimum or a maximum.
  const isBig = type === 'length' ? Number(issue.received) > Number(requirement) : type.startsWith('max');
  const bound =
    typeof input === 'number'
      ? `be ${expected}`
      : `have ${expected} ${Array.isArray(input) ? 'items' : 'characters'}`;
  return `Too ${isBig ? 'big' : 'small'}: expected ${typeOf(input)} to ${bound}`;
}

const FIRST = { message, abortEarly: true };

/** Validates a value without throwing. Returns the parsed value, or all validation issues. */
export function examine<T>(
  schema: v.GenericSchema<unknown, T>,
  value: unknown,
): v.SafeParseResult<v.GenericSchema<unknown, T>> {
  return v.safeParse(schema, value, { message, abortPipeEarly: true });
}

/** Chooses the issue to report. An unknown key goes first: a misspelt key also makes the right one go missing. */
export const likeliestCause = (issues: readonly [Issue, ...Issue[]]): Issue =>
  issues.find(isUnknownMember) ?? issues[0];

/** Names the wrong member and what was expected. @param whole the name of the value itself */
export function describeIssue(issue: Issue, whole = 'the whole'): string {
  const keys = issue.path?.map(({ key }) => key) ?? [];
  return `${(isUnknownMember(issue) ? keys.slice(0, -1) : keys).join('.') || whole}: ${issue.message}`;
}

/** Splits an issue into its path and its message. The message lists all unknown members of an object. */
export function explain(issue: Issue): { readonly path: readonly unknown[]; readonly message: string } {
  const path = issue.path?.map(({ key }) => key) ?? [];
  if (!isUnknownMember(issue)) return { path, message: issue.message };
  const names = (issue.unknown ?? [issue.input]).map((name) => `"${name}"`);
  const message = `Unrecognized key${names.length > 1 ? 's' : ''}: ${names.join(', ')}`;
  return { path: path.slice(0, -1), message };
}

/**
 * Parses JSON strictly, for text that programs wrote. For files that people edit, see text/json.ts.
 * @throws `malformed`
 */
export function parseJson(text: string, what: string, evidence?: Evidence): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return fail('malformed', `${what} is not JSON`, evidence);
  }
}

/** @throws `malformed` naming the first wrong member, but not its value */
export function decodeJson<T>(
  schema: v.GenericSchema<unknown, T>,
  value: unknown,
  what: string,
  whole?: string,
): T {
  const read = v.safeParse(schema, value, FIRST);
  return read.success ? read.output : fail('malformed', `${what}: ${describeIssue(read.issues[0], whole)}`);
}

/** As `decodeJson`, for callers that treat a schema violation like invalid JSON. @throws SyntaxError */
export function parse<T>(schema: v.GenericSchema<unknown, T>, value: unknown): T {
  const read = v.safeParse(schema, value, FIRST);
  if (read.success) return read.output;
  throw new SyntaxError(describeIssue(read.issues[0]));
}
