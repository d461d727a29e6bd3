/** Public results call their recovery method `method`. Earlier releases called it `way`. */

/** A result about one recovery method. */
export interface AboutMethod<Method> {
  /** The recovery method. */
  readonly method: Method;
  /** @deprecated Use `method`. */
  readonly way: Method;
}

export function withOldMethodName<const T extends { readonly method: unknown }>(
  result: T,
): Omit<T, 'way'> & AboutMethod<T['method']> {
  return { ...result, way: result.method };
}
