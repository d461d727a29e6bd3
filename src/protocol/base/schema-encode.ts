/**
 * Turns values back into JSON by their schemas (schema.ts). valibot only decodes, so a schema that transforms
 * its input must be a `codec`, which can also reverse the transformation.
 */
import * as v from 'valibot';
import { assert } from './errors.ts';

/** The schema properties that `encode` traverses. A valibot pipe inherits them from its first schema. */
interface SchemaTree extends v.GenericSchema {
  readonly encode?: (value: never) => unknown;
  readonly entries?: Readonly<Record<string, SchemaTree>>;
  readonly item?: SchemaTree;
  readonly wrapped?: SchemaTree;
  /** For a discriminated union: the discriminator's name. Each option has a `literal` value for it. */
  readonly key?: unknown;
  readonly options?: readonly SchemaTree[];
  readonly literal?: unknown;
}

/**
 * Reads `json` and then applies `decode`.
 * @param back the reverse of `decode`
 */
export function codec<I, J, T>(
  json: v.GenericSchema<I, J>,
  decode: v.BaseTransformation<J, T, v.GenericIssue>,
  back: (value: T) => NoInfer<J>,
): v.GenericSchema<I, T> {
  return Object.assign(v.pipe(json, decode), { encode: (value: T) => encode(json, back(value)) });
}

/**
 * A union whose options are codecs, or contain some.
 * @param choose returns the option that encodes a value
 */
export function oneOf<const O extends v.UnionOptions>(
  options: O,
  choose: (value: v.InferOutput<O[number]>) => O[number],
): v.UnionSchema<O, undefined> {
  return Object.assign(v.union(options), {
    encode: (value: v.InferOutput<O[number]>) => encode(choose(value), value),
  });
}

/**
 * Encodes a value by its schema, without checking types or bounds. A member that a strict object does not
 * know would get lost, so that throws as a bug of the caller.
 * @returns a value for `JSON.stringify`, with members in the order of the schema
 */
export function encode<T>(schema: v.GenericSchema<unknown, T>, value: T): unknown {
  const { encode: own, entries, item, wrapped, key, options } = schema as SchemaTree;
  if (own !== undefined) return own(value as never);
  if (wrapped !== undefined) return encode(wrapped, value);
  if (item !== undefined) return (value as readonly unknown[]).map((element) => encode(item, element));
  const members = value as Readonly<Record<string, unknown>>;
  if (typeof key === 'string') {
    const option = options?.find((option) => option.entries?.[key]?.literal === members[key]);
    assert(option !== undefined, `a value does not match its own schema: ${key}`);
    return encode(option, value);
  }
  if (entries === undefined) return value;
  const json: Record<string, unknown> = {};
  for (const name in entries)
    if (members[name] !== undefined) json[name] = encode(entries[name] as SchemaTree, members[name]);
  if (schema.type === 'strict_object')
    for (const name in members)
      if (!Object.hasOwn(entries, name)) assert(false, `a value does not match its own schema: ${name}`);
  return json;
}
