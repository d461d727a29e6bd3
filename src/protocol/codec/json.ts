/**
 * Decodes JSON into validated values, and encodes them. Errors name the wrong member. Browsers, nodes and
 * stores use this.
 */

import { assert, fail } from '../base/errors.ts';
import { decodeJson, encode, type Schema } from '../base/schema.ts';
import { describeIssue, examine } from '../base/schema-parse.ts';

export { decodeJson };

/** Parses text and then does the same as `decodeJson`. @throws `malformed` */
export function decodeText<T>(schema: Schema<T>, text: string, what: string): T {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return fail('malformed', `${what}: expected JSON`);
  }
  return decodeJson(schema, value, what);
}

/**
 * @returns a value for `JSON.stringify`. If `value` does not fit its schema, that is a bug of this program.
 */
export function encodeJson<T>(schema: Schema<T>, value: T): unknown {
  const json = encode(schema, value);
  const [issue] = examine(schema, json).issues ?? [];
  assert(issue === undefined, `a value does not match its own schema: ${issue && describeIssue(issue)}`);
  return json;
}

/**
 * Encodes a node's outgoing message, in about half the time of `encodeJson`. It does not validate types, lengths or
 * ranges, because the receiver must check them anyway. Do not use it for stored data.
 */
export function encodeText<T>(schema: Schema<T>, value: T): string {
  return JSON.stringify(encode(schema, value));
}
