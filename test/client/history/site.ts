/** A person's storage and devices, for tests of histories. */
import { createCipheriv, createHash, randomUUID } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import {
  type BackedUp,
  type BackupOptions,
  type History,
  type HistoryOptions,
  type HistoryStorage,
  type Item,
  type ItemInfo,
  memoryStorage,
  openHistory,
  type Snapshot,
} from '../../../src/client/platforms/node/history/main.ts';
import { memoryTexts } from '../../../src/client/vault/device-state/versioned-json.ts';
import { fail } from '../../../src/protocol/base/errors.ts';

export const KEY = '01'.repeat(32);
export const NEW_KEY = '02'.repeat(32);
export const MIB = 1 << 20;

export const digestOf = (bytes: Uint8Array | string): string =>
  createHash('sha256').update(bytes).digest('hex');

/** Returns incompressible bytes, the same for the same seed. */
export const noise = (seed: number | string, bytes: number): Buffer =>
  createCipheriv('aes-256-ctr', digestOf(String(seed)).slice(0, 32), Buffer.alloc(16)).update(
    Buffer.alloc(bytes),
  );

/** Tells whether an object is a snapshot's record. A stop record has the sequence number 0. */
export const isRecordName = (name: string): boolean => /^snapshots\/\w{16}-(?!0{8})/.test(name);

export type Given = Item & { readonly data: Uint8Array };

export const photo = (seed: number, bytes = 100_000): Given => ({
  name: `media/${seed}`,
  version: '1',
  data: noise(seed, bytes),
});

export const photos = (count: number, bytes?: number): Given[] =>
  Array.from({ length: count }, (_, seed) => photo(seed, bytes));

/** Returns a database item that grows at its end, and whose header changes with its size. */
export const database = (chunks: number, seed = 'db'): Given => ({
  name: 'db',
  inPlace: true,
  data: noise(seed, chunks * 8192).fill(chunks, 0, Math.min(chunks, 1)),
});

/** Returns the same item as a device that no longer has it would: reading it fails. */
export const absent = (item: Item): Item => ({
  ...item,
  data: () => Promise.reject(new Error(`${item.name} was read`)),
});

export const contentOf = (items: readonly Given[]): Record<string, string> =>
  Object.fromEntries(items.map(({ name, data }) => [name, digestOf(data)]));

/** Restores a snapshot, and returns the digest of each item, or `failed`. */
export async function restored(
  snapshot: Snapshot,
  only: (item: ItemInfo) => boolean = () => true,
): Promise<Record<string, string>> {
  const content = new Map<string, string>();
  const { failed } = await snapshot.restore(
    async ({ name }, pieces) => content.set(name, digestOf(await buffer(pieces))),
    { only },
  );
  for (const { name } of failed) content.set(name, 'failed');
  return Object.fromEntries(content);
}

/** A history whose app adds a mark to its data before each backup, unless the test passes marks. */
export interface MarkingHistory extends History {
  backup(items: Iterable<Item> | AsyncIterable<Item>, options?: Partial<BackupOptions>): Promise<BackedUp>;
}

/** The marks in each snapshot's data, by the snapshot's id. */
const marksOfSnapshots = new Map<string, readonly string[]>();
/** The marks in each device's data, by the device's state. */
const marksOfDevices = new WeakMap<object, readonly string[]>();

/** Opens a history for an app that keeps its marks in its data, so that a restore brings the snapshot's. */
export function openMarking(options: HistoryOptions): MarkingHistory {
  const history = openHistory(options);
  const device = options.state ?? history;
  return {
    ...history,
    async backup(items, call = {}) {
      const marks = call.marks ?? [...(marksOfDevices.get(device) ?? []), randomUUID()];
      marksOfDevices.set(device, marks);
      const result = await history.backup(items, { ...call, marks });
      marksOfSnapshots.set(result.id, [...marks]);
      return result;
    },
    async open(call) {
      const snapshot = await history.open(call);
      const restore: Snapshot['restore'] = (...given) => {
        marksOfDevices.set(device, marksOfSnapshots.get(snapshot.info.id) ?? []);
        return snapshot.restore(...given);
      };
      return { ...snapshot, restore };
    },
  };
}

export class Site {
  readonly objects = new Map<string, Uint8Array>();
  readonly storage = memoryStorage(this.objects);
  /** The account's keys, the newest first. */
  readonly keys = [KEY];
  isFleetUp = true;

  /** A fake vault. A real one would take most of the time of a generated test. */
  readonly vault: NonNullable<HistoryOptions['vault']> = {
    checkKey: async (key) => (this.#isCurrent(key) ? 'current' : 'replaced'),
    earlierKeys: async (key) =>
      this.#isCurrent(key) ? this.keys.slice(1) : Promise.reject(new Error('another key')),
  };

  /** Opens the history on a new device that has the current key. */
  device(options: Partial<HistoryOptions> = {}): MarkingHistory {
    return openMarking({
      storage: this.storage,
      key: this.keys[0]!,
      vault: this.vault,
      state: memoryTexts(),
      retryDelaysMs: [0, 0, 0],
      ...options,
    });
  }

  /** Restores a snapshot on a new device: by default the only backup. */
  async restored(id?: string): Promise<Record<string, string>> {
    return restored(await this.device().open({ id }));
  }

  withQuota(bytesMax: number): HistoryStorage {
    return {
      ...this.storage,
      put: async (name, bytes, call) =>
        bytes.length > 0 && this.bytes() + bytes.length > bytesMax
          ? fail('disk-full', 'over quota')
          : this.storage.put(name, bytes, call),
    };
  }

  names(prefix: string): string[] {
    return [...this.objects.keys()].filter((name) => name.startsWith(prefix));
  }

  /** The names of the snapshots' records, without the stop records. */
  records(): string[] {
    return this.names('snapshots/').filter(isRecordName);
  }

  bytes(prefix = ''): number {
    return this.names(prefix).reduce((sum, name) => sum + this.objects.get(name)!.length, 0);
  }

  flip(name: string, at = 0): void {
    const bytes = this.objects.get(name)!;
    bytes[at % bytes.length]! ^= 1;
  }

  #isCurrent(key: string | Uint8Array): boolean {
    if (!this.isFleetUp) throw new Error('no fleet answers');
    return Buffer.from(key).toString('hex') === this.keys[0];
  }
}
