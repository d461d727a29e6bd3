/** Generates the types and methods of the Swift package. */
import type { Cases, Fields, Method, Type } from '../../src/client/platforms/embedded/api/describe.ts';
import { API } from '../../src/client/platforms/embedded/api/index.ts';
import { codes } from '../../src/protocol/base/errors.ts';
import {
  type Generated,
  type NamedType,
  namedTypes,
  pascalCase,
  publicParams,
  sharedFields,
  stateTypeOf,
  typesOf,
} from './model.ts';
import {
  block,
  caseName,
  commaList,
  comment,
  commentWithParameters,
  indent,
  type Lines,
  paragraphs,
  parameters,
  typeName,
} from './swift-syntax.ts';

const FOLDER = 'native/swift/Sources/Holdfast/Generated';
const METHODS = Object.values(API).flatMap((owner) => Object.values(owner));

/** The only parameter that the script does not see. */
const HTTP: Fields = {
  http: {
    type: { kind: 'optional', of: { kind: 'record', name: 'HTTPOptions', doc: '', fields: {} } },
    doc: 'For a proxy, pinned certificates or a private authority.',
  },
};

/** Lists a type with all in it, each with whether it goes to the script. A callback's argument goes the other way. */
function usesOf(type: Type, isSent: boolean): { type: Type; isSent: boolean }[] {
  if ('of' in type) return usesOf(type.of, isSent);
  if (type.kind === 'callback') return [...usesOf(type.takes, false), ...usesOf(type.gives, true)];
  const records = type.kind === 'union' ? Object.values(type.cases) : type.kind === 'record' ? [type] : [];
  const inner = records.flatMap(({ fields }) => typesOf(fields));
  return [{ type, isSent }, ...inner.flatMap((member) => usesOf(member, isSent))];
}

const USES = METHODS.flatMap(({ params, result }) => [
  ...typesOf(params).flatMap((type) => usesOf(type, true)),
  ...usesOf(result, false),
]);

const entries = (names: readonly string[]): Lines => names.map((name) => `"${name}": ${name}`);
const decoded = (name: string): string => `json["${name}"].decoded()`;
const rawCase = (value: string): string =>
  `case ${caseName(value)}${value.includes('-') ? ` = "${value}"` : ''}`;

/** The initializer is public for results too, so that an app can make them in its tests and previews. */
function recordBody(fields: Fields): Lines {
  const properties = Object.entries(fields).flatMap(([name, { type, doc }]) => [
    ...comment(doc),
    `public var ${name}: ${typeName(type)}`,
  ]);
  const assignments = Object.keys(fields).map((name) => `self.${name} = ${name}`);
  return [
    ...properties,
    '',
    ...commaList('public init(', parameters(fields), ') {'),
    ...indent(assignments),
    '}',
  ];
}

function unionBody(cases: Cases): Lines {
  return Object.entries(cases).flatMap(([kind, { doc, fields }]) => {
    const head = `case ${caseName(kind)}`;
    const values = parameters(fields);
    return [
      ...commentWithParameters(doc, fields),
      ...(values.length > 0 ? commaList(`${head}(`, values, ')') : [head]),
    ];
  });
}

function sharedProperties(cases: Cases): Lines[] {
  return Object.entries(sharedFields(cases)).map(([name, { type, doc }]) => {
    const branches = Object.entries(cases).map(([kind, { fields }]) => {
      const values = Object.keys(fields).map((field) => (field === name ? `let ${name}` : '_'));
      return `case .${caseName(kind)}(${values.join(', ')}): ${name}`;
    });
    return [
      ...comment(doc),
      ...block(`public var ${name}: ${typeName(type)}`, ['switch self {', ...branches, '}']),
    ];
  });
}

/** A `switch` over these constants needs a `default`, so a new one breaks no app. */
const openEnumBody = (values: readonly string[]): Lines =>
  paragraphs([
    ['public let rawValue: String'],
    block('public init(rawValue: String)', ['self.rawValue = rawValue']),
    values.map((value) => `public static let ${caseName(value)} = Self(rawValue: "${value}")`),
  ]);

function declaration(type: NamedType): Lines {
  if (type.kind === 'enum' && type.isOpen)
    return block(
      `public struct ${type.name}: RawRepresentable, Sendable, Hashable`,
      openEnumBody(type.values),
    );
  if (type.kind === 'enum')
    return block(`public enum ${type.name}: String, Sendable, CaseIterable`, type.values.map(rawCase));
  if (type.kind === 'union')
    return block(
      `public enum ${type.name}: Sendable, Equatable`,
      paragraphs([unionBody(type.cases), ...sharedProperties(type.cases)]),
    );
  return block(`public struct ${type.name}: Sendable, Equatable`, recordBody(type.fields));
}

function unionDecoder(cases: Cases): Lines {
  const branches = Object.entries(cases).flatMap(([kind, { fields }]) => {
    const values = Object.keys(fields).map((name) => `${name}: ${decoded(name)}`);
    const name = caseName(kind);
    const assignment =
      values.length > 0 ? commaList(`self = try .${name}(`, values, ')') : [`self = .${name}`];
    return [`case "${kind}":`, ...indent(assignment)];
  });
  return ['switch try String(json: json["kind"]) {', ...branches, 'default:', '  throw JSON.mismatch', '}'];
}

