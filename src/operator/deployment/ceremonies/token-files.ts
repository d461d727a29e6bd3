/**
 * Where the files of a token are, if its HSM keeps keys as encrypted files (docs/operate/nshield.md). Each token
 * has a folder of its own, so that a host can get exactly one.
 */
import { dirname, join } from 'node:path';
import type { TokenLocation } from '#hsm/config';

/** In the core's state folder, with a folder for each token in it. The scripts in deploy/ name it too. */
export const INSTALLED_FILES = 'token-files';
/** The same in a folder of `hosts`. Under another name, nobody takes this copy for the one that the node uses. */
export const DELIVERED_FILES = 'new-token';

export const filesOf = (token: TokenLocation): string | undefined =>
  'module' in token ? token.tokenFiles?.folder : undefined;

export function withFilesIn(token: TokenLocation, move: (folder: string) => string): TokenLocation {
  if ('softhsm' in token || token.tokenFiles === undefined) return token;
  return { ...token, tokenFiles: { ...token.tokenFiles, folder: move(token.tokenFiles.folder) } };
}

/** The same settings, for a token whose folder has another name. */
export const inFolderNamed = (token: TokenLocation, name: string): TokenLocation =>
  'softhsm' in token ? { softhsm: name } : withFilesIn(token, (folder) => join(dirname(folder), name));
