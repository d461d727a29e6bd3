/** Every command in a message runs as it is printed, and no advice for a fleet is to edit a generated file. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseAst } from 'vitest/node';
import { configSchema } from '../../src/node/core/config/config.ts';
import { REMEDIES } from '../../src/protocol/base/remedies.ts';
import { ROOT } from '../docs/pages.ts';
import { configurationList } from '../project/configuration.ts';
import { badCommandsIn, COMPUTED, commandsIn } from './advice.ts';

/** The strings that begin like a command, and are labels in formats, names of locks or processes, or keys of tables. */
const LABELS =
  /^holdfast (printed key|history|storage passkey|peer|probe|(backups|users) of)\b|^holdfast (\w+|appliance build)$|holdfast node (core|server)$/;
/** The commands whose name or options are computed, so that their source says too little. */
const COMPUTED_COMMANDS = /holdfast (…|operator …|custodian give …|verify (……|:)|log audit --log … …)/;

/** Collects the strings and templates below a node of the syntax tree. */
function stringsIn(node: unknown): string[] {
  if (typeof node !== 'object' || node === null) return [];
  const { type, value, quasis } = node as {
    type?: string;
    value?: unknown;
    quasis?: { value: { cooked: string } }[];
  };
  if (type === 'Literal') return typeof value === 'string' ? [value] : [];
  const template = quasis ? [quasis.map((quasi) => quasi.value.cooked).join(COMPUTED)] : [];
  return [...template, ...Object.values(node).flatMap(stringsIn)];
}

function messagesIn(file: string): string[] {
  const text = readFileSync(join(ROOT, file), 'utf8');
  if (!text.includes('holdfast ')) return [];
  if (file.startsWith('src')) return stringsIn(parseAst(text, { lang: file.endsWith('x') ? 'tsx' : 'ts' }));
  const lines = text.split('\n').filter((line) => !line.trimStart().startsWith('#'));
  return lines.map((line) =>
    line
      .replace(/^( *echo )"(.*)"/, '$1$2')
      .replaceAll('\\"', '"')
      .replace(/\$\{?\w+\}?/g, COMPUTED),
  );
}

test.each([
  ['Meanwhile run "holdfast deploy snapshot".', "missing required argument 'snapshot'"],
  ['"holdfast deploy spare" makes one', "missing required argument 'node'"],
  ['Ada runs: holdfast deploy apply node-1 --discard. Then wait.', "unknown option '--discard'"],
  ['It is from "holdfast deploy fly".', "unknown command 'fly'"],
  ['Run "holdfast deploy generate node-1".', 'too many arguments'],
  ['Run "holdfast deploy sign --new-key --publish".', 'cannot be used with'],
])('the check of advice refuses %j', (message, why) => {
  expect(badCommandsIn(message)).toEqual([expect.stringContaining(why)]);
});

test('the CLI accepts every command in the messages of the programs and of the installers', () => {
  const files = globSync(['src/**/*.{ts,tsx}', 'deploy/**/*.{sh,yml}'], { cwd: ROOT });
  const messages = files.flatMap((file) =>
    messagesIn(file)
      .filter((message) => !LABELS.test(message))
      .map((message) => ({ file, message })),
  );
  expect(messages.flatMap(({ message }) => commandsIn(message)).length).toBeGreaterThan(300);
  const refused = messages.flatMap(({ file, message }) =>
    badCommandsIn(message).map((bad) => `${file}: ${bad}`),
  );
  expect(refused.filter((bad) => !COMPUTED_COMMANDS.test(bad))).toEqual([]);
});

test('advice that changes a setting of a node names the deployment file, and not the generated node.json', () => {
  const keys = [
    ...configurationList(configSchema).matchAll(/^- `(?:.*\.)?([a-z]+[A-Z]\w*|peers|metrics)`/gm),
  ];
  const setting = new RegExp(`(?<!in its )"(\\w+\\.)*(${keys.map(([, key]) => key).join('|')})"`);
  const withSetting = Object.values(REMEDIES).filter((advice) => setting.test(advice));
  expect(withSetting.length).toBeGreaterThan(4);
  expect(withSetting.filter((advice) => !advice.includes('the deployment file'))).toEqual([]);
});
