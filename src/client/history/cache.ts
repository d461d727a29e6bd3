/** Encrypted copies of what a night would otherwise download again. Whatever goes wrong with them costs only time. */
import { memoryStorage } from './storage/memory.ts';
import type { ByteRange, HistoryStorage } from './storage/storage.ts';

const PREFIX = 'cache/';
/** A week of manifests of 50,000 items in format 1 fits, or of 500,000 in format 2. */
const MEMORY_BYTES_MAX = 48 << 20;

export const cacheNameOf = (kind: string, id: string): string => `${PREFIX}${kind}.${id}`;

/** Takes nothing more when it is full. To evict would miss each time, because a night reads everything once. */
function boundedMemory(): HistoryStorage {
  const objects = new Map<string, Uint8Array>();
  const storage = memoryStorage(objects);
  return {
    ...storage,
    async put(name, bytes, call) {
      objects.delete(name);
      let total = bytes.length;
      for (const { length } of objects.values()) total += length;
      if (total <= MEMORY_BYTES_MAX) await storage.put(name, bytes, call);
    },
  };
}

async function quietly<T>(work: () => Promise<T>): Promise<T | undefined> {
  try {
    return await work();
  } catch {
    return undefined;
  }
}

export class Cache {
  readonly #storage: HistoryStorage;

  constructor(storage = boundedMemory()) {
    this.#storage = storage;
  }

  /** The result belongs to the caller. */
  async get(kind: string, id: string, range: ByteRange): Promise<Uint8Array | undefined> {
    const bytes = await quietly(() => this.#storage.get(cacheNameOf(kind, id), range, {}));
    return bytes && this.#unshared(bytes);
  }

  /** @returns whether it was taken */
  async put(kind: string, id: string, bytes: Uint8Array): Promise<boolean> {
    return (
      (await quietly(() =>
        this.#storage.put(cacheNameOf(kind, id), this.#unshared(bytes), {}).then(() => true),
      )) ?? false
    );
  }

  evict(kind: string, id: string): Promise<void> {
    return quietly(() => this.#storage.delete(cacheNameOf(kind, id), {}));
  }

  async keepOnly(isUseful: (kind: string, id: string) => boolean): Promise<void> {
    for (const { name } of (await quietly(() => this.#storage.list(PREFIX, {}))) ?? []) {
      const [kind = '', id = ''] = name.slice(PREFIX.length).split('.');
      if (!isUseful(kind, id)) await this.evict(kind, id);
    }
  }

  #unshared(bytes: Uint8Array): Uint8Array {
    return this.#storage.copies ? bytes : new Uint8Array(bytes);
  }
}
