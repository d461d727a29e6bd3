/** Flattens the deployment file into a list of keys and values, and compares two such lists. */
import { readFileSync, statSync } from 'node:fs';
import { utf8 } from '#protocol/base';
import { hash } from '#protocol/statements';
import type { Deployment } from '../deployment.ts';
import { namedFiles } from '../file/named-files.ts';
import { isObject } from '../hosts/configs.ts';
import type { Release } from '../release/release.ts';
import { type Effect, effectsOf, rowOf } from './effects.ts';

/** JSON values by keys such as `sites[node-1].url`. */
type Settings = Readonly<Record<string, string>>;

export interface Change {
  readonly key: string;
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly effects: readonly Effect[];
  readonly warning: string | undefined;
}

/** The settings that are a secret URL, and the key that has one inside a list of extra keys for node.json. */
const SECRET_SETTING = /^(webhook|alerts)(\.url)?$/;
const SECRET_MEMBER = 'eventsUrl';

/** Replaces a URL with a short digest, which shows that it has changed. Other values, such as "none", stay. */
const concealed = (value: unknown): unknown =>
  typeof value === 'string' && URL.canParse(value) ? `secret ${hash(utf8(value)).slice(0, 8)}` : value;

/** Conceals the secret URLs, because settings are printed and recorded. Settings without any stay as they are. */
export function withoutSecrets(settings: Settings): Settings {
  const conceal = (key: string, json: string): string => {
    if (SECRET_SETTING.test(key)) return JSON.stringify(concealed(JSON.parse(json)));
    if (!json.includes(`"${SECRET_MEMBER}":`)) return json;
    return JSON.stringify(JSON.parse(json), (name, value) =>
      name === SECRET_MEMBER ? concealed(value) : value,
    );
  };
  return Object.fromEntries(Object.entries(settings).map(([key, json]) => [key, conceal(key, json)]));
}

function flatten(key: string, value: unknown): [string, string][] {
  if (value === undefined) return [];
  if (!isObject(value)) return [[key, JSON.stringify(value)]];
  return Object.entries(value).flatMap(([name, inner]) => flatten(`${key}.${name}`, inner));
}

/**
 * Flattens the deployment file. A key that names a file also gets the file's digest, because the content can change
 * under the same name.
 */
export function settingsOf(deployment: Deployment, release: Release): Settings {
  // `succeeds` is left out: the predecessor's path may change, and readFleetLineage refuses another fleet.
  const { sites, succeeds: _, ...keys } = deployment.parsed;
  const settings = Object.fromEntries([
    ...Object.entries(keys).flatMap(([key, value]) => flatten(key, value)),
    ...sites.flatMap(({ name, ...site }) => flatten(`sites[${name}]`, site)),
  ]);
  const digests = namedFiles(deployment)
    .filter(({ isPublic, path }) => isPublic && statSync(path, { throwIfNoEntry: false })?.isFile())
    .map(({ key, path }) => [key, hash(readFileSync(path))] as const);
  for (const [key, digest] of [...digests, ['release', release.measurement] as const])
    settings[key] = `${settings[key]} (${digest.slice(0, 8)})`;
  return withoutSecrets(settings);
}

export function changesBetween(before: Settings, after: Settings, runtime: Deployment['runtime']): Change[] {
  return Object.keys({ ...after, ...before })
    .filter((key) => before[key] !== after[key])
    .map((key) => {
      const row = key.replace(/^sites\[.*?\]/, 'sites[]');
      const effects = effectsOf(row, runtime);
      return { key, from: before[key], to: after[key], effects, warning: rowOf(row).warning };
    });
}
