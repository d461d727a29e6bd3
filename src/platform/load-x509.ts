/** Loads @peculiar/x509 at its first use. It has over 200 modules, and most runs of a command need none. */
import { createRequire } from 'node:module';
import type * as X509 from '@peculiar/x509';

export function loadX509(): typeof X509 {
  const loadPackage = createRequire(import.meta.url);
  // The package refuses to load without this polyfill.
  loadPackage('reflect-metadata');
  return loadPackage('@peculiar/x509');
}
