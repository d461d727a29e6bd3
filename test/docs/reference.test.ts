/**
 * The reference lists every configuration key and error code, and the examples of configurations are valid.
 * `vitest run test/docs/reference.test.ts --update` writes the lists.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import * as node from '../../src/node/core/config/config.ts';
import * as exchange from '../../src/node/exchange/config.ts';
import { operatorConfigSchema } from '../../src/operator/config.ts';
import { deploymentSchema } from '../../src/operator/deployment/file/schema.ts';
import { EFFECTS, type Effect, effectsOf } from '../../src/operator/deployment/plan/effects.ts';
import { EXIT_CODES } from '../../src/platform/terminal/report.ts';
import { codes } from '../../src/protocol/base/errors.ts';
import * as witness from '../../src/transparency/witness/config.ts';
import { configurationList, describeMisuse } from '../project/configuration.ts';
import { codeBlocks, ROOT, readPage } from './pages.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-examples-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Compares all that follows a heading. The text before it is written by hand. */
async function expectGenerated(page: string, heading: string, text: string): Promise<void> {
  const [introduction] = readPage(page).split(`\n## ${heading}\n`);
  expect(text).not.toContain('undefined');
  await expect(`${introduction}\n## ${heading}\n\n${text}\n`).toMatchFileSnapshot(join(ROOT, page));
}

/** The items for the keys of `token` that only the node's page lists. The other pages link to it. */
const SHARED_TOKEN_KEYS = /^- `token\.(?:pin\.|serial|profile|initString).*\n(?: .*\n)*/gm;

// Each page states its most common misuse of a setting once, in its introduction.
test.each([
  ['node', node.configSchema, 'deny service at this node'],
  ['operator', operatorConfigSchema, 'keep this operator from publishing'],
  ['witness', witness.configSchema, 'deny service at this witness'],
  ['exchange', exchange.configSchema, 'keep people from signing in'],
])('the reference lists every configuration key of the %s', (name, schema, defaultAtMost) => {
  const page = `docs/reference/${name}-configuration.md`;
  const list = configurationList(schema)
    .split('\n')
    .filter((line) => line !== `  - ${describeMisuse(defaultAtMost)}`)
    .join('\n');
  expect(readPage(page)).toContain(`can only ${defaultAtMost}.`);
  return expectGenerated(page, 'Keys', name === 'node' ? list : list.replace(SHARED_TOKEN_KEYS, ''));
});

/** Each completes a sentence that begins with "A change". */
const EFFECT_PHRASES: Readonly<Record<Effect, string>> = {
  nothing: 'affects only later ceremonies',
  reload: 'is installed without restarting a node',
  server: "restarts the nodes' servers",
  core: "restarts the nodes' cores",
  clients: 'must reach the clients',
  ceremony: 'needs a ceremony',
  permanent: 'is not possible once the fleet exists',
};
const ALL_OF = new Intl.ListFormat('en-GB');
const ONE_OF = new Intl.ListFormat('en-GB', { type: 'disjunction' });

const describeEffects = (effects: readonly Effect[]): string =>
  ALL_OF.format(effects.map((effect) => EFFECT_PHRASES[effect]));

function effectNotes(key: string): string[] {
  const { effects, byRuntime = {} } = EFFECTS[key] ?? expect.fail(`${key} has no row in plan/effects.ts`);
  const sentences = [`A [change](#effects) ${describeEffects(effects)}.`];
  for (const [runtime, own] of Object.entries(byRuntime))
    sentences.push(`With \`runtime: ${runtime}\`, a change ${describeEffects(own)}.`);
  const inner = Object.entries(EFFECTS).filter(([name]) => name.startsWith(`${key}.`));
  for (const [phrase, rows] of Map.groupBy(inner, ([, row]) => describeEffects(row.effects))) {
    const names = rows.map(([name]) => `\`${name.slice(key.length + 1)}\``);
    sentences.push(`A change of ${ONE_OF.format(names)} ${phrase}.`);
  }
  return [sentences.join(' ')];
}

test('the reference lists every key of the deployment file, and each has an effect', () =>
  expectGenerated(
    'docs/reference/deployment-file.md',
    'Keys',
    configurationList(deploymentSchema, effectNotes),
  ));

test('each row of the table of effects is for a key of the deployment file', () => {
  const keys = [...configurationList(deploymentSchema).matchAll(/^- `(.+?)`/gm)].map(([, key]) => key);
  const isKnown = (name: string) => keys.some((key) => `${name}.`.startsWith(`${key}.`));
  expect(Object.keys(EFFECTS).filter((name) => !isKnown(name))).toEqual([]);
  expect(effectsOf('sites[].node.public.drainMs', 'systemd')).toEqual(['server']);
  expect(effectsOf('tls.acme.email', 'kubernetes')).toEqual(['core']);
});

test('the reference lists every exit code and error code', () => {
  const rows = Object.entries(codes).map(([code, { http, next }]) => `| \`${code}\` | ${http} | ${next} |`);
  const table = ['| code | HTTP status | what to do |', '|---|---|---|', ...rows.sort()].join('\n');
  return expectGenerated('docs/reference/errors.md', 'Codes', `\`\`\`\n${EXIT_CODES}\n\`\`\`\n\n${table}`);
});

test.each([
  ['docs/reference/manual-operation.md', 'self', node.readConfig],
  ['docs/reference/witness-configuration.md', 'witnessed', witness.readConfig],
  ['docs/integrate/exchange.md', 'origins', exchange.readConfig],
])('the example in %s with the key %s is a valid configuration', (page, key, read) => {
  const example = codeBlocks(page, 'json').find((code) => code.includes(`"${key}":`)) ?? '';
  const file = join(folder, `${key}.json`);
  writeFileSync(file, example.replace('MEASUREMENT', 'ab'.repeat(32)));
  expect(read(file)).toHaveProperty(key);
});
