/** Finds the changes of Kotlin or Swift declarations (native-declarations.ts) after which an app may not compile. */
import { type Language, splitOutside } from './native-declarations.ts';

interface Signature {
  /** The declaration without its parameters. */
  readonly outline: string;
  readonly parameters: readonly string[];
}

/** The manual says that these get further cases. */
const OPEN_ENUMS = ['holdfast.ErrorCode', 'holdfast.HoldfastError.Code'];

function signatureOf(line: string): Signature {
  const start = line.indexOf('(') + 1;
  // A pattern must name all values of a case.
  if (start === 0 || line.includes(' > case ')) return { outline: line, parameters: [] };
  const [list = ''] = splitOutside(line.slice(start), ')');
  return {
    outline: line.slice(0, start) + line.slice(start + list.length),
    parameters: list === '' ? [] : splitOutside(list, ', '),
  };
}

const isSame = (then: string, now = ''): boolean => now === then || now.startsWith(`${then} = `);
const isFunction = (parameter = ''): boolean => parameter.includes('->');

function takesSameCalls(then: readonly string[], now: readonly string[], language: Language): boolean {
  const isNew = (parameter: string): boolean => !then.some((old) => isSame(old, parameter));
  const remaining = now.filter((parameter) => !isNew(parameter));
  if (!then.every((old, i) => isSame(old, remaining[i]))) return false;
  if (!now.filter(isNew).every((parameter) => parameter.includes(' = '))) return false;
  if (!isFunction(then.at(-1))) return language === 'swift' || !now.slice(0, then.length).some(isNew);

  // Swift gives a trailing closure to the first parameter that can take it, and Kotlin to the last one.
  if (language === 'swift')
    return !now
      .slice(0, now.indexOf(remaining.at(-1)!))
      .filter(isNew)
      .some(isFunction);
  return !isNew(now.at(-1)!) && !now.slice(0, then.length - 1).some(isNew);
}

/** The cases of each enum and sealed interface. An app's `when` or `switch` may list them all. */
function casesOf(lines: readonly string[]): Map<string, string[]> {
  const cases = lines.flatMap((line) => /^holdfast\.\S+ > (case|data \w+) [\w`]+/.exec(line)?.[0] ?? []);
  return Map.groupBy(cases, (line) => line.split(' ')[0]!);
}

export function breakingChanges(
  then: readonly string[],
  now: readonly string[],
  language: Language,
): string[] {
  const overloads = Map.groupBy(now.map(signatureOf), ({ outline }) => outline);
  const gone = then.filter((line) => {
    const { outline, parameters } = signatureOf(line);
    return !overloads.get(outline)?.some((today) => takesSameCalls(parameters, today.parameters, language));
  });
  const casesNow = casesOf(now);
  const newCases = [...casesOf(then)]
    .filter(([type]) => !OPEN_ENUMS.includes(type))
    .flatMap(([type, known]) => casesNow.get(type)?.filter((line) => !known.includes(line)) ?? []);
  return [...gone.map((line) => `gone or changed: ${line}`), ...newCases.map((line) => `new case: ${line}`)];
}
