/** Refuses to generate files for a release whose programs would not understand them. */
import { fail } from '#protocol/base';
import type { Release } from './release.ts';

/** The oldest release that reads the files which this CLI generates. */
const OLDEST_SUPPORTED = '0.9';

/**
 * Checks the release for which files are generated. A folder that names an older one still loads, so that it can be
 * upgraded.
 * @throws `configuration`
 */
export function requireSupportedRelease({ file, version }: Pick<Release, 'file' | 'version'>): void {
  if (version.localeCompare(OLDEST_SUPPORTED, 'en', { numeric: true }) < 0)
    fail(
      'configuration',
      `${file} is release ${version}, and this CLI manages only ${OLDEST_SUPPORTED} and later. Upgrade the fleet (docs/operate/upgrade.md), or use the CLI of its own release`,
    );
}
