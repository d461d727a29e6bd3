/** Parses the parameters of a ceremony, and names what is not filled in yet. */

import { fail } from '#protocol/base';
import { VKEY_LENGTH_MAX } from '#protocol/notes';
import * as v from '#protocol/schema';
import type { Facts } from '../plan.ts';

/** The placeholder that marks the values to fill in, in the templates of `holdfast ceremony plan`. */
export const FILL_IN = 'FILL IN';

export const shortText = v.nonEmptyText(255);
/** The vkey of a cosigner, which may have a long ML-DSA-44 key. */
export const longVkey = v.nonEmptyText(VKEY_LENGTH_MAX);

/** Makes a parser for a ceremony's parameters, which throws `malformed` naming the invalid field. */
export function parametersParser<T>(schema: v.Schema<T>): (value: unknown) => T {
  return (value) => {
    const open = findPlaceholder(value);
    if (open !== undefined) fail('malformed', `the parameters of the ceremony: ${open} is not filled in yet`);
    return v.decodeJson(schema, value, 'the parameters of the ceremony', 'all');
  };
}

function findPlaceholder(value: unknown, path = ''): string | undefined {
  if (typeof value === 'string') return value.startsWith(FILL_IN) ? path : undefined;
  if (typeof value !== 'object' || value === null) return undefined;
  for (const [name, inner] of Object.entries(value)) {
    const found = findPlaceholder(inner, path === '' ? name : `${path}.${name}`);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Converts parameters to their form in the transcript, without undefined members. */
export function asFacts(params: object): Facts {
  return JSON.parse(JSON.stringify(params)) as Facts;
}
