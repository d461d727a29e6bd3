/**
 * Today's code has every name that a release had. The lists in names/ were taken from each release's own
 * code, and are never written again. If a name is missing here, bring it back as an alias.
 */
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { configSchema as node } from '../../src/node/core/config/config.ts';
import { OLD_KEYS } from '../../src/node/core/config/old-config.ts';
import { configSchema as exchange } from '../../src/node/exchange/config.ts';
import { readableOperatorConfig as operator } from '../../src/operator/config.ts';
import { withOldKeys } from '../../src/platform/files/old-keys.ts';
import * as v from '../../src/protocol/base/schema.ts';
import { configSchema as witness } from '../../src/transparency/witness/config.ts';
import { digestOf, frozenList, frozenNames, pinnedDigest } from './names/frozen.ts';
import { type Names, namesIn, type Section } from './names/list.ts';
import { isSince, RELEASES } from './releases.ts';

/** The lines of a list that today's code cannot meet. No later release may need an entry here. */
const EXCEPTIONS: Readonly<Record<string, readonly RegExp[]>> = {
  '0.1': [
    // Request bodies of format 1 let a login take over an account. A saved deposit had a part of such a body.
    /^api POST \/v1\/register request \.replace/,
    /^sdk .*\.deposit\.replace: /,
    // A corrected result: `cancel` exited with 0 although too few nodes had the cancellation.
    /^json .*\.outcome: 'unfinished'$/,
    // No command of this release ended with these codes: it said `no-quorum`, which exits with 5, as they do
    // now.
    /^exit error (overloaded|quarantined) exits with 1$/,
    // The SDK calls this function. It now needs only some parts of a Response.
    /^sdk client type LearnOptions\.fetch\(\)>: Response$/,
    // Only `learnFleet` can call this constructor.
    /^sdk client value LearnedFleet\(1\)\.rank\.of/,
  ],
};

const pathOf = (line: string): string => line.replace(/(: [^:]*| is required)$/, '');
let today: Names;

beforeAll(() => {
  const paths = new Set(RELEASES.flatMap(({ version }) => frozenNames(version, 'sdk').map(pathOf)));
  today = namesIn(join(import.meta.dirname, '../..'), (path) => paths.has(path));
});

/** A field that could be only some strings may now be any string. */
function missing(then: readonly string[], now: readonly string[]): string[] {
  const has = new Set(now);
  return then.filter((line) => !has.has(line) && !has.has(line.replace(/: '.*'$/, ': string')));
}

/** The lines of today that concern a name of the release, and that the release did not have. */
function added(
  then: readonly string[],
  now: readonly string[],
  ending: string,
  nameOf: (line: string) => string,
): string[] {
  const [had, names] = [new Set(then), new Set(then.map(pathOf))];
  return now.filter((line) => line.endsWith(ending) && !had.has(line) && names.has(nameOf(line)));
}

const isRequired = (line: string): boolean => line.endsWith(' is required');
/** What a function is given. The parameter of a callback is given by the SDK. */
const isInput = (line: string): boolean => (line.match(/\(\d+\)/g) ?? []).length % 2 === 1;

function groupByFirstWord(lines: readonly string[]): [string, string[]][] {
  const groups = Map.groupBy(lines, (line) => line.slice(0, line.indexOf(' ')));
  return [...groups].map(([word, all]) => [word, all.map((line) => line.slice(word.length + 1))]);
}

