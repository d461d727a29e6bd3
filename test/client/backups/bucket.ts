/** A storage in memory, with the quota of the app's server, counters, and a hook before each call. */
import { isStopRecord } from '../../../src/client/history/format/epoch.ts';
import { type HistoryStorage, memoryStorage } from '../../../src/client/history.ts';
import { HoldfastError } from '../../../src/client/index.ts';

export type Hook = (verb: keyof HistoryStorage, name: string) => unknown;

export class Bucket {
  readonly objects = new Map<string, Uint8Array>();
  quotaBytes = Number.POSITIVE_INFINITY;
  uploadedBytes = 0;
  downloadedBytes = 0;
  hook: Hook | undefined;
  readonly #inner = memoryStorage(this.objects);

  get usedBytes(): number {
    return [...this.objects.values()].reduce((sum, { length }) => sum + length, 0);
  }

  namesIn(folder: string): string[] {
    return [...this.objects.keys()].filter((name) => name.startsWith(`${folder}/`));
  }

  /** The names of the snapshots' records, without the stop records. */
  records(): string[] {
    return this.namesIn('snapshots').filter((name) => !isStopRecord(name.slice('snapshots/'.length)));
  }

  /**
   * Returns the storage of one device.
   * @param before runs before each of its calls
   */
  storage(before?: Hook): HistoryStorage {
    const enter = async (verb: keyof HistoryStorage, name: string) => {
      await before?.(verb, name);
      await this.hook?.(verb, name);
    };
    return {
      list: (prefix, call) => enter('list', prefix).then(() => this.#inner.list(prefix, call)),
      delete: (name, call) => enter('delete', name).then(() => this.#inner.delete(name, call)),
      get: async (name, range, call) => {
        await enter('get', name);
        const bytes = await this.#inner.get(name, range, call);
        this.downloadedBytes += bytes?.length ?? 0;
        return bytes;
      },
      put: async (name, bytes, call) => {
        await enter('put', name);
        if (bytes.length > 0 && this.usedBytes + bytes.length > this.quotaBytes * (call.freesSpace ? 1.1 : 1))
          throw new HoldfastError('disk-full', 'the quota is full');
        this.uploadedBytes += bytes.length;
        return this.#inner.put(name, bytes, call);
      },
    };
  }

  /** Lets so many matching calls pass, and then fails all calls until `hook` is cleared. */
  failAfter(count: number, matches: Hook = () => true): void {
    let left = count;
    this.hook = (verb, name) => {
      if (left >= 0 && matches(verb, name)) left -= 1;
      if (left < 0) throw new HoldfastError('unreachable', 'no network');
    };
  }

  /** Fails all calls once so much more is uploaded. */
  failAfterUpload(bytes: number): void {
    const limit = this.uploadedBytes + bytes;
    this.failAfter(0, () => this.uploadedBytes > limit);
  }

  /** Flips the bits of some bytes in the middle of an object. */
  corrupt(name: string): void {
    const bytes = this.objects.get(name)!;
    for (let at = 0; at < 64; at += 1) bytes[(bytes.length >> 1) + at]! ^= 0xff;
  }
}
