/**
 * Checks that the user who runs the node cannot change the release's files, now or later. A node loads code
 * long after its start, for example a worker when its token comes back. So instead of checking twice or
 * copying, the launcher demands that only root, who installs releases, can change the files.
 */
import { lstatSync, readdirSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fail } from '#protocol/errors';

const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;
const ROOT = 0;

/** @throws `release-refused` if this process runs as root, who could change everything */
export function refuseRoot(): void {
  if (process.getuid?.() === ROOT || process.geteuid?.() === ROOT) {
    fail(
      'release-refused',
      'started as root, who could change what was verified: start the launcher as the user of the node',
    );
  }
}

/**
 * Checks that the file or folder and all folders above belong to root, and that nobody else may write to
 * them.
 * @returns the real path
 */
export function requireRootOwned(path: string): string {
  const real = realpathSync(path);
  requireOwn(real, false);
  for (let above = dirname(real); ; above = dirname(above)) {
    // In a sticky folder such as /tmp, others can create files, but cannot move or delete root's.
    requireOwn(above, true);
    if (above === dirname(above)) return real;
  }
}

/** Like `requireRootOwned`, for a folder and everything in it. @returns the real path */
export function requireRootOwnedTree(folder: string): string {
  const real = requireRootOwned(folder);
  for (const name of readdirSync(real, { recursive: true, encoding: 'utf8' }))
    requireOwn(join(real, name), false);
  return real;
}

/**
 * Checks that no folder above the release has packages. Node looks there for packages that the release lacks.
 * (Attack: some packages load others only if they exist. Somebody puts one of that name into
 * /tmp/node_modules.)
 * @param release its real path
 */
export function requireNoPackagesAbove(release: string): void {
  for (let above = dirname(release); ; above = dirname(above)) {
    const packages = join(above, 'node_modules');
    if (lstatSync(packages, { throwIfNoEntry: false }) !== undefined)
      fail(
        'release-refused',
        `${packages}: Node would load unverified packages from there if the release lacks them`,
      );
    requireOwn(above, false);
    if (above === dirname(above)) return;
  }
}

function requireOwn(path: string, allowSticky: boolean): void {
  const { uid, mode } = lstatSync(path);
  if (uid !== ROOT)
    fail('release-refused', `${path} does not belong to root: whoever it belongs to can change it`, { uid });
  if ((mode & WRITABLE_BY_OTHERS) === 0 || (allowSticky && (mode & STICKY) !== 0)) return;
  fail('release-refused', `${path} is writable by users other than root`, {
    mode: (mode & 0o7777).toString(8),
  });
}
