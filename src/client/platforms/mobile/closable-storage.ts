import { fail } from '#protocol/base';
import type { TextStorage } from '../../vault/device-state/versioned-json.ts';
import { allEnded } from '../../vault/transport/all-settled.ts';

export interface ClosableStorage extends TextStorage {
  /** Refuses further calls, and waits for those that have begun. */
  close(): Promise<unknown>;
}

export function closable(storage: TextStorage): ClosableStorage {
  const running = new Set<Promise<unknown>>();
  let isClosed = false;
  async function run<T>(call: () => T | Promise<T>): Promise<T> {
    if (isClosed) fail('aborted', 'the call was aborted');
    const result = Promise.resolve(call());
    running.add(result);
    return result.finally(() => running.delete(result));
  }
  return {
    getItem: (name) => run(() => storage.getItem(name)),
    setItem: (name, text) => run(() => storage.setItem(name, text)),
    close() {
      isClosed = true;
      return allEnded([...running]);
    },
  };
}
