/**
 * JSON schemas, built on valibot, which adds only 3 KB to a web page. This file adds missing schemas, and stricter
 * versions of those that are too lenient.
 */

import * as v from 'valibot';
import { propertiesOf } from './properties.ts';
import { type Issue, isUnknownMember } from './schema-parse.ts';

export type { InferInput as Input, InferOutput as Output } from 'valibot';
export {
  array,
  boolean,
  check,
  custom,
  exactOptional,
  forward,
  lazy,
  length,
  literal,
  maxLength,
  maxValue,
  minLength,
  optional,
  picklist,
  pipe,
  rawTransform,
  readonly,
  regex,
  string,
  transform,
  union,
  unknown,
} from 'valibot';
export { codec, encode, oneOf } from './schema-encode.ts';
export {
  decodeJson,
  describeIssue,
  examine,
  explain,
  likeliestCause,
  parse,
  parseJson,
} from './schema-parse.ts';
export { type Renamed, renamed, renameMembers } from './schema-rename.ts';

/** Reads a value of the type T from JSON. */
export type Schema<T = unknown, Json = unknown> = v.GenericSchema<Json, T>;

/**
 * Wraps `schema` so that it first rejects the values that match `isRefused`. A valibot pipe would hide the
 * schema's members from `encode`, and be slower.
 */
function refusing<S extends v.GenericSchema>(
  schema: S,
  isRefused: (value: unknown) => boolean,
  message: string,
): S {
  const refusal = v.custom(() => false, message);
  return {
    ...schema,
    '~run': (dataset, config) => (isRefused(dataset.value) ? refusal : schema)['~run'](dataset, config),
  };
}

/** Makes an object schema reject arrays. valibot accepts them, so `[]` would be a second spelling of `{}`. */
function withoutArrays<S extends v.GenericSchema>(schema: S): S {
  return refusing(schema, Array.isArray, 'Invalid input: expected object, received array');
}

/** Refuses unknown members. valibot reports only the first, so this adds the others to its issue. */
export function strictObject<const E extends v.ObjectEntries>(
  entries: E,
): v.StrictObjectSchema<E, undefined> {
  const strict = withoutArrays(v.strictObject(entries));
  const run: (typeof strict)['~run'] = (dataset, config) => {
    const { value } = dataset;
    const read = strict['~run'](dataset, config);
    const last: Issue | undefined = read.issues?.at(-1);
    if (last?.path?.length === 1 && isUnknownMember(last))
      last.unknown = Object.keys(value as object).filter((name) => !Object.hasOwn(entries, name));
    return read;
  };
  return { ...strict, '~run': run };
}

/**
 * A discriminated union that looks up the matching option directly. valibot would first create an issue for
 * each earlier option.
 */
export function variant<const K extends string, const O extends v.VariantOptions<K>>(
  key: K,
  options: O,
): v.VariantSchema<K, O, undefined> {
  const all = v.variant(key, options);
  const literalOf = (option: O[number]): unknown => {
    const entries = propertiesOf(propertiesOf(option)['entries']);
    return propertiesOf(entries[key])['literal'] ?? option;
  };
  const byLiteral = new Map<unknown, Pick<typeof all, '~run'>>(
    options.map((option) => [literalOf(option), option as never]),
  );
  return {
    ...all,
    '~run': (dataset, config) =>
      (byLiteral.get(propertiesOf(dataset.value)[key]) ?? all)['~run'](dataset, config),
  };
}

/** Drops unknown members. */
export function object<const E extends v.ObjectEntries>(entries: E): v.ObjectSchema<E, undefined> {
  return withoutArrays(v.object(entries));
}

/** Keeps unknown members. */
export function looseObject<const E extends v.ObjectEntries>(entries: E): v.LooseObjectSchema<E, undefined> {
  return withoutArrays(v.looseObject(entries));
}

/** A record that rejects reserved keys such as `__proto__`, which valibot would drop unchecked. */
export function record<K extends v.GenericSchema<string, string>, V extends Schema>(
  key: K,
  value: V,
): v.RecordSchema<K, V, undefined> {
  const reserved = ['__proto__', 'prototype', 'constructor'];
  const hasReserved = (members: unknown) => reserved.some((name) => Object.hasOwn(members ?? {}, name));
  return withoutArrays(
    refusing(v.record(key, value), hasReserved, `Invalid key: expected none of ${reserved.join(', ')}`),
  );
}

/** As `record`, but for names that people choose: a node may be called `prototype`. */
export function dictionary<J, T>(
  key: Schema<string>,
  value: Schema<T, J>,
): Schema<Record<string, T>, Record<string, J>> {
  const isObject = (json: unknown) => typeof json === 'object' && json !== null && !Array.isArray(json);
  return v.pipe(
    v.custom<Record<string, J>>(isObject, 'Invalid input: expected object'),
    v.transform((members) => new Map<unknown, J>(Object.entries(members))),
    v.map(key, value),
    v.transform((members) => Object.fromEntries(members)),
  );
}

/** An array of `min` to `max` items. */
export function list<J, T>(
  item: Schema<T, J>,
  min: number,
  max = Number.POSITIVE_INFINITY,
): Schema<T[], J[]> {
  return v.pipe(v.array(item), v.minLength(min), v.maxLength(max));
}

/** A finite number. `JSON.parse` reads 1e999 as Infinity. */
export function number(): v.GenericSchema<number> {
  return v.pipe(v.number(), v.finite());
}

/** An integer from `min` to `max`. */
export function int(min = Number.MIN_SAFE_INTEGER, max = Number.MAX_SAFE_INTEGER): v.GenericSchema<number> {
  return v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max));
}

/** A string of at most `max` characters. They are code points, as in JSON Schema. */
export function text(max: number): v.GenericSchema<string> {
  return v.pipe(v.string(), v.maxCodePoints(max));
}

export function nonEmptyText(max = Number.POSITIVE_INFINITY): v.GenericSchema<string> {
  return v.pipe(v.string(), v.minLength(1), v.maxCodePoints(max));
}

/** A URL. Strips the white space that a URL parser would ignore. */
export function url(max = Number.POSITIVE_INFINITY): v.GenericSchema<string> {
  const plain = v.transform((spelled: string) => spelled.trim().replace(/[\t\n\r]/g, ''));
  return v.pipe(v.string(), plain, v.url('Invalid URL'), v.maxCodePoints(max));
}

export function httpUrl(max?: number): v.GenericSchema<string> {
  return v.pipe(url(max), v.regex(/^https?:/i, 'Invalid URL: expected http or https'));
}

export function httpsUrl(max?: number): v.GenericSchema<string> {
  return v.pipe(url(max), v.regex(/^https:/i, 'Invalid URL: expected https'));
}

/** An ISO time in UTC with whole seconds, so that each time has only one spelling. */
export function isoTime(): v.GenericSchema<string> {
  // `toJSON` gives null if there is no such time, and the next month for February 30.
  const isCanonical = (time: string) =>
    time.length === 20 && new Date(time).toJSON() === time.replace(/Z$/, '.000Z');
  return v.pipe(
    v.string(),
    v.check(isCanonical, 'Invalid ISO datetime: expected a time such as 2030-01-31T12:00:00Z'),
  );
}
