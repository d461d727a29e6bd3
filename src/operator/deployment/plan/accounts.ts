/**
 * Detects changes that would hide existing accounts. An account's id is derived from the tenant, the issuer and a
 * claim, so after a change to any of them its owner finds an empty account.
 */
import { existsSync } from 'node:fs';
import { readJson, readText } from '#platform/system';
import { fail, propertiesOf } from '#protocol/base';
import { ENTRY_FILE } from '../../ceremony/steps/fleet-entry.ts';
import type { Deployment } from '../deployment.ts';
import type { Folder } from '../fleet-lineage/lineage.ts';
import { clientProfile, nodeConfig } from '../hosts/configs.ts';
import { CLIENTS, HOSTS } from '../layout.ts';
import { readRecord } from './record.ts';

/** For each host folder and for the clients' folder, a description of each kind of account that it can reach. */
type Accounts = Record<string, string[]>;

const listOf = (value: unknown) => (Array.isArray(value) ? value.map(propertiesOf) : []);
const claimOf = (service: unknown) => propertiesOf(service)['subjectClaim'] ?? 'sub';

const atNode = (config: unknown): string[] =>
  listOf(propertiesOf(config)['tenants']).flatMap(({ name, accountServices }) =>
    listOf(accountServices).map(
      (service) => `tenant ${name}, issuer ${service['issuer']}, subjectClaim ${claimOf(service)}`,
    ),
  );

/**
 * Describes the accounts that a profile reaches. The issuer is left out, because clients take it from their access
 * token.
 */
function atClients(profile: unknown): string[] {
  const { tenant, accounts } = propertiesOf(profile);
  return [`tenant ${tenant}, subjectClaim ${claimOf(accounts)}`];
}

/**
 * Describes the accounts that a deployment reaches. It reads the generated configurations, because `node` and
 * `profile` can set the same keys as `login`.
 */
export const accountsOf = (deployment: Deployment): Accounts => ({
  ...Object.fromEntries(
    deployment.sites.map(({ name }) => [`${HOSTS}/${name}`, atNode(nodeConfig(deployment, name, {}))]),
  ),
  [CLIENTS]: atClients(clientProfile(deployment, false)),
});

/**
 * Reads the reachable accounts from the existing files, for a folder of an earlier release that has no
 * generated.json.
 */
function accountsInFiles({ deployment: { at, sites }, ceremonies }: Folder): Accounts {
  const read = (folder: string, within: string, file: string, accountsIn: typeof atNode) => {
    const [entry = '', config = ''] = [ENTRY_FILE, file].map((name) => at(`${folder}/${within}/${name}`));
    const isOwn = existsSync(entry) && existsSync(config) && readText(entry).includes(ceremonies.fleetId);
    return [folder, isOwn ? accountsIn(readJson(config)) : []];
  };
  return Object.fromEntries([
    ...sites.map(({ name }) => read(`${HOSTS}/${name}`, 'etc', 'node.json', atNode)),
    read(CLIENTS, '.', 'profile.json', atClients),
  ]);
}

/** Explains why the deployment file would hide accounts that the last generated files reach, or returns undefined. */
export function hiddenAccounts(folder: Folder): string | undefined {
  const now = accountsOf(folder.deployment);
  const before = readRecord(folder.deployment)?.accounts ?? accountsInFiles(folder);
  for (const [place, wanted] of Object.entries(now)) {
    const hidden = before[place]?.find((kind) => !wanted.includes(kind));
    if (hidden !== undefined)
      return `this hides every account of ${hidden}, because ${place} would have ${wanted.join(', and ')}`;
  }
  return undefined;
}

/**
 * Refuses a deployment file that would hide existing accounts.
 * @throws `configuration`
 */
export function requireSameAccounts(folder: Folder): void {
  const why = hiddenAccounts(folder);
  if (why !== undefined)
    fail(
      'configuration',
      `${folder.deployment.file}: ${why}. Change it back. To move to another provider, see docs/integrate/exchange.md. If nobody needs those accounts, run "holdfast deploy generate --hide-accounts"`,
    );
}
