/** Maps JSON member names to the names used in the code. They can differ, because formats never change. */
import * as v from 'valibot';
import { codec } from './schema-encode.ts';

type Names = Readonly<Record<string, string>>;

/** T with its properties renamed. If T is a union, each alternative is renamed separately. */
export type Renamed<T, N extends Names> = { [K in keyof T as K extends keyof N ? N[K] : K]: T[K] };

/**
 * Reads an object with `json`, and gives its members the program's names. `encode` restores those of the format.
 * @param names the program's name for each name in the format that differs
 */
export function renamed<I, J extends object, const N extends Names>(
  names: N,
  json: v.GenericSchema<I, J>,
): v.GenericSchema<I, Renamed<J, N>> {
  const toProgram = new Map(Object.entries(names));
  const toFormat = new Map([...toProgram].map(([inFormat, inProgram]) => [inProgram, inFormat]));
  return codec(
    json,
    v.transform((read: J) => rename(read, toProgram) as Renamed<J, N>),
    (value) => rename(value, toFormat) as J,
  );
}

/**
 * Gives members the names of a format that has no schema, such as the output of a command.
 * @param names the format's name for each name in the program that differs
 */
export function renameMembers<T extends object, const N extends Names>(names: N, value: T): Renamed<T, N> {
  return rename(value, new Map(Object.entries(names))) as Renamed<T, N>;
}

/** Keeps the order of the members. */
function rename(value: object, names: ReadonlyMap<string, string>): object {
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [names.get(name) ?? name, member]));
}
