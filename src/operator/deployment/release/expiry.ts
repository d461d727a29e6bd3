/** Checks that the release supports an expiry time for announced changes (`login.coolingOff.expirySeconds`). */
import { fail } from '#protocol/base';
import type { Deployment } from '../deployment.ts';
import type { Release } from './release.ts';

/** Whether a release supports the expiry. Nodes before 0.8 refuse a configuration with that key. */
const takesExpiry = ({ version }: Pick<Release, 'version'>): boolean => !/^0\.[1-7]\./.test(version);

/**
 * Refuses the expiry for a release that does not support it.
 * @throws `configuration`
 */
export function requireReleaseForExpiry({ login }: Deployment, release: Pick<Release, 'version'>): void {
  if (login.coolingOff?.expirySeconds !== undefined && !takesExpiry(release))
    fail(
      'configuration',
      `login.coolingOff.expirySeconds needs release 0.8, not ${release.version}: upgrade, or remove the key`,
    );
}
