/** Generates install.sh and its settings in install.env, for a host with systemd or Compose. */
import { shellVariables } from '#platform/deployment';
import { REMEDIES } from '#protocol/base';
import { shareFileName } from '../../ceremony/cards/share-files.ts';
import type { CeremonyHistory } from '../ceremonies/history.ts';
import { deployFile, type Files } from '../layout.ts';
import { sharedScripts } from '../release/program-files.ts';

/**
 * Generates the installer's files.
 * @param token the name of the active token
 * @param settings further variables for install.env
 */
export function installerFiles(
  script: 'install.sh' | 'install-compose.sh',
  ceremonies: CeremonyHistory,
  token: string,
  settings: Readonly<Record<string, string | number>> = {},
): Files {
  const all = {
    ...settings,
    token_name: token,
    quarantine_remedy: REMEDIES.quarantined,
    shares: shareFileName(token),
    known_shares: ceremonies.shareDigestsOf(token).join(' '),
  };
  return {
    'install.sh': deployFile(script),
    'install-common.sh': deployFile('install-common.sh'),
    ...sharedScripts(),
    'ready.mjs': deployFile('ready.mjs'),
    'install.env': shellVariables(all),
  };
}
