/**
 * Lets operators and witnesses run commands by hand, without exporting the variables that their systemd unit
 * sets.
 */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

const DEFAULTS = { SOFTHSM2_CONF: 'softhsm2.conf', CREDENTIALS_DIRECTORY: 'credentials' };

/** Sets each variable that is not set, if its file is beside the configuration. Call it before a token is opened. */
export function useFilesBeside(configFile: string): void {
  for (const [variable, name] of Object.entries(DEFAULTS)) {
    const path = resolve(dirname(configFile), name);
    if (existsSync(path)) process.env[variable] ??= path;
  }
}
