/** How the described types, and their conversions, are written in Kotlin. */
import type { Fields, Type } from '../../src/client/platforms/embedded/api/describe.ts';

/** Leaves room for two levels of indentation in a line of 120. */
const WIDTH = 112;

const SCALARS = {
  string: 'String',
  integer: 'Long',
  boolean: 'Boolean',
  key: 'BackupKey',
  bytes: 'ByteArray',
  path: 'File',
  keyStore: 'BackupKeyStore',
  database: 'LentDatabase',
  void: 'Unit',
};

const indent = (text: string): string => text.replace(/^(?=.)/gm, '    ');

export const block = (head: string, body: string): string => `${head} {\n${indent(body)}\n}`;

/** A declaration or a call: in one line if that fits, or else with a line for each item. */
export function withList(head: string, items: readonly string[], tail = ''): string {
  const line = `${head}(${items.join(', ')})${tail}`;
  if (line.length <= WIDTH && !line.includes('\n')) return line;
  return `${head}(\n${indent(items.map((item) => `${item},`).join('\n'))}\n)${tail}`;
}

const wrap = (text: string): string[] =>
  text.match(new RegExp(`\\S.{0,${WIDTH - 4}}(?= |$)|\\S+`, 'g')) ?? [];

export function documented(doc: string | undefined, code: string, tags: readonly string[] = []): string {
  if (doc === undefined) return code;
  const lines = [...wrap(doc), ...(tags.length > 0 ? ['', ...tags.flatMap(wrap)] : [])];
  if (lines.length === 1) return `/** ${doc} */\n${code}`;
  return ['/**', ...lines.map((line) => ` * ${line}`.trimEnd()), ' */', code].join('\n');
}

export function typeName(type: Type): string {
  if ('name' in type) return type.name;
  switch (type.kind) {
    case 'list':
      return `List<${typeName(type.of)}>`;
    case 'map':
      return `Map<String, ${typeName(type.of)}>`;
    case 'optional':
    case 'nullable':
      return type.of.kind === 'callback' ? `(${typeName(type.of)})?` : `${typeName(type.of)}?`;
    case 'callback':
      return `suspend (${type.takes.kind === 'void' ? '' : typeName(type.takes)}) -> ${typeName(type.gives)}`;
    default:
      return SCALARS[type.kind];
  }
}

export const parameter = (name: string, type: Type): string =>
  `${name}: ${typeName(type)}${type.kind === 'optional' ? ' = null' : ''}`;

/** The calls that turn a `JsonElement` into a value of this type. */
export function decoding(type: Type): string {
  if (!('of' in type)) return `.as${typeName(type)}()`;
  if (type.kind === 'list') return `.asList ${decoder(type.of)}`;
  return type.kind === 'map' ? `.asMap ${decoder(type.of)}` : `.orNull()?${decoding(type.of)}`;
}

export const decoder = (type: Type): string => (type.kind === 'void' ? '{}' : `{ it${decoding(type)} }`);

/** An expression that `jsonText` in Json.kt takes. */
function encoded(type: Type, value: string): string {
  if (type.kind === 'enum') return `${value}.value`;
  if (type.kind === 'record') return `${value}.toMap()`;
  if (type.kind === 'keyStore') return `Callback.of(${value})`;
  if (type.kind === 'database') return `remote.lenderOf(${value})`;
  if ('isState' in type) return 'states.callback';
  if (type.kind === 'callback') {
    if (encoded(type.gives, 'it') !== 'it') throw new Error('a Kotlin callback cannot return a named type');
    return `Callback.of(${value})${type.takes.kind === 'void' ? '' : ` ${decoder(type.takes)}`}`;
  }
  if (!('of' in type) || encoded(type.of, 'it') === 'it') return value;
  if (type.kind === 'list') return `${value}.map { ${encoded(type.of, 'it')} }`;
  if (type.kind === 'map') return `${value}.mapValues { ${encoded(type.of, 'it.value')} }`;
  return ['callback', 'database'].includes(type.of.kind)
    ? `${value}?.let { _ -> ${encoded(type.of, value)} }`
    : encoded(type.of, `${value}?`);
}

export const encodedPairs = (fields: Fields): string[] =>
  Object.entries(fields).map(([name, { type }]) => `"${name}" to ${encoded(type, name)}`);
