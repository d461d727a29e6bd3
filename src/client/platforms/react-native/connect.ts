/** `connect` with the usual libraries of React Native. The app passes them in, so that it chooses their versions. */
import { fail } from '#protocol/base';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import { useTimer } from '../../vault/transport/abort.ts';
import { connectMobile, type MobileConnectOptions, type MobileVault } from '../mobile/connect.ts';
import type { MobilePlatform } from '../mobile/platform.ts';
import { type ExpoFileSystem, filesOf } from './expo-files.ts';
import { argon2idOf, primitivesOf, type QuickCrypto } from './quick-crypto.ts';
import { timerWith } from './timer.ts';

/** The native modules of your app. */
export interface Libraries {
  /** The default export of react-native-quick-crypto. */
  readonly crypto: QuickCrypto;
  /** All exports of expo-file-system. */
  readonly files: ExpoFileSystem;
  /** The storage for this device's state, such as AsyncStorage. */
  readonly storage: TextStorage;
  /** From `expo/fetch`. React Native's own sends each body through base64, which is far slower. */
  readonly fetch: (url: string, init: never) => Promise<unknown>;
}

/** Options of `connect` in React Native. */
export interface ReactNativeOptions extends MobileConnectOptions {
  readonly libraries: Libraries;
}

export function withErrorCodes(storage: TextStorage): TextStorage {
  async function coded<T>(work: () => T): Promise<Awaited<T>> {
    try {
      return await work();
    } catch (error) {
      // Use a fixed message, because a database's own message may contain the stored text, such as the client key.
      return fail('device-storage', 'the storage of this device fails', {}, error);
    }
  }
  return {
    getItem: (name) => coded(() => storage.getItem(name)),
    setItem: (name, text) => coded(() => storage.setItem(name, text)),
  };
}

function eitherOf(signals: readonly (AbortSignal | null | undefined)[]): AbortSignal {
  const controller = new AbortController();
  for (const signal of signals) {
    if (signal?.aborted) controller.abort();
    signal?.addEventListener('abort', () => controller.abort());
  }
  return controller.signal;
}

/** Checks that no library is missing, and defines `crypto.getRandomValues` if the engine lacks it. */
function useLibraries(libraries: Libraries): void {
  for (const name of ['crypto', 'files', 'storage', 'fetch'] as const)
    if (!libraries?.[name]) fail('configuration', `"libraries" lacks "${name}"`);
  const { getRandomValues } = libraries.crypto;
  if (globalThis.crypto?.getRandomValues === undefined)
    Object.assign(globalThis, { crypto: { ...globalThis.crypto, getRandomValues } });
}

/**
 * Builds the mobile platform from the app's libraries. Also gives the SDK's `sleep` a timer that Android does not
 * suspend.
 * @param signalNow returns an additional abort signal for each request
 */
export function platformOf(libraries: Libraries, signalNow?: () => AbortSignal | undefined): MobilePlatform {
  useLibraries(libraries);
  const { crypto, files, storage, fetch } = libraries;
  const argon2id = argon2idOf(crypto);
  useTimer(timerWith(argon2id));
  return {
    primitives: primitivesOf(crypto),
    argon2id,
    deflatesSlowly: true,
    files: filesOf(files),
    storage: withErrorCodes(storage),
    fetch(url, init) {
      const also = signalNow?.();
      const signal = also ? eitherOf([also, init.signal]) : init.signal;
      return fetch(url, {
        ...init,
        signal,
        credentials: 'omit',
        redirect: 'error',
      } as never) as Promise<Response>;
    },
  };
}

/**
 * Connects as `connect` of `@holdfast/client` does, with native cryptography. It defines `crypto.getRandomValues` if
 * that is missing.
 * @param options the profile, the login, a folder, and the libraries
 * @returns the vault, which also opens histories. Keep it while this person is logged in.
 * @throws as `connect` of `@holdfast/client`
 */
export async function connect({ libraries, ...options }: ReactNativeOptions): Promise<MobileVault> {
  let connecting = options.signal;
  const vault = await connectMobile(
    platformOf(libraries, () => connecting),
    options,
  );
  connecting = undefined;
  return vault;
}
