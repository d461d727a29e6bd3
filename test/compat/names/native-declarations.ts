/**
 * Lists the public declarations of the Kotlin and Swift packages, as lines of `OWNER > DECLARATION`. Their compilers
 * would take minutes, so this reads the sources. It relies on what the builds enforce: indentation, and an explicit
 * `public`.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export type Language = 'kotlin' | 'swift';

const SOURCES: Readonly<Record<Language, string>> = {
  kotlin: 'native/kotlin/src/main/kotlin/**/*.kt',
  swift: 'native/swift/Sources/Holdfast/**/*.swift',
};
const STRING_OR_COMMENT = /"(?:\\.|[^"\\\n])*"|\/\/.*|\/\*[\s\S]*?\*\//g;
const TYPE = /^(?:\w+ )*?(?:enum class|class|interface|object|struct|enum|protocol|extension)\b ?([\w.]*)/;
const HIDDEN_CONSTRUCTOR = / (?:internal|private) constructor\((.*)\)$/;
const INTERNAL_PROTOCOLS = ['ToJSON', 'FromJSON'];

/** Splits at each separator that is outside all brackets. */
export function splitOutside(text: string, separator: string): string[] {
  const parts: string[] = [];
  let depth = 0;
  let start = 0;
  for (let at = 0; at < text.length; at += 1) {
    if (depth === 0 && text.startsWith(separator, at)) {
      parts.push(text.slice(start, at));
      start = at + separator.length;
    }
    if ('([{<'.includes(text[at]!)) depth += 1;
    else if (')]}>'.includes(text[at]!) && text[at - 1] !== '-') depth -= 1;
  }
  return [...parts, text.slice(start)];
}

/** Removes the comments, and joins the lines that a formatter has wrapped. */
function* statementsOf(source: string): Generator<{ indent: number; text: string }> {
  const code = source.replace(STRING_OR_COMMENT, (found) =>
    found.startsWith('"') ? found.replace(/[()]/g, '') : '',
  );
  let pending = '';
  for (const line of code.replace(/\n\s*(?=->|async\b|throws\b|\{$)/gm, ' ').split('\n')) {
    pending += `${line} `;
    if (pending.split('(').length > pending.split(')').length || pending.endsWith('= ')) continue;
    const text = pending.trim().replace(/\s+/g, ' ').replaceAll('( ', '(').replace(/,? \)/g, ')');
    if (text !== '') yield { indent: pending.search(/\S/), text: text.replace(/^(@\w+(\(.*?\))? )+/, '') };
    pending = '';
  }
}

/** A type, each of its supertypes, and the properties in a constructor that apps cannot call. */
function typeLines(header: string, owner: string, name: string): string[] {
  const [declaration = '', supertypes] = splitOutside(header, ':').map((part) => part.trim());
  const properties = splitOutside(HIDDEN_CONSTRUCTOR.exec(declaration)?.[1] ?? '', ', ');
  const conformances = (supertypes === undefined ? [] : splitOutside(supertypes, ', '))
    .map((supertype) => supertype.replace(/\(.*/, ''))
    .filter((supertype) => !INTERNAL_PROTOCOLS.includes(supertype));
  return [
    ...(header.startsWith('extension') ? [] : [`${owner} > ${declaration.replace(HIDDEN_CONSTRUCTOR, '')}`]),
    ...properties.filter((text) => text.startsWith('public ')).map((text) => `${name} > ${text}`),
    ...conformances.map((supertype) => `${name} > is ${supertype}`),
  ];
}

interface Scope {
  readonly indent: number;
  readonly header: string;
  /** Undefined if apps see nothing in it. */
  readonly name: string | undefined;
}

function memberLines(header: string, { name, header: ofOwner }: Scope): string[] {
  if (header.startsWith('public typealias ')) return [`${name} > ${header}`];
  if (header.startsWith('public ')) return [`${name} > ${splitOutside(header, ' = ')[0]}`];
  const isCase = /\benum\b/.test(ofOwner) && /^(case |[A-Z])/.test(header);
  return isCase ? [`${name} > case ${header.replace(/^case |[,;]$/g, '')}`] : [];
}

export function declarationsIn(source: string): string[] {
  const lines: string[] = [];
  const publicTypes = new Set(['holdfast']);
  const scopes: Scope[] = [{ indent: -1, header: '', name: 'holdfast' }];
  for (const { indent, text } of statementsOf(source)) {
    while (scopes.at(-1)!.indent >= indent) scopes.pop();
    const owner = scopes.at(-1)!;
    if (owner.name === undefined) continue;
    const [header = ''] = splitOutside(text, ' {');
    const type = /^(public|extension) /.test(header) ? TYPE.exec(header) : null;
    const name = type === null ? undefined : `${owner.name}.${type[1] || 'Companion'}`;
    lines.push(...(name === undefined ? memberLines(header, owner) : typeLines(header, owner.name, name)));
    if (name !== undefined && header.startsWith('public ')) publicTypes.add(name);
    scopes.push({ indent, header, name });
  }
  // An extension does not show whether its type is public.
  return lines
    .filter((line) => publicTypes.has(line.split(' ')[0]!))
    .map((line) => line.replaceAll('public ', ''));
}

export function nativeNames(root: string, language: Language): string[] {
  const files = globSync(join(root, SOURCES[language]));
  return declarationsIn(files.map((file) => readFileSync(file, 'utf8')).join('\n'));
}
