/** Swift's spelling of names, types, comments and lists, as swift-format lays them out. */
import type { Fields, Type } from '../../src/client/platforms/embedded/api/describe.ts';
import { camelCase } from './model.ts';

/** Leaves room for two levels of indentation. */
const WIDTH = 116;
const KEYWORDS = new Set([
  'default',
  'in',
  'internal',
  'operator',
  'private',
  'protocol',
  'public',
  'repeat',
]);
const SIMPLE = {
  string: 'String',
  integer: 'Int',
  boolean: 'Bool',
  key: 'BackupKey',
  bytes: 'Data',
  path: 'URL',
  keyStore: 'any BackupKeyStore',
  database: 'any LentDatabase',
  void: 'Void',
};

export type Lines = readonly string[];

export const caseName = (name: string): string => (KEYWORDS.has(name) ? `\`${name}\`` : camelCase(name));
export const indent = (lines: Lines): Lines => lines.map((line) => line && `  ${line}`);
export const block = (head: string, body: Lines): Lines => [`${head} {`, ...indent(body), '}'];
export const paragraphs = (parts: readonly Lines[]): Lines =>
  parts.flatMap((lines) => (lines.length > 0 ? ['', ...lines] : [])).slice(1);

export function typeName(type: Type): string {
  switch (type.kind) {
    case 'list':
      return `[${typeName(type.of)}]`;
    case 'map':
      return `[String: ${typeName(type.of)}]`;
    case 'optional':
    case 'nullable':
      return ['callback', 'database'].includes(type.of.kind)
        ? `(${typeName(type.of)})?`
        : `${typeName(type.of)}?`;
    case 'callback':
      return `@Sendable (${type.takes.kind === 'void' ? '' : typeName(type.takes)}) async throws -> ${typeName(type.gives)}`;
    default:
      return 'name' in type ? type.name : SIMPLE[type.kind];
  }
}

export function parameters(fields: Fields): string[] {
  return Object.entries(fields).map(([name, { type }]) => {
    const escaping = type.kind === 'callback' ? '@escaping ' : '';
    return `${name}: ${escaping}${typeName(type)}${type.kind === 'optional' ? ' = nil' : ''}`;
  });
}

/** One line if it fits, or else a line for each item. */
export function commaList(head: string, items: Lines, tail: string): Lines {
  const line = head + items.join(', ') + tail;
  if (line.length <= WIDTH) return [line];
  const hasComma = (at: number): boolean => at < items.length - 1 || tail === ']';
  return [head, ...indent(items.map((item, at) => (hasComma(at) ? `${item},` : item))), tail];
}

export function comment(text: string | undefined, prefix = '/// '): Lines {
  const lines = text?.match(new RegExp(`\\S.{0,${WIDTH - prefix.length - 1}}(?= |$)`, 'g')) ?? [];
  return lines.map((line, at) => (at === 0 ? prefix : '///'.padEnd(prefix.length)) + line);
}

export function commentWithParameters(text: string, fields: Fields): Lines {
  const described = Object.entries(fields).flatMap(([name, { doc }]) =>
    comment(doc && `${name}: ${doc}`, '///   - '),
  );
  return [...comment(text), ...(described.length > 0 ? ['///', '/// - Parameters:', ...described] : [])];
}
