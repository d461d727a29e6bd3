/**
 * Converts values to and from JSON, following the type descriptions of describe.ts. Error messages name the field,
 * and never include its value.
 */
import { fail, fromBase64url, toBase64url } from '#protocol/base';
import { type Fields, type LoanKind, nullable, path, string, type Type } from './describe.ts';

type Json = Readonly<Record<string, unknown>>;

/** Invokes a callback of the app. It is aborted when its call or object ends, unless `mustFinish` is set. */
export type CallBack = (id: number, value: unknown, options?: { mustFinish: boolean }) => Promise<unknown>;

/** Converts a value to JSON. Omits fields that the type does not list, such as key material in an SDK result. */
export function toJson(type: Type, value: unknown): unknown {
  switch (type.kind) {
    case 'void':
      return null;
    case 'integer':
      return Math.ceil(value as number);
    case 'bytes':
      return toBase64url(value as Uint8Array);
    case 'optional':
    case 'nullable':
      return value === undefined || value === null ? value : toJson(type.of, value);
    case 'list':
      return (value as unknown[]).map((item) => toJson(type.of, item));
    case 'map':
      return Object.fromEntries(
        [...(value as Map<string, unknown>)].map(([name, item]) => [name, toJson(type.of, item)]),
      );
    case 'record':
      return fieldsToJson(type.fields, value as Json);
    case 'union': {
      const { kind } = value as { kind: string };
      return { kind, ...fieldsToJson(type.cases[kind]?.fields ?? {}, value as Json) };
    }
    default:
      return value;
  }
}

const fieldsToJson = (fields: Fields, value: Json): Json =>
  Object.fromEntries(Object.entries(fields).map(([name, { type }]) => [name, toJson(type, value[name])]));

const isObject = (json: unknown): json is Json =>
  typeof json === 'object' && json !== null && !Array.isArray(json);

function fromJson(type: Type, json: unknown, place: string, callBack: CallBack): unknown {
  const refuse = (expected: string): never => fail('malformed', `${place}: expected ${expected}`);
  const inner = (of: Type, value: unknown): unknown => fromJson(of, value, place, callBack);
  switch (type.kind) {
    case 'void':
      return undefined;
    case 'string':
    case 'key':
      return typeof json === 'string' ? json : refuse('a string');
    case 'path':
      return typeof json === 'string' && json !== '' && !json.includes('\0') ? json : refuse('a path');
    case 'integer':
      return Number.isInteger(json) ? json : refuse('a whole number');
    case 'boolean':
      return typeof json === 'boolean' ? json : refuse('true or false');
    case 'bytes':
      return typeof json === 'string' ? fromBase64url(json) : refuse('base64url');
    case 'optional':
      return json === undefined || json === null ? undefined : inner(type.of, json);
    case 'nullable':
      return json === null ? null : inner(type.of, json);
    case 'enum':
      return type.values.find((value) => value === json) ?? refuse(`one of ${type.values.join(', ')}`);
    case 'list':
      return Array.isArray(json) ? json.map((item) => inner(type.of, item)) : refuse('a list');
    case 'map':
      if (!isObject(json)) return refuse('an object');
      return new Map(Object.entries(json).map(([name, item]) => [name, inner(type.of, item)]));
    case 'record':
      return fieldsFromJson(type.fields, json, place, callBack);
    case 'union':
      return refuse('no value, because only results have cases');
    case 'callback':
      if (typeof json !== 'number') return refuse('the number of a callback');
      return async (value: unknown) =>
        inner(type.gives, await callBack(json, toJson(type.takes, value), { mustFinish: 'isState' in type }));
    case 'keyStore':
      if (typeof json !== 'number') return refuse('the number of a callback');
      // Never abort a key store call: an abandoned write could complete after a later one, and erase a key.
      return {
        getItem: async (name: string) =>
          inner(nullable(string), await callBack(json, { name }, { mustFinish: true })),
        setItem: (name: string, text: string) => callBack(json, { name, text }, { mustFinish: true }),
      };
    case 'database':
      if (typeof json !== 'number') return refuse('the number of a callback');
      // Never abort `lend`: the app's function might then not reopen its database.
      return {
        path: async () => inner(path, await callBack(json, {})),
        lend: (kind: LoanKind, loan: string) => callBack(json, { kind, loan }, { mustFinish: true }),
      };
  }
}

/**
 * Converts a JSON object's fields. Unknown names are rejected, because after a typo the call would do something
 * that the app did not ask for.
 */
export function fieldsFromJson(fields: Fields, json: unknown, place: string, callBack: CallBack): Json {
  if (!isObject(json)) return fail('malformed', `${place}: expected an object`);
  const names = Object.keys(fields);
  if (!Object.keys(json).every((name) => names.includes(name)))
    fail('malformed', `${place}: expected only these members: ${names.join(', ') || 'none'}`);
  const members = Object.entries(fields).map(([name, { type }]) => [
    name,
    fromJson(type, json[name], `${place}: ${name}`, callBack),
  ]);
  return Object.fromEntries(members.filter(([, value]) => value !== undefined));
}
