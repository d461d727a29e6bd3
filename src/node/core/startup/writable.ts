/** Checks in advance that this process can write to a folder, or create it if it is missing. */
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { fail } from '#protocol/base';

/** @param key the configuration key that errors name @throws `configuration` */
export function requireWritableFolder(folder: string, key: string): void {
  let nearest = folder;
  while (!existsSync(nearest)) nearest = dirname(nearest);
  if (!statSync(nearest).isDirectory()) fail('configuration', `${key}: ${nearest} is not a folder`);
  try {
    accessSync(nearest, constants.W_OK | constants.X_OK);
  } catch (error) {
    const what = nearest === folder ? `write to ${folder}` : `make ${folder} in ${nearest}`;
    fail('configuration', `${key}: this user may not ${what}`, {
      user: process.getuid?.() ?? 'unknown',
      owner: statSync(nearest).uid,
      cause: (error as NodeJS.ErrnoException).code ?? 'unknown',
    });
  }
}
