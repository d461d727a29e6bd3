/** Turns the arguments and results of calls between Node and a browser into JSON, with their bytes and errors. */
import { HoldfastError } from '../../../../src/client/index.ts';

function replace(this: Record<string, unknown>, name: string, value: unknown): unknown {
  // A Buffer's `toJSON` has already changed `value`.
  const original = this[name];
  if (original instanceof Uint8Array) return { $bytes: original.toBase64() };
  if (!(original instanceof Error)) return value;
  const { message, stack, code, evidence } = original as HoldfastError;
  return { $error: { name: original.name, message, stack, code, evidence } };
}

function revive(_: string, value: unknown): unknown {
  const { $bytes, $error } = Object(value);
  if ($bytes !== undefined) return Uint8Array.fromBase64($bytes);
  if ($error === undefined) return value;
  if ($error.name === 'HoldfastError') return new HoldfastError($error.code, $error.message, $error.evidence);
  return Object.assign($error.name === 'TypeError' ? new TypeError() : new Error(), $error);
}

export const encode = (value: unknown): string => JSON.stringify(value, replace);
export const decode = (text: string) => JSON.parse(text, revive);

export interface Outcome {
  readonly result?: unknown;
  readonly error?: unknown;
}

export async function outcomeOf(work: () => unknown): Promise<Outcome> {
  try {
    return { result: await work() };
  } catch (error) {
    return { error };
  }
}

export function resultOf({ result, error }: Outcome) {
  if (error !== undefined) throw error;
  return result as never;
}
