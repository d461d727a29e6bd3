/** Which releases can let announcements expire (`login.coolingOff.expirySeconds`). */
import { fail } from '#protocol/base';
import type { Deployment } from '../deployment.ts';
import type { Release } from './release.ts';

/** Earlier nodes refuse a configuration with the key. */
export const takesExpiry = ({ version }: Pick<Release, 'version'>): boolean => !/^0\.[1-7]\./.test(version);

/** @throws `configuration` */
export function requireReleaseForExpiry({ login }: Deployment, release: Pick<Release, 'version'>): void {
  if (login.coolingOff?.expirySeconds !== undefined && !takesExpiry(release))
    fail(
      'configuration',
      `login.coolingOff.expirySeconds needs release 0.8, not ${release.version}: upgrade, or remove the key`,
    );
}
