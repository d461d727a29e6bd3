/** Finds the single-file pages. A release includes them, and a checkout builds them from its sources. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { PROJECT } from '../../local/layout.ts';

type PageName = 'fleet' | 'verify';

const BUILD_SCRIPT = join(PROJECT, 'scripts/pages/main.ts');

export const pageFile = (name: PageName): string => join(PROJECT, 'share', `${name}.html`);

/**
 * Builds a checkout's own page, each time, so that it never lags behind the sources.
 * @param file left as it is if the user has named another one
 * @returns the file
 */
export function ensurePage(name: PageName, file = pageFile(name)): string {
  if (file === pageFile(name) && existsSync(BUILD_SCRIPT))
    execFileSync(process.execPath, [BUILD_SCRIPT, name], { stdio: 'pipe' });
  return file;
}