describe.each(RELEASES)('release $version', ({ version }) => {
  const excepted = EXCEPTIONS[version] ?? [];
  const then = (section: Section) =>
    frozenNames(version, section).filter((line) => !excepted.some((one) => one.test(`${section} ${line}`)));

  test('the list of public names matches its pinned digest', () => {
    expect(digestOf(frozenList(version))).toBe(pinnedDigest(version));
  });

  test.each(['exit', 'metric', 'route'] as const)('every %s is still there', (section) => {
    expect(then(section).length).toBeGreaterThan(10);
    expect(missing(then(section), today[section])).toEqual([]);
  });

  if (isSince(version, '0.5'))
    test.each([
      ['entry point of the packages', 'entry'],
      ['method and callback of the embedded script', 'embedded'],
    ] as const)('every %s is still there', (_, section) => {
      expect(then(section).length).toBeGreaterThan(10);
      expect(missing(then(section), today[section])).toEqual([]);
    });

  test('every command takes its flags and arguments, and requires no others', () => {
    const names = then('command').filter((line) => !isRequired(line));
    expect(missing(names, today.command)).toEqual([]);
    expect(
      added(then('command'), today.command, ' is required', (line) => line.replace(/ (-|argument ).*/, '')),
    ).toEqual([]);
  });

  test("a node's operations still accept and return their fields", () => {
    const names = then('api');
    const isRequest = (line: string) => line.includes(' request ');
    expect(
      missing(
        names.filter((line) => !(isRequest(line) && isRequired(line))),
        today.api,
      ),
    ).toEqual([]);
    expect(
      added(names, today.api.filter(isRequest), ' is required', (line) =>
        line.replace(/\.\w+ is required$/, ''),
      ),
    ).toEqual([]);
  });

  test('for each JSON value that was printed or served, there is one with all its fields', () => {
    const shapes = groupByFirstWord(today.json).map(([, lines]) => lines);
    const gone = groupByFirstWord(then('json')).flatMap(([place, lines]) => {
      const fields = lines.filter((line) => !/: (undefined|null)$/.test(line));
      const [fewest = []] = shapes.map((shape) => missing(fields, shape)).sort((a, b) => a.length - b.length);
      return fewest.map((line) => `${place} ${line}`);
    });
    expect(gone).toEqual([]);
  });

  test('the SDK still has its exports with their types, and omits no field that it always returned', () => {
    const names = then('sdk').filter((line) => isInput(line) || !line.endsWith(': undefined'));
    expect.soft(missing(names, today.sdk)).toEqual([]);
    expect(added(then('sdk'), today.sdk, ': undefined', pathOf).filter((line) => !isInput(line))).toEqual([]);
  });

  // Schemas are found by their paths, so a file that has moved would drop out of a new list unnoticed.
  test("the list of public names includes each program's configuration", () => {
    const listed = groupByFirstWord(then('config')).map(([program]) => program);
    const programs = Object.keys(READERS).filter(
      (program) => program !== 'exchange' || isSince(version, '0.3'),
    );
    expect(listed).toEqual(expect.arrayContaining(programs));
  });

  // Old keys are hidden from today's schemas, so this asks the readers instead of comparing lists.
  test.each(groupByFirstWord(then('config')))(
    'the %s reads a file with all its keys, and one with only the required keys',
    (program, lines) => {
      const reader = READERS[program]!;
      for (const wanted of [() => true, (path: string) => lines.includes(`${path} is required`)]) {
        const { issues = [] } = v.examine(reader, example(lines, '', wanted));
        // The values are only of the right type, so other complaints about them are expected.
        const ofNames = issues.filter(({ message }) =>
          /^Unrecognized key|^Invalid input: expected \w/.test(message),
        );
        expect(ofNames.map((issue) => v.describeIssue(issue))).toEqual([]);
      }
    },
  );
});

const READERS: Readonly<Record<string, v.Schema>> = {
  node: withOldKeys(node, OLD_KEYS),
  witness: withOldKeys(witness),
  operator,
  exchange,
};

const kindsAt = (lines: readonly string[], path: string): string[] =>
  lines
    .filter((line) => line.startsWith(path))
    .flatMap((line) => /^<([\w-]+)>: object$/.exec(line.slice(path.length))?.[1] ?? []);

/** Makes a value of the type that the lines give for this path. */
function example(lines: readonly string[], path: string, wanted: (path: string) => boolean): unknown {
  const has = (type: string) => lines.includes(`${path}: ${type}`);
  if (lines.includes(`${path}[]: variant`))
    return kindsAt(lines, `${path}[]`).map((kind) => ({
      ...(example(lines, `${path}[]<${kind}>`, wanted) as object),
      kind,
    }));
  if (has('array')) return [example(lines, `${path}[]`, wanted)];
  if (!has('object')) return has('integer') ? 1 : has('boolean') ? true : 'text';
  const keys = new Set(lines.map(pathOf).filter((one) => one.replace(/\.\w+$/, '') === path && one !== path));
  return Object.fromEntries(
    [...keys].filter(wanted).map((key) => [key.slice(path.length + 1), example(lines, key, wanted)]),
  );
}
