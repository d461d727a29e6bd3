/** How long a PKCS#11 call may take, before the module's process is killed. */
import { fail } from '#protocol/base';
import * as v from '#protocol/schema';

type Environment = Readonly<Record<string, string | undefined>>;

export const TIMEOUT_VARIABLE = 'HOLDFAST_HSM_TIMEOUT_SECONDS';
/** The default limit. It lets a module fail over to another HSM, and a node try again within a minute. */
const TIMEOUT_SECONDS = 40;

/**
 * The allowed range of a running node's call timeout. It stays far below the time for which an abandoned call may
 * still reach the HSM (leftovers.ts).
 */
export const timeoutSeconds = v.int(1, 300);

/**
 * Returns the environment that raises the default limit to a running node's, if that is longer. So finding an
 * HSM and logging in never gets less time than a later call.
 */
export const timeoutEnvironment = (seconds = 0): Record<string, string> =>
  seconds > TIMEOUT_SECONDS ? { [TIMEOUT_VARIABLE]: `${seconds}` } : {};

/**
 * Returns the limit for all calls other than a running node's.
 * @param ofModule the module's own environment variables
 * @throws `configuration`
 */
export function usualLimitMs(ofModule: Environment = {}): number {
  const seconds = Number(process.env[TIMEOUT_VARIABLE] || ofModule[TIMEOUT_VARIABLE] || TIMEOUT_SECONDS);
  return seconds >= 1
    ? 1000 * seconds
    : fail('configuration', `${TIMEOUT_VARIABLE}: expected a number of seconds, at least 1`);
}
