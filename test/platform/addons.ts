/** The compiled addons of this checkout. */
import { globSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

export const ADDONS = [
  ...globSync(join(import.meta.dirname, '../../src/**/*.node')),
  createRequire(import.meta.url).resolve('pkcs11js/build/Release/pkcs11.node'),
];
