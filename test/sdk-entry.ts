/** Finds an entry point of the SDK in a checkout, by the `exports` of its package.json. */
import { createRequire } from 'node:module';
import { join } from 'node:path';

const PROJECT = join(import.meta.dirname, '..');

/** @param entry what follows `@holdfast/client` in an import, such as `/history` */
export const sdkEntry = (entry: string, checkout = PROJECT): string =>
  createRequire(join(checkout, 'package.json')).resolve(`holdfast/client${entry}`);
