/** The list of a configuration's keys, as its document shows it. */
import type { Schema } from '../../src/protocol/base/schema.ts';

interface Described {
  readonly type?: string;
  readonly enum?: readonly unknown[];
  readonly properties?: Readonly<Record<string, Described>>;
  readonly items?: Described;
  /** The objects of a union, by their `kind`. */
  readonly variants?: Readonly<Record<string, Described>>;
  readonly required?: readonly string[];
  readonly default?: unknown;
  readonly description?: string;
  readonly atMost?: string;
}

/** @returns more lines about a key, such as `sites[].url` */
type Notes = (key: string) => readonly string[];

/**
 * Makes a sentence of a key's `atMost`. That is a verb phrase, or `nothing`, or `as` with another key. It may begin
 * with what else the attacker needs, as in `with the token: `.
 */
export function describeMisuse(atMost: string): string {
  const [, further, harm = atMost] = /^with ([^:]+): (.*)/.exec(atMost) ?? [];
  const controlled = further === undefined ? 'this setting' : `this setting and ${further}`;
  const action = harm.replace(/^as /, 'do the same as with ').replace(/^nothing/, 'do nothing');
  return `Whoever controls ${controlled} can ${action}.`;
}

function* items(described: Described, prefix: string, notes: Notes): Generator<string> {
  for (const [name, key] of Object.entries(described.properties ?? {})) {
    if (key.description === undefined && key.items?.properties !== undefined)
      yield* items(key.items, `${prefix}${name}[].`, notes);
    else if (key.description === undefined) yield* items(key, `${prefix}${name}.`, notes);
    else {
      const presence = described.required?.includes(name)
        ? 'required'
        : key.default === undefined
          ? 'optional'
          : `default \`${JSON.stringify(key.default)}\``;
      const kind = key.enum === undefined ? key.type : key.enum.map((word) => `\`${word}\``).join(' or ');
      yield wrapped('- ', `\`${prefix}${name}\` (${kind}, ${presence}): ${key.description}`);
      if (key.atMost !== undefined) yield wrapped('  - ', describeMisuse(key.atMost));
      for (const note of notes(`${prefix}${name}`)) yield wrapped('  - ', note);
    }
  }
}

/** An item of the list, at most 100 columns wide if its words allow that. */
function wrapped(bullet: string, text: string): string {
  const [first = '', ...words] = text.split(' ');
  const lines = [bullet + first];
  for (const word of words) {
    const longer = `${lines.at(-1)} ${word}`;
    if (longer.length <= 100) lines.splice(-1, 1, longer);
    else lines.push(' '.repeat(bullet.length) + word);
  }
  return lines.join('\n');
}

/** The parts of a valibot schema that describe its input. A pipe has those of its first schema. */
interface Parts {
  readonly literal?: unknown;
  readonly type: string;
  readonly pipe?: readonly Parts[];
  readonly wrapped?: Parts;
  readonly item?: Parts;
  readonly entries?: Readonly<Record<string, Parts>>;
  readonly options?: readonly unknown[];
  readonly default?: unknown;
  readonly description?: string;
  readonly atMost?: string;
}

const isInteger = ({ type, pipe = [] }: Parts): boolean => type === 'integer' || pipe.some(isInteger);
const TYPES: Readonly<Record<string, string>> = {
  strict_object: 'object',
  custom: 'object',
  loose_object: 'object',
  record: 'object',
  picklist: 'string',
};

/** Describes what a schema accepts, in the terms of JSON Schema. */
function describeSchema(schema: Parts): Described {
  const { type, wrapped: inner, item, entries, options, description, atMost } = schema;
  const text = description !== undefined && { description, ...(atMost !== undefined && { atMost }) };
  if (inner !== undefined) return { ...describeSchema(inner), default: schema.default, ...text };
  const members = Object.entries(entries ?? {});
  return {
    type: isInteger(schema) ? 'integer' : (TYPES[type] ?? type),
    ...(type === 'union' && {
      type: options?.map((one) => describeSchema(one as Parts).type).join(' or ') ?? '',
    }),
    ...(type === 'literal' && { type: `\`${schema.literal}\`` }),
    ...(type === 'picklist' && options && { enum: options }),
    ...(type === 'variant' && { variants: describeVariants(options as readonly Parts[]) }),
    ...(item && { items: describeSchema(item) }),
    ...(entries && {
      properties: Object.fromEntries(members.map(([name, member]) => [name, describeSchema(member)])),
      required: members.filter(([, member]) => member.wrapped === undefined).map(([name]) => name),
    }),
    ...text,
  };
}

export function configurationList(schema: Schema, notes: Notes = () => []): string {
  return [...items(describeSchema(schema), '', notes)].join('\n');
}

function describeVariants(options: readonly Parts[]): Record<string, Described> {
  return Object.fromEntries(
    options.map((option) => [option.entries?.['kind']?.literal, describeSchema(option)]),
  );
}
