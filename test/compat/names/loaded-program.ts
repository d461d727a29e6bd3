/**
 * Loads the code of a checkout and prints, as JSON, the names that it has at run time. It is a program of its
 * own, because it replaces methods of that checkout's packages.
 *
 *   node loaded-program.ts ROOT
 */
import { globSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import type { Command } from 'commander';
import type { Registry } from 'prom-client';
import type * as Packages from '../../../scripts/packages/packages.ts';
import { describeSchema } from '../../project/configuration.ts';
import { embeddedNames } from './embedded.ts';

const root = process.argv[2]!;
const importPackage = (name: string) => import(createRequire(`${root}/`).resolve(name));
/** Releases keep a file in different folders. */
const find = (pattern: string): string[] => globSync(pattern, { cwd: root }).sort();
const importFile = (pattern: string) => import(join(root, find(pattern)[0]!));

function* namesOfCommand(command: Command, path: string): Generator<string> {
  yield path;
  for (const [index, argument] of command.registeredArguments.entries()) {
    const name = `${path} argument ${index + 1}${argument.variadic ? '...' : ''}`;
    yield name;
    if (argument.required) yield `${name} is required`;
    for (const choice of argument.argChoices ?? []) yield `${name} = ${choice}`;
  }
  for (const option of command.options)
    for (const flag of [option.long, option.short].filter(Boolean)) {
      const name = `${path} ${flag}${option.required || option.optional ? ' VALUE' : ''}${option.variadic ? '...' : ''}`;
      yield name;
      if (option.mandatory) yield `${name} is required`;
      for (const choice of option.argChoices ?? []) yield `${name} = ${choice}`;
    }
  for (const below of command.commands)
    for (const name of [below.name(), ...below.aliases()]) yield* namesOfCommand(below, `${path} ${name}`);
}

async function commands(): Promise<string[]> {
  let built: readonly Command[] = [];
  (await importPackage('commander')).Command.prototype.parseAsync = async function (this: Command) {
    built = this.commands;
  };
  // The program loads only the command that its arguments name.
  const load = async (word: string): Promise<readonly Command[]> => {
    process.argv = ['node', 'holdfast', word];
    await import(`${root}/src/cli/main.ts?${word}`);
    return built;
  };
  for (const emitter of [process, process.stdout, process.stderr]) emitter.setMaxListeners(0);
  const names: string[] = [];
  for (const name of (await load('--help')).map((one) => one.name()))
    names.push(...namesOfCommand((await load(name)).find((one) => one.name() === name)!, name));
  return names;
}

async function exits(): Promise<string[]> {
  const { EXIT, exitCodeOf } = await importFile('src/{cli,platform/terminal}/report.ts');
  const { codes, HoldfastError } = await importFile('src/**/base/errors.ts');
  return [
    ...Object.entries(EXIT).map(([name, code]) => `${name} = ${code}`),
    ...Object.entries<{ http: number }>(codes).flatMap(([code, { http }]) => [
      `error ${code} exits with ${exitCodeOf(new HoldfastError(code, ''))}`,
      `error ${code} has HTTP status ${http}`,
    ]),
  ];
}

/**
 * Starts the listeners for metrics. Nothing asks them, so they never use the node or witness that they are
 * given.
 */
async function metrics(): Promise<string[]> {
  const unused: never = new Proxy(() => {}, {
    get: (_, key) => (key === 'then' ? undefined : unused),
  }) as never;
  const { prototype } = (await importPackage('prom-client')).default.Registry as typeof Registry;
  const { registerMetric } = prototype;
  let latest: Registry | undefined;
  prototype.registerMetric = function (this: Registry, metric) {
    latest = this;
    registerMetric.call(this, metric);
  };
  const namesOf = (program: string): string[] =>
    (
      latest!.getMetricsAsArray() as unknown as { name: string; type: string; labelNames: string[] }[]
    ).flatMap(({ name, type, labelNames }) => [
      `${program} ${name}: ${type}`,
      ...labelNames.map((label) => `${program} ${name}{${label}}`),
    ]);
  const address = { host: '127.0.0.1', port: 0 };
  const ofServer = await importFile(
    'src/{node/server/monitoring,node/server,server,host/http,web}/metrics.ts',
  );
  const ofRequests = await importFile(
    'src/{node/server/{,monitoring/}request-,server/,host/http/,web/}metrics.ts',
  );
  const { createMetrics = ofRequests.makeMeter } = ofRequests;
  if (ofServer.operatorPages) ofServer.operatorPages(createMetrics(unused, unused), unused);
  else await ofServer.startMetricsListener(createMetrics(unused, unused), unused, address);
  const ofNode = namesOf('node');
  await (await importFile('src/{**/witness/http/metrics,**/witness-metrics}.ts')).startWitnessMetrics(
    unused,
    unused,
    address,
  );
  return [...ofNode, ...namesOf('witness')];
}

interface Schema {
  readonly type?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly variants?: Readonly<Record<string, Schema>>;
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
}

function* namesOfSchema(schema: Schema, path: string): Generator<string> {
  const {
    properties = {},
    required = [],
    items,
    variants = {},
    enum: choices = 'const' in schema ? [schema.const] : [],
  } = schema;
  yield `${path}: ${schema.type ?? (choices.length > 0 ? typeof choices[0] : 'unknown')}`;
  for (const choice of choices) yield `${path}: '${choice}'`;
  if (items !== undefined) yield* namesOfSchema(items, `${path}[]`);
  for (const [kind, variant] of Object.entries(variants)) yield* namesOfSchema(variant, `${path}<${kind}>`);
  for (const [name, inner] of Object.entries(properties)) {
    if (required.includes(name)) yield `${path}.${name} is required`;
    yield* namesOfSchema(inner, `${path}.${name}`);
  }
}

async function configuration(): Promise<string[]> {
  const names: string[] = [];
  for (const file of find(
    'src/{,node/,transparency/}{node,core,witness,operator,exchange}/{,config/}config.ts',
  )) {
    const program = basename(file.replace(/(\/config)+\.ts$/, '')).replace('core', 'node');
    const { configSchema, operatorConfigSchema } = await importFile(file);
    const schema = configSchema ?? operatorConfigSchema;
    // Releases up to 0.2 describe their configuration with zod.
    const described =
      '_zod' in schema
        ? (await importPackage('zod')).z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' })
        : describeSchema(schema);
    names.push(...namesOfSchema(described, `${program} `));
  }
  return names;
}

type Content = { readonly content?: Readonly<Record<string, { readonly schema?: Schema }>> };
type Operation = { readonly requestBody?: Content; readonly responses: Readonly<Record<string, Content>> };

/** The operations of a node, with the fields of their requests and of their answers. */
function api(): string[] {
  const paths: Record<string, Record<string, Operation>> = JSON.parse(
    readFileSync(join(root, 'docs/openapi.json'), 'utf8'),
  ).paths;
  const fields = (body: Content | undefined, path: string) => [
    ...namesOfSchema(body?.content?.['application/json']?.schema ?? {}, path),
  ];
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, { requestBody, responses }]) => {
      const name = `${method.toUpperCase()} ${path}`;
      return [
        name,
        ...(requestBody ? fields(requestBody, `${name} request `) : []),
        ...fields(responses['200'], `${name} answer `),
      ];
    }),
  );
}

/** What programs can import: from the npm packages, and from the repository as a package. */
async function entries(): Promise<string[]> {
  const { packages }: typeof Packages = await importFile('scripts/packages/packages.ts');
  const { EMBEDDED } = await importFile('scripts/packages/embedded.ts');
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  return [
    ...packages.flatMap((plan) => Object.keys(plan.entries).map((path) => join(plan.name, path))),
    ...packages.filter((plan) => plan.hasEmbedded).map((plan) => join(plan.name, EMBEDDED)),
    ...Object.keys(exports).map((path) => join('holdfast', path)),
  ];
}

const names = {
  command: await commands(),
  exit: await exits(),
  metric: await metrics(),
  config: await configuration(),
  api: api(),
  entry: await entries(),
  embedded: await embeddedNames(root),
};
process.stdout.write(JSON.stringify(names), () => process.exit(0));
