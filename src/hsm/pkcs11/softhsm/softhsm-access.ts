/**
 * Finds the file or folder whose permissions or absence keep SoftHSM from working. SoftHSM itself only
 * answers CKR_GENERAL_ERROR, or leaves the token out of its list.
 */
import { accessSync, constants, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fail } from '#protocol/base';

/** @param env names SoftHSM's configuration in SOFTHSM2_CONF @throws errors of the file system */
export function tokensFolder(env: NodeJS.ProcessEnv): string | undefined {
  const conf = env['SOFTHSM2_CONF'];
  return (
    (conf && /^\s*directories\.tokendir\s*=\s*(.*?)\s*$/m.exec(readFileSync(conf, 'utf8'))?.[1]) || undefined
  );
}

/**
 * Checks access to the token files. Call it only to explain a failure, because a shared folder may hold other
 * users' tokens too.
 * @param only the folder of one token
 * @throws `token-unavailable`, because the owner of the files can be corrected while the program waits
 */
export function requireTokenFiles(env: NodeJS.ProcessEnv, only?: string): void {
  try {
    const folder = only ?? tokensFolder(env);
    if (folder !== undefined) requireAccess(folder, only === undefined ? 2 : 1);
  } catch (error) {
    const { code = 'unknown', path = '' } = error as NodeJS.ErrnoException;
    const what = path === env['SOFTHSM2_CONF'] ? 'SOFTHSM2_CONF names' : "the token's folder needs";
    const why = code === 'ENOENT' ? 'does not exist' : 'this user may not read and write';
    fail('token-unavailable', `${what} ${path}, which ${why}`, {
      user: process.getuid?.() ?? '',
      cause: code,
    });
  }
}

function requireAccess(path: string, depth: number): void {
  // The folder of all tokens, at depth 2, is only read.
  accessSync(path, constants.R_OK | (depth === 2 ? 0 : constants.W_OK));
  if (depth === 0 || !statSync(path).isDirectory()) return;
  for (const name of readdirSync(path)) {
    try {
      requireAccess(join(path, name), depth - 1);
    } catch (error) {
      // Ignore a missing file, because a running SoftHSM creates and deletes files all the time.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
}
