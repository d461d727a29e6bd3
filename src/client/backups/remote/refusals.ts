/** Wraps the app's storage, to tell its refusals from invalid options and to run a check before each upload. */
import { fail } from '#protocol/base';
import type { HistoryStorage } from '../../history/storage/storage.ts';
import { hasCode } from '../state/problems.ts';

function explainRefusal(error: unknown): never {
  if (!hasCode(error, 'configuration')) throw error;
  return fail('storage-refused', error.message, error.evidence, error);
}

/**
 * Makes a storage throw `storage-refused` in place of `configuration`. A spending cap or a deployment can cause a
 * refusal at any time, so it must become a call's result, which includes the alerts.
 * @param beforeUpload throws to prevent an upload of data
 */
export function withRefusals(storage: HistoryStorage, beforeUpload: () => Promise<void>): HistoryStorage {
  const attempt = <T>(call: () => Promise<T>): Promise<T> =>
    Promise.resolve().then(call).catch(explainRefusal);
  return {
    async put(name, bytes, options) {
      if (bytes.length > 0) await beforeUpload();
      return attempt(() => storage.put(name, bytes, options));
    },
    get: (name, range, options) => attempt(() => storage.get(name, range, options)),
    list: (prefix, options) => attempt(() => storage.list(prefix, options)),
    delete: (name, options) => attempt(() => storage.delete(name, options)),
    copies: storage.copies ?? false,
    keepsDeleted: () => storage.keepsDeleted?.() ?? false,
  };
}
