/** The configuration file of the account service. */

import { port, readConfiguration, word } from '#platform/system';
import * as v from '#protocol/schema';
import type { VaultPageOptions } from '../vault-page/service.ts';
import type { AccountsConfig } from './service.ts';

const config = v.strictObject({
  host: v.optional(v.string(), '127.0.0.1'),
  /** A second address to listen on, for phones. */
  publicHost: v.exactOptional(v.string()),
  port,
  /** `iss` of the access tokens. */
  issuer: word,
  /** `aud` of the access tokens. */
  audience: word,
  /** The service's data folder, relative to this file. */
  dataDir: v.string(),
  /** The fleet entry that verifies the nodes' notices. Relative to this file. */
  entryFile: v.optional(v.string(), '../fleet-entry.json'),
  /** Web origins whose pages may log in. */
  origins: v.optional(v.list(v.url(), 0, 64), []),
  /** Also serves the fleet's web client. `profileFile` is relative to this file. */
  vaultPage: v.exactOptional(v.strictObject({ port, profileFile: v.string() })),
});

/**
 * Reads the account service's configuration.
 * @throws `configuration` naming the file and the wrong key
 */
export function readAccountsConfig(
  file: string,
): AccountsConfig & { readonly vaultPage?: Omit<VaultPageOptions, 'host'> } {
  const { value, at } = readConfiguration(file, config);
  const { vaultPage, ...accounts } = value;
  return {
    ...accounts,
    dataDir: at(value.dataDir),
    entryFile: at(value.entryFile),
    ...(vaultPage && { vaultPage: { ...vaultPage, profileFile: at(vaultPage.profileFile) } }),
  };
}
