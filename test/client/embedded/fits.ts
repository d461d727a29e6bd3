import type { Fields, Type } from '../../../src/client/platforms/embedded/api/describe.ts';

type Json = ReturnType<typeof JSON.parse>;

/** Kotlin and Swift refuse a result that does not fit its type. */
export function fits(type: Type, json: Json): boolean {
  const hasFields = (fields: Fields, members: Json) =>
    Object.keys({ ...fields, ...members }).every(
      (name) => name in fields && fits(fields[name]!.type, members[name]),
    );
  if (type.kind === 'optional') return json === undefined || fits(type.of, json);
  if (type.kind === 'nullable') return json === null || fits(type.of, json);
  if ('of' in type) return Object.values(json).every((item) => fits(type.of, item));
  if (type.kind === 'record') return hasFields(type.fields, json);
  if (type.kind === 'union')
    return hasFields({ ...type.cases[json.kind]!.fields, kind: { type: { kind: 'string' } } }, json);
  if (type.kind === 'enum') return type.values.includes(json);
  if (type.kind === 'integer') return Number.isSafeInteger(json);
  return type.kind === 'void'
    ? json === null
    : typeof json === (type.kind === 'boolean' ? 'boolean' : 'string');
}
