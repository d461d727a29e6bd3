/**
 * Describes types as data. The script converts arguments and results by these descriptions, the compiler checks them
 * against the SDK, and scripts/native generates the Kotlin and Swift types from them.
 */
import type { TextStorage } from '../../../vault/device-state/versioned-json.ts';

export type Type =
  /** In JSON, a `key` is 64 hex digits, `bytes` are base64url, a `path` is absolute, and `void` is null. */
  | { readonly kind: 'string' | 'integer' | 'boolean' | 'key' | 'bytes' | 'path' | 'void' }
  /** An `optional` value may be left out. A `nullable` one must be given, perhaps as null. */
  | { readonly kind: 'list' | 'map' | 'optional' | 'nullable'; readonly of: Type }
  /** `isOpen` means that a later release may add values, so the type is not an `enum` in Kotlin and Swift. */
  | ({ readonly kind: 'enum'; readonly values: readonly string[]; readonly isOpen?: true } & Named)
  | ({ readonly kind: 'record'; readonly fields: Fields } & Named)
  /** The member `kind` of a value names its case. */
  | ({ readonly kind: 'union'; readonly cases: Cases } & Named)
  /** In JSON, a callback is a number that the host has chosen. */
  | { readonly kind: 'callback'; readonly takes: Type; readonly gives: Type; readonly isState?: true }
  /** In JSON, the number of a callback. It takes `{name}` to get an item, and `{name, text}` to set one. */
  | { readonly kind: 'keyStore' }
  /**
   * In JSON, the number of a callback. It takes `{}` to return the database's path, and `{kind, loan}` to give the
   * SDK temporary access to the database.
   */
  | { readonly kind: 'database' };

export type LoanKind = 'withConnection' | 'whileClosed';

export interface HostDatabase {
  path(): Promise<string>;
  /** Calls the app's function that `kind` names, and resolves when it has returned. */
  lend(kind: LoanKind, loan: string): Promise<unknown>;
}

interface Named {
  readonly name: string;
  readonly doc: string;
}

/** A type description with its TypeScript type. `value` exists only for the compiler. */
export type Typed<T> = Type & { readonly doc?: string; readonly value?: readonly [T] };
export type Fields = Readonly<Record<string, { readonly type: Type; readonly doc?: string }>>;
export type Cases = Readonly<Record<string, { readonly doc: string; readonly fields: Fields }>>;

export type ValueOf<T> = T extends { readonly value?: readonly [infer V] } ? V : never;

/** A member is a type, or a type and its documentation. */
export type Members = Readonly<Record<string, Typed<unknown> | readonly [Typed<unknown>, string]>>;
type MemberValue<M> = ValueOf<M extends readonly [infer T, string] ? T : M>;
type OptionalNames<M> = { [N in keyof M]: undefined extends MemberValue<M[N]> ? N : never }[keyof M];

export type ObjectOf<M> = { readonly [N in Exclude<keyof M, OptionalNames<M>>]: MemberValue<M[N]> } & {
  readonly [N in OptionalNames<M>]?: Exclude<MemberValue<M[N]>, undefined>;
};

export const string: Typed<string> = { kind: 'string' };
export const integer: Typed<number> = { kind: 'integer' };
export const boolean: Typed<boolean> = { kind: 'boolean' };
export const key: Typed<string> = { kind: 'key' };
export const bytes: Typed<Uint8Array> = { kind: 'bytes' };
export const path: Typed<string> = { kind: 'path' };
export const keyStore: Typed<TextStorage> = { kind: 'keyStore' };
export const database: Typed<HostDatabase> = { kind: 'database' };
export const nothing: Typed<void> = { kind: 'void' };

export const list = <T>(of: Typed<T>): Typed<readonly T[]> => ({ kind: 'list', of });
export const map = <T>(of: Typed<T>): Typed<ReadonlyMap<string, T>> => ({ kind: 'map', of });
export const optional = <T>(of: Typed<T>): Typed<T | undefined> => ({ kind: 'optional', of });
export const nullable = <T>(of: Typed<T>): Typed<T | null> => ({ kind: 'nullable', of });

export function callback<A, R>(takes: Typed<A>, gives: Typed<R>): Typed<(value: A) => Promise<R>> {
  return { kind: 'callback', takes, gives };
}

/**
 * Describes the callback that receives the states of the object that a call creates. The Kotlin or Swift package
 * supplies it, and exposes an observable state to the app.
 */
export function stateCallback<S>(state: Typed<S>): Typed<(state: S) => Promise<void>> {
  return { kind: 'callback', takes: state, gives: nothing, isState: true };
}

function fieldsOf(members: Members): Fields {
  return Object.fromEntries(
    Object.entries(members).map(([name, member]) => [
      name,
      'kind' in member ? { type: member } : { type: member[0], doc: member[1] },
    ]),
  );
}

export function enumOf<const V extends string>(name: string, doc: string, values: readonly V[]): Typed<V> {
  return { kind: 'enum', name, doc, values };
}

export function openEnumOf<const V extends string>(
  name: string,
  doc: string,
  values: readonly V[],
): Typed<V> {
  return { kind: 'enum', name, doc: `${doc} A later release may add values.`, values, isOpen: true };
}

export function record<const M extends Members>(name: string, doc: string, members: M): Typed<ObjectOf<M>> {
  return { kind: 'record', name, doc, fields: fieldsOf(members) };
}

type OrUndefined<T> = { [N in keyof T]: undefined extends T[N] ? T[N] | undefined : T[N] };

/** A record that only the SDK makes, and whose optional members it may set to undefined. JSON leaves those out. */
export function resultRecord<const M extends Members>(
  name: string,
  doc: string,
  members: M,
): Typed<OrUndefined<ObjectOf<M>>> {
  return { kind: 'record', name, doc, fields: fieldsOf(members) };
}

export function union<const C extends Readonly<Record<string, readonly [doc: string, Members]>>>(
  name: string,
  doc: string,
  given: C,
): Typed<{ [K in keyof C]: { readonly kind: K } & ObjectOf<C[K][1]> }[keyof C]> {
  const cases = Object.entries(given).map(([kind, [about, members]]) => [
    kind,
    { doc: about, fields: fieldsOf(members) },
  ]);
  return { kind: 'union', name, doc, cases: Object.fromEntries(cases) };
}

export interface Method<Target> {
  readonly doc: string;
  readonly params: Fields;
  readonly result: Type;
  /** Set if the call creates an object of this class under a new handle. */
  readonly creates?: 'backupAccount' | 'backups';
  run(target: Target, args: object): unknown;
}

export type MethodNames<T> = { [N in keyof T]-?: T[N] extends CallableFunction ? N : never }[keyof T];

interface MethodOf<Target, P, R> extends Pick<Method<Target>, 'doc' | 'creates'> {
  readonly params?: P;
  readonly result: Typed<R>;
  run(target: Target, args: ObjectOf<P> & { readonly signal: AbortSignal }): NoInfer<R | Promise<R>>;
}

/** @returns a function that describes one method of the target */
export function methodsOf<Target>() {
  return <R, const P extends Members = Record<never, never>>(
    method: MethodOf<Target, P, R>,
  ): Method<Target> => ({ ...method, params: fieldsOf(method.params ?? {}) });
}
