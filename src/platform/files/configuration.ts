/**
 * Parses configuration files. Each is one JSON file with a schema. Errors name the file and the key. Nodes,
 * witnesses and operators use it, each with their own schema.
 */
import { isIP } from 'node:net';
import { dirname, resolve } from 'node:path';
import { fail, parseJsonFile } from '#protocol/base';
import * as v from '#protocol/schema';
import { adviceFor, findOldKeys, type OldKey } from './old-keys.ts';

/**
 * Attaches the description of a configuration key to its schema, for docs/reference/node-configuration.md.
 * @param atMost the worst that an attacker who controls the key can do
 */
export const documented = <T extends v.Schema>(schema: T, description: string, atMost: string): T => ({
  ...schema,
  description,
  atMost,
});

export const port = v.int(0, 65_535);
export const word = v.nonEmptyText(255);
export const count = v.int(1, 1_000_000);
export const ms = v.int(1, 86_400_000);

/** Whether the text is an IP address, with or without the length of a prefix. */
function isSubnet(text: string): boolean {
  const [, address = '', bits = '0'] = /^([^/%]+)(?:\/(0|[1-9]\d*))?$/.exec(text) ?? [];
  const family = isIP(address);
  return family !== 0 && Number(bits) <= (family === 4 ? 32 : 128);
}

export const subnets = v.list(
  v.pipe(v.string(), v.check(isSubnet, 'expected an address or a subnet, as 10.0.0.0/8')),
  0,
  64,
);

/** The proxies in front of a public listener. */
export const proxies = documented(
  v.optional(subnets, []),
  'Addresses and subnets of the proxies in front of this listener. The listener trusts X-Forwarded-For only from these addresses.',
  'evade the per-address limits, or use up those of another address',
);

/** The configuration keys that every long-running program has. @param name the program, as in "the node" */
export const daemonKeys = (name: string, { deny, see }: { readonly deny: string; readonly see: string }) => ({
  metrics: v.optional(
    v.strictObject({
      host: documented(v.optional(word, '127.0.0.1'), 'Address to listen on for Prometheus.', see),
      port: documented(port, 'Port to listen on for Prometheus; 0 picks a free port.', deny),
    }),
  ),
  trace: v.optional(
    v.strictObject({
      level: documented(
        v.optional(v.picklist(['debug', 'info', 'warn', 'error']), 'info'),
        'What to write to standard error, as lines of JSON.',
        'hide what happens. No level logs a secret',
      ),
    }),
    {},
  ),
  shutdownMs: documented(
    v.optional(ms, 5_000),
    `How long running requests may take to finish when ${name} is asked to stop.`,
    deny,
  ),
});

export interface ReadConfiguration<T> {
  readonly value: T;
  /** Makes a path absolute. Paths are relative to the folder of the configuration file. */
  readonly at: (path: string) => string;
}

/** @throws `configuration` naming the file and the key */
export function parseConfiguration<T extends v.Schema>(
  text: string,
  file: string,
  schema: T,
  oldKeys: readonly OldKey[] = [],
): ReadConfiguration<v.Output<T>> {
  const content = parseJsonFile(text, file);
  const [old] = findOldKeys(content, oldKeys);
  if (old !== undefined) fail('configuration', `${file}: ${old.path.join('.')}: ${adviceFor(old, file)}`);
  const read = v.examine(schema, content);
  if (read.success) return { value: read.output, at: (path) => resolve(dirname(file), path) };
  // Report a misspelt key as unknown, instead of reporting the intended key as missing.
  const issue = read.issues.find(({ message }) => message.startsWith('Unrecognized key')) ?? read.issues[0];
  const { path, message } = v.explain(issue);
  return fail('configuration', `${file}: ${path.join('.') || 'the file'}: ${message}`);
}
