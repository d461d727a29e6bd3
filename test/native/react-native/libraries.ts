/** The doubles of the native modules, on Node's cryptography and files. */
import { argon2, randomFillSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { fetchWith, fileStorage } from '../../../src/client/platforms/node/index.ts';
import type { Libraries } from '../../../src/client/platforms/react-native/index.ts';
import { files, primitives } from '../../client/embedded/native.ts';
import type { Settings } from '../backend.ts';
import { expoFileSystem } from './expo-file-system.ts';
import { SecureStore } from './expo-secure-store.ts';
import { type Algorithms, quickCrypto } from './quick-crypto.ts';

export function librariesFor({ caFile, folder }: Settings) {
  const fleetFetch = fetchWith(readFileSync(caFile, 'utf8')).fetch;
  return librariesWith(folder, (url, init) => (url.startsWith('https') ? fleetFetch : fetch)(url, init));
}

export function librariesWith(
  folder: string,
  fetch: Libraries['fetch'],
): Libraries & { secureStore: SecureStore } {
  return {
    crypto: quickCrypto({
      ...(primitives as unknown as Algorithms),
      random: randomFillSync,
      argon2id: (input) => promisify(argon2)('argon2id', input),
    }),
    files: expoFileSystem(files, 59),
    storage: fileStorage(`${folder}/key-value`),
    secureStore: new SecureStore(),
    fetch,
  };
}
