/**
 * Stores what a device remembers about a history, so that the storage cannot roll it back unnoticed. None of
 * it is secret.
 */
import { fail, HoldfastError } from '#protocol/base';
import * as v from '#protocol/schema';
import { inTurn } from '../vault/call-queue.ts';
import { inStorage } from '../vault/device-state/checked-stores.ts';
import { parseRecord, serialiseRecord, type TextStorage } from '../vault/device-state/versioned-json.ts';

export interface Remembered {
  /** The snapshots that the device has seen, and that no prune has removed. */
  readonly seen: readonly string[];
  /** The digest of the last record that the device wrote, or an empty string. */
  readonly own: string;
  /** The ids of the keys that the device believes to be replaced. */
  readonly replaced: readonly string[];
  /**
   * Pairs of key ids, `OWN/OTHER`: the other key was in the storage while the device's own key was still
   * current.
   */
  readonly foreign: readonly string[];
}

/** State from the device's own backups and restores. It is stored separately from `Remembered`. */
export interface Activity {
  /** The device's random name, or an empty string before its first backup. */
  readonly device: string;
  /** The snapshot without lineage markers that the device has read from since its last backup. */
  readonly unmarkedSource?: string | undefined;
  /** The form in which releases 0.6 to 0.8 stored `unmarkedSource`. A snapshot with `ranges` was read from. */
  readonly sources?: readonly { readonly id: string; readonly ranges?: readonly number[] }[] | undefined;
  /** The parent snapshots of backups that found items missing, but were interrupted before they could report it. */
  readonly unreported?: readonly string[];
  /** Packs of unfinished backups that the device's last, failed backup did not need. */
  readonly abandoned: readonly string[];
  /** Whether a backup that compacts packs has begun, and none has finished since. */
  readonly isCompacting: boolean;
}

const texts = v.array(v.string());
const remembered: v.Schema<Remembered> = v.strictObject({
  seen: texts,
  own: v.string(),
  replaced: texts,
  foreign: texts,
});
const activity: v.Schema<Activity> = v.object({
  device: v.string(),
  unmarkedSource: v.optional(v.string()),
  sources: v.optional(v.array(v.object({ id: v.string(), ranges: v.exactOptional(v.array(v.int(0))) }))),
  unreported: v.exactOptional(texts),
  abandoned: texts,
  isCompacting: v.boolean(),
});

export const union = (some: readonly string[], more: readonly string[]): string[] => [
  ...new Set([...some, ...more]),
];

export interface DeviceState<T> {
  read(): Promise<T>;
  update(change: (before: T) => Partial<T>): Promise<void>;
}

function stateIn<T>(storage: TextStorage, name: string, schema: v.Schema<T>, nothing: T): DeviceState<T> {
  async function read(): Promise<T> {
    const text = await inStorage(() => storage.getItem(name));
    try {
      return text ? parseRecord(schema, text, `${name} in this device's state`) : nothing;
    } catch (error) {
      // Damaged state cannot be repaired, so the device continues as a new one.
      if (error instanceof HoldfastError && error.code === 'malformed') return nothing;
      throw error;
    }
  }
  return {
    read,
    update: (change) =>
      inTurn(name, async () => {
        const before = await read();
        const text = serialiseRecord(schema, { ...before, ...change(before) });
        if (text !== serialiseRecord(schema, before)) await inStorage(() => storage.setItem(name, text));
      }),
  };
}

/**
 * Opens the device's state for one history.
 * @param isOptional ignores storage errors, for calls that only read a history: a full or locked device must
 *   still restore
 */
export function openState(storage: TextStorage, stateName: string, isOptional: boolean) {
  if (!/^[a-z0-9]+$/i.test(stateName)) fail('malformed', '"stateName" must consist of letters and digits');
  function open<T>(suffix: string, schema: v.Schema<T>, nothing: T): DeviceState<T> {
    const state = stateIn(storage, `holdfast.history.${stateName}${suffix}`, schema, nothing);
    if (!isOptional) return state;
    return {
      read: () => state.read().catch(() => nothing),
      update: (change) => state.update(change).catch(() => undefined),
    };
  }
  return {
    state: open('', remembered, { seen: [], own: '', replaced: [], foreign: [] }),
    activity: open('.activity', activity, { device: '', abandoned: [], isCompacting: false }),
  };
}
