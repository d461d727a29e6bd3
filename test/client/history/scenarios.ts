/** Helpers for the scenarios about which snapshot a backup descends from. */
import { expect } from 'vitest';
import type { BackupOptions, HistoryStorage, Item } from '../../../src/client/history.ts';
import { memoryTexts } from '../../../src/client/vault/device-state/versioned-json.ts';
import { fail } from '../../../src/protocol/base/errors.ts';
import { digestOf, type Given, isRecordName, noise, type Site } from './site.ts';

export const killed = () => Promise.reject(new Error('interrupted'));

/** A large database that begins with these pages. */
function pages(...first: string[]): Given {
  const texts = [...first, ...Array.from({ length: 40 }, (_, at) => `page ${at}`)];
  return { name: 'db', inPlace: true, data: Buffer.concat(texts.map((text) => noise(text, 8192))) };
}

/** A database in which each day changes the same two pages. */
export const day = (number: number): Given => pages(`header ${number}`, `leaf ${number}`);

/** Whether any snapshot has this content. */
export async function isKept(site: Site, { data }: Given): Promise<boolean> {
  for (const { id } of await site.device().list())
    if (Object.values(await site.restored(id)).includes(digestOf(data))) return true;
  return false;
}

/** Returns a device whose backup can be interrupted while it puts its record. */
export function interruptibleDevice(site: Site, recordArrives = true, state = memoryTexts()) {
  let interrupted: AbortController | undefined;
  const put: typeof site.storage.put = async (name, bytes, call) => {
    const isInterrupted = interrupted !== undefined && isRecordName(name);
    if (recordArrives || !isInterrupted) await site.storage.put(name, bytes, call);
    if (!isInterrupted) return;
    interrupted?.abort();
    await killed();
  };
  const history = site.device({ state, storage: { ...site.storage, put } });
  async function interruptBackup(items: readonly Item[], options: Partial<BackupOptions> = {}) {
    interrupted = new AbortController();
    await expect(history.backup(items, { ...options, signal: interrupted.signal })).rejects.toThrow();
    interrupted = undefined;
  }
  return { history, interruptBackup };
}

/**
 * Returns a storage on which the app is killed after this many requests. The next request takes effect, but
 * the app never learns it.
 */
export function interruptAfter(inner: HistoryStorage, requestsMax: number): HistoryStorage {
  let requests = 0;
  const interrupted =
    <A extends unknown[], R>(call: (...given: A) => Promise<R>) =>
    async (...given: A) => {
      const result = requests++ <= requestsMax ? await call(...given) : undefined;
      return requests > requestsMax ? fail('aborted', 'interrupted') : (result as R);
    };
  return {
    put: interrupted(inner.put),
    get: interrupted(inner.get),
    list: interrupted(inner.list),
    delete: interrupted(inner.delete),
  };
}
