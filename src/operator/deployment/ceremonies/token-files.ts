/**
 * Locates the files of a token whose HSM keeps keys as encrypted files (docs/operate/nshield.md). Each token has a
 * folder of its own, so that a host can be given exactly one token.
 */
import { dirname, join } from 'node:path';
import type { TokenLocation } from '#hsm/config';

/**
 * The folder of installed tokens in the core's state folder, with one subfolder each. The scripts in deploy/ name
 * it too.
 */
export const INSTALLED_FILES = 'token-files';
/**
 * The folder in `hosts/NODE` that carries a token's files to its host. Its name differs from INSTALLED_FILES, so
 * that nobody mistakes this copy for the one that the node uses.
 */
export const DELIVERED_FILES = 'new-token';

export const filesOf = (token: TokenLocation): string | undefined =>
  'module' in token ? token.tokenFiles?.folder : undefined;

export function withFilesIn(token: TokenLocation, move: (folder: string) => string): TokenLocation {
  if ('softhsm' in token || token.tokenFiles === undefined) return token;
  return { ...token, tokenFiles: { ...token.tokenFiles, folder: move(token.tokenFiles.folder) } };
}

/** Returns the same token settings with another name for the token's folder. */
export const inFolderNamed = (token: TokenLocation, name: string): TokenLocation =>
  'softhsm' in token ? { softhsm: name } : withFilesIn(token, (folder) => join(dirname(folder), name));
