/**
 * `holdfast migrate-config` converts the files in fixtures/old-keys, which have every old configuration key. Release
 * 0.8 was the last to read those keys, so its readers say what the files mean.
 */
import {
  chmodSync,
  chownSync,
  cpSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { readConfig } from '../../src/node/core/config/config.ts';
import { readOperatorConfig } from '../../src/operator/config.ts';
import { readDeployment } from '../../src/operator/deployment/file/read.ts';
import { readRecord, saveRecord } from '../../src/operator/deployment/plan/record.ts';
import { readConfig as readWitnessConfig } from '../../src/transparency/witness/config.ts';
import { holdfast } from '../cli/holdfast.ts';
import { checkOut } from '../e2e/earlier-releases.ts';
import { refused } from '../refusal.ts';
import { commitOf } from './releases.ts';

type Reader = (file: string) => object;

const of08 = (file: string) => createRequire(import.meta.url)(join(checkOut(commitOf('0.8')), 'src', file));
const parsedBy =
  (read: typeof readDeployment): Reader =>
  (file) =>
    read(file).parsed;

/** The readers of today and of 0.8. */
const READERS = {
  node: [readConfig, of08('node/core/config/config.ts').readConfig],
  witness: [readWitnessConfig, of08('transparency/witness/config.ts').readConfig],
  operator: [readOperatorConfig, of08('operator/config.ts').readOperatorConfig],
  deployment: [parsedBy(readDeployment), parsedBy(of08('operator/deployment/file/read.ts').readDeployment)],
} as const satisfies Record<string, readonly [Reader, Reader]>;

const PROXIES = ['10.0.0.5', '10.0.1.0/24'];
const DEPLOYMENT = 'deployment-0.6.yaml';

let folder: string;
const at = (name: string): string => join(folder, name);
const read = (name: string): string => readFileSync(at(name), 'utf8');
const contents = () => readdirSync(folder).map((name) => [name, read(name)]);
const migrate = (...words: readonly string[]) => holdfast('migrate-config', ...words);
const withProxies = (...words: readonly string[]) => migrate(...words, '--proxies', PROXIES.join(','));

function edit(name: string, from: string, to: string): void {
  expect(read(name)).toContain(from);
  writeFileSync(at(name), read(name).replace(from, to));
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-old-keys-'));
  cpSync(join(import.meta.dirname, 'fixtures/old-keys'), folder, { recursive: true });
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Applies what 0.8 left to later code: it kept a number of proxies, and two of a deployment's old names. */
function inTodaysTerms(meaning: object): unknown {
  const text = JSON.stringify(meaning)
    .replace(/"proxies":\d/, `"proxies":${JSON.stringify(PROXIES)}`)
    .replace('"makers":', '"vendors":')
    .replaceAll('"thirdParties":', '"minCosigners":');
  return JSON.parse(text);
}

/** A file that sets no delays between guesses gets today's, which are longer than those of 0.8. */
function withTodaysDefaults(meaning: unknown): object {
  const [before, today] = ['[0,0,0,60000,300000,900000,3600000]', '[0,0,0,60000,300000,21600000,86400000]'];
  return JSON.parse(JSON.stringify(meaning).replaceAll(before, today));
}

describe.each([
  ['node-0.1.json', 'node', 'passes: replaced by tenants'],
  ['node-0.1-defaults.json', 'node', 'passes: replaced by tenants'],
  ['node-0.3.json', 'node', 'tenants.1.keys: replaced by supportKeys and erasureKeys'],
  ['witness-0.1.json', 'witness', "public.proxies: replaced by a list of the proxies' addresses"],
  ['operator-0.5.json', 'operator', 'thirdParties: replaced by minCosigners'],
  [DEPLOYMENT, 'deployment', 'logged.thirdParties: replaced by cosigners'],
] as const)('%s', (name, kind, message) => {
  const [readToday, readAs08]: readonly [Reader, Reader] = READERS[kind];

  test('is refused with an error that names the old key, its replacement and `migrate-config`', () => {
    expect(() => readToday(at(name))).toThrow(
      refused('configuration', `${message}. Run: holdfast migrate-config ${at(name)}`),
    );
  });

  test('means the same after the migration, to this release and to 0.8', async () => {
    const meaning = inTodaysTerms(readAs08(at(name)));
    expect(await withProxies(at(name))).toMatchObject({ code: 0 });
    expect(readToday(at(name))).toMatchObject(withTodaysDefaults(meaning));
    expect(readAs08(at(name))).toEqual(meaning);
  });

  test('is not rewritten by a dry run, or by a second migration', async () => {
    const before = read(name);
    expect((await withProxies(at(name), '--dry-run')).out).toContain('would be replaced by');
    expect(read(name)).toBe(before);
    await withProxies(at(name));
    const { ino } = statSync(at(name));
    expect(await migrate(at(name))).toMatchObject({ code: 0, out: `${at(name)} has no old keys.\n` });
    expect(statSync(at(name)).ino).toBe(ino);
  });
});

test('the migration lists each outdated key in a node’s configuration', async () => {
  const { out } = await withProxies(at('node-0.1.json'));
  expect(out.match(/(?<=json: )\S+/g)).toEqual([
    'passes',
    'guessDelaysMs',
    'transparency.thirdParties',
    'timing.catchUpIntervalMs',
    'public.proxies',
  ]);
});

test('a file with zero proxies is migrated without --proxies', async () => {
  expect(await migrate(at('node-0.1-defaults.json'))).toMatchObject({ code: 0 });
  expect(readConfig(at('node-0.1-defaults.json')).public.proxies).toEqual([]);
});

test('a deployment file changes only in the names of its old keys', async () => {
  const expected = read(DEPLOYMENT)
    .replace('makers:', 'vendors:')
    .replace('thirdParties: [', 'cosigners: [')
    .replaceAll('thirdParties', 'minCosigners');
  await migrate(at(DEPLOYMENT));
  expect(read(DEPLOYMENT)).toBe(expected);
});

test('a saved deployment record with the old key appliance.makers is read as appliance.vendors', async () => {
  await migrate(at(DEPLOYMENT));
  const deployment = readDeployment(at(DEPLOYMENT));
  const parts = { clients: '', snapshotJob: '', sheets: '', log: '' };
  const record = { accounts: {}, measurements: [], hosts: {}, parts, paths: [] };
  saveRecord(deployment, { ...record, settings: { 'appliance.makers': '"makers.pem" (0123abcd)' } });
  expect(readRecord(deployment)?.settings).toEqual({ 'appliance.vendors': '"makers.pem" (0123abcd)' });
});

test('a file keeps its owner and mode, and a link to it stays a link', async () => {
  const file = at('operator-0.5.json');
  if (process.getuid?.() === 0) chownSync(file, 12_345, 23_456);
  chmodSync(file, 0o640);
  const { uid, gid, mode } = statSync(file);
  symlinkSync(file, at('link.json'));
  await migrate(at('link.json'));
  expect(readOperatorConfig(file).minCosigners).toBe(2);
  expect(statSync(file)).toMatchObject({ uid, gid, mode });
  expect(lstatSync(at('link.json')).isSymbolicLink()).toBe(true);
});

describe('an error changes none of the files:', () => {
  async function expectRefusal(name: string, message: string, ...options: readonly string[]): Promise<void> {
    const before = contents();
    const { code, err } = await migrate(at('node-0.1-defaults.json'), at(name), ...options);
    expect(code).not.toBe(0);
    expect(err).toContain(at(name));
    expect(err).toContain(message);
    expect(contents()).toEqual(before);
  }

  test('a number of proxies without their addresses', () =>
    expectRefusal('witness-0.1.json', "is the number 1: pass the proxies' addresses with --proxies"));

  test('a --proxies value that is not an address or a subnet', () =>
    expectRefusal('witness-0.1.json', 'expected an address or a subnet', '--proxies', 'proxy.example'));

  test.each([
    [
      'operator-0.5.json',
      '"thirdParties"',
      '"minCosigners": 1, "thirdParties"',
      'successor minCosigners are both set',
    ],
    ['node-0.3.json', '"keys"', '"erasureKeys": [], "keys"', 'tenants.1.keys and its successor erasureKeys'],
    ['node-0.3.json', '"tenants"', '"passes": {}, "tenants"', 'passes and its successor tenants'],
    ['node-0.3.json', '"tenants"', '"guessDelaysMs": [], "tenants"', 'move it into each of the tenants'],
    ['node-0.3.json', '"peers"', '"pears": 1, "peers"', 'would be invalid'],
    ['node-0.3.json', '"self"', '"sites": 1, "self": [', 'JSON'],
    [DEPLOYMENT, 'makers:', 'vendors: b.pem, makers:', 'appliance.makers and its successor vendors'],
    [DEPLOYMENT, '\nsites:', '\nplaces:', 'is no deployment file'],
  ])('%s with %j as %j', (name, from, to, message) => {
    edit(name, from, to);
    return expectRefusal(name, message);
  });
});
