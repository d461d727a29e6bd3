/** Public results call their recovery method `method`. Earlier releases called it `way`. */

/** A result about one recovery method. */
export interface AboutMethod<Method> {
  /** The recovery method. */
  readonly method: Method;
  /** @deprecated Use `method`. */
  readonly way: Method;
}

/** Unlike `Omit`, this keeps the members of a union apart. */
type WithoutOldName<T> = { [K in keyof T as Exclude<K, 'way'>]: T[K] };

export function withOldMethodName<const T extends { readonly method: unknown }>(
  result: T,
): WithoutOldName<T> & AboutMethod<T['method']> {
  return { ...result, way: result.method };
}
