/**
 * The properties of a value of unknown type, such as parsed JSON or a caught error. Each is `unknown` too, so the caller
 * must check it. A value that is no object has none.
 */
export function propertiesOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}
