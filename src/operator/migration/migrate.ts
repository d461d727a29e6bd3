/** Rewrites a configuration file of an earlier release with today's keys (CHANGELOG.md lists them). */
import { realpathSync, statSync } from 'node:fs';
import { configSchema as nodeSchema, OLD_NODE_KEYS } from '#node/config';
import {
  type FoundKey,
  findOldKeys,
  type OldKey,
  PROXY_COUNT,
  readJson,
  readText,
  writeAtomically,
} from '#platform/system';
import { fail, HoldfastError, jsonText, propertiesOf } from '#protocol/base';
import * as v from '#protocol/schema';
import { configSchema as witnessSchema } from '#transparency/witness';
import { OLD_OPERATOR_KEYS, operatorConfigSchema } from '../config.ts';
import { DeploymentDocument } from '../deployment/file/document.ts';
import { OLD_DEPLOYMENT_KEYS } from '../deployment/file/old-keys.ts';
import { renameKeys } from './deployment-file.ts';
import { type Migration, migrateNode, migrateOperator, migrateWitness } from './json-files.ts';

interface JsonKind {
  /** A key that every file of this kind has, and that the earlier kinds in the list lack. */
  readonly marker: string;
  readonly oldKeys: readonly OldKey[];
  readonly migrate: Migration;
  readonly schema: v.Schema;
}

const JSON_KINDS: readonly JsonKind[] = [
  { marker: 'self', oldKeys: OLD_NODE_KEYS, migrate: migrateNode, schema: nodeSchema },
  { marker: 'stateDir', oldKeys: OLD_OPERATOR_KEYS, migrate: migrateOperator, schema: operatorConfigSchema },
  { marker: 'public', oldKeys: [PROXY_COUNT], migrate: migrateWitness, schema: witnessSchema },
];

export interface MigrationPlan {
  readonly file: string;
  /** The old keys in the file. If there are none, `text` is not written. */
  readonly found: readonly FoundKey[];
  readonly text: string;
}

/**
 * Works out the new content of a file, and writes nothing.
 * @param proxies the addresses that replace a number of proxies
 * @throws `configuration` naming the file, if the meaning of a key cannot be kept
 */
export function planMigration(file: string, proxies?: readonly string[]): MigrationPlan {
  const text = readText(file);
  const json = text.trimStart().startsWith('{') ? propertiesOf(readJson(file)) : {};
  const kind = JSON_KINDS.find(({ marker }) => Object.hasOwn(json, marker));
  if (kind === undefined) return planDeployment(file, text);
  const found = findOldKeys(json, kind.oldKeys);
  if (found.length === 0) return { file, found, text };
  const migrated = jsonText(naming(file, () => kind.migrate(json, proxies)));
  const [issue] = v.examine(kind.schema, JSON.parse(migrated)).issues ?? [];
  if (issue === undefined) return { file, found, text: migrated };
  const { path, message } = v.explain(issue);
  return fail('configuration', `${file} would be invalid: ${path.join('.') || 'the file'}: ${message}`);
}

/** Plans the migration of a deployment file. It is not validated, because it may still be incomplete. */
function planDeployment(file: string, text: string): MigrationPlan {
  const document = new DeploymentDocument(file, text).yaml;
  if (!document.has('sites'))
    fail('configuration', `${file} is no deployment file, node.json, witness.json or operator.json`);
  const found = findOldKeys(document.toJS(), OLD_DEPLOYMENT_KEYS);
  return { file, found, text: naming(file, () => renameKeys(text, document, found)) };
}

function naming<T>(file: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return fail(error.code, `${file}: ${error.message}`);
  }
}

/**
 * Replaces the file atomically. It keeps the owner and the mode, because a service reads the file as another user.
 */
export function applyMigration({ file, found, text }: MigrationPlan): void {
  if (found.length === 0) return;
  const target = realpathSync(file);
  writeAtomically(target, text, { access: statSync(target) });
}