function conversion(type: NamedType, isSent: boolean): Lines {
  if (!USES.some((use) => use.type === type && use.isSent === isSent)) return [];
  const head = `extension ${type.name}: ${isSent ? 'ToJSON' : 'FromJSON'}`;
  const decoder = (body: Lines): Lines => block(head, block('init(json: JSON) throws', body));
  if (type.kind === 'enum') return [`${head} {}`];
  if (type.kind === 'union') return decoder(unionDecoder(type.cases));
  const names = Object.keys(type.fields);
  if (isSent) return block(head, block('var json: JSON', commaList('[', entries(names), ']')));
  return decoder(names.map((name) => `${name} = try ${decoded(name)}`));
}

const kindOf = (type: Type): Type['kind'] => ('of' in type ? kindOf(type.of) : type.kind);
const isCallback = (type: Type): boolean => kindOf(type) === 'callback';
/** An object of the app, which the script reaches through one callback. */
const isAppObject = (type: Type): boolean => ['keyStore', 'database'].includes(kindOf(type));

function callbackAssignment(name: string, type: Type): Lines {
  if (isAppObject(type) && 'of' in type && type.of.kind === 'list')
    return [`call.callbackLists["${name}"] = ${name}?.map { $0.callback() }`];
  if (isAppObject(type)) return [`call.callbacks["${name}"] = ${name}${'of' in type ? '?' : ''}.callback()`];
  if ('isState' in type) return [`call.callbacks["${name}"] = states.callback`];
  if (!isCallback(type)) return [];
  if ('of' in type) return block(`if let ${name}`, callbackAssignment(name, type.of));
  const { takes, gives } = type as Extract<Type, { kind: 'callback' }>;
  const invocation = `try await ${name}(${takes.kind === 'void' ? '' : 'value.decoded()'})`;
  const head = `call.callbacks["${name}"] = { ${takes.kind === 'void' ? '_' : 'value'} in`;
  return gives.kind === 'void'
    ? [head, ...indent([invocation, 'return .null']), '}']
    : [`${head} ${invocation}.json }`];
}

function lastStatement(owner: keyof typeof API, { creates, result }: Method<never>): string {
  if (creates === undefined)
    return result.kind === 'void'
      ? 'try await Bridge.shared.run(call)'
      : 'return try await Bridge.shared.run(call).decoded()';
  const http = owner === 'holdfast' ? ', http: http ?? HTTPOptions()' : '';
  return `return try await ${pascalCase(creates)}(Bridge.shared.create(call${http}), states)`;
}

function methodOf(owner: keyof typeof API, name: string, method: Method<never>): Lines {
  const { doc, params, result, creates } = method;
  const values = Object.fromEntries(Object.entries(params).filter(([, { type }]) => !isCallback(type)));
  // Functions come last, for trailing closures.
  const ordered = { ...values, ...(creates && owner === 'holdfast' && HTTP), ...publicParams(params) };
  const returned = creates ? pascalCase(creates) : typeName(result);
  const tail = `) async throws${returned === 'Void' ? '' : ` -> ${returned}`} {`;
  const sent = entries(
    Object.entries(values).flatMap(([param, { type }]) => (isAppObject(type) ? [] : param)),
  );
  const state = stateTypeOf(params);
  const source = state ? [`let states = StateSource<${typeName(state)}>()`] : [];
  const assignments = [
    ...(sent.length > 0 ? commaList('call.arguments = [', sent, ']') : []),
    ...Object.entries(params).flatMap(([param, { type }]) => callbackAssignment(param, type)),
  ];
  const target = owner === 'holdfast' ? '' : ', target: self.handle';
  const call = `${assignments.length > 0 ? 'var' : 'let'} call = Call(method: "${owner}.${name}"${target})`;
  return [
    ...commentWithParameters(doc, ordered),
    ...commaList(`public func ${name}(`, parameters(ordered), tail),
    ...indent([...source, call, ...assignments, lastStatement(owner, method)]),
    '}',
  ];
}

function membersOf(owner: keyof typeof API): Lines {
  return paragraphs(Object.entries(API[owner]).map(([name, method]) => methodOf(owner, name, method)));
}

function errorCodes(): Lines {
  const all = { ...codes, unknown: { next: 'This release does not know the code. Read the message.' } };
  const cases = Object.entries(all).flatMap(([code, { next }]) => [...comment(next), rawCase(code)]);
  return block('extension HoldfastError', [
    ...comment('The codes of docs/reference/errors.md. A later release may add more.'),
    ...block('public enum Code: String, Sendable', cases),
  ]);
}

export function swiftFiles(): Generated {
  const types = namedTypes();
  const files = {
    // Not in a type `Holdfast`: that would hide the module, and an app with its own `Backups` could not name ours.
    Functions: membersOf('holdfast'),
    BackupAccount: block('extension BackupAccount', membersOf('backupAccount')),
    Backups: block('extension Backups', membersOf('backups')),
    Types: paragraphs(types.map((type) => [...comment(type.doc), ...declaration(type)])),
    Conversions: paragraphs(types.flatMap((type) => [conversion(type, true), conversion(type, false)])),
    ErrorCodes: errorCodes(),
  };
  const header = ['// `npm run native` writes this file. Do not edit it.', 'import Foundation', ''];
  return Object.fromEntries(
    Object.entries(files).map(([name, lines]) => [
      `${FOLDER}/${name}.swift`,
      [...header, ...lines, ''].join('\n'),
    ]),
  );
}
