/**
 * Stores what a device remembers about a history, so that the storage cannot roll it back unnoticed. None of
 * it is secret.
 */
import { fail, HoldfastError } from '#protocol/base';
import * as v from '#protocol/schema';
import { inStorage } from '../device-state/checked-stores.ts';
import { parseRecord, serialiseRecord, type TextStorage } from '../device-state/versioned-json.ts';
import { inTurn } from '../vault/call-queue.ts';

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

/** Positions in a manifest, as pairs of a start and an exclusive end, in ascending order. */
export type Ranges = readonly number[];

/**
 * A source: a snapshot that this device made, or restored items from. Only the rules for backups without
 * marks use it.
 */
export interface Source {
  readonly id: string;
  /** The items that the device has restored. Absent for a snapshot that the device made. */
  readonly ranges?: Ranges;
  /** True until a backup has shown whether the app uses what it restored. */
  readonly isNew: boolean;
  /**
   * The state of a restore of the whole snapshot. Until that has finished, the device lacks the items that
   * have not arrived, even if it had them once.
   */
  readonly wholeRestore?: 'begun' | 'finished';
  /**
   * The items that a restore has selected and not yet delivered. They may be missing, even if they were
   * restored before.
   */
  readonly pending?: Ranges;
  /**
   * A counter that rises when a restore of this snapshot begins, or a mutable item arrives. It lets a running
   * backup notice a repeated restore.
   */
  readonly restores?: number;
  /** How many calls of `open` have begun since this source was recorded, and have not returned. */
  readonly unfinishedOpens?: number;
  /**
   * For the device's own snapshot: its newest ancestors, apart from those in `replaces`. They become sources
   * if its record is damaged.
   */
  readonly standIns?: readonly string[];
  /**
   * For the device's own snapshot: the last copies of unreadable items. The device may have other content for
   * these, or none.
   */
  readonly doubtfulCopies?: Ranges;
  /** For the device's own snapshot: true if no source's `restores` has risen since its backup began. */
  readonly isAfterRestores?: boolean;
}

/**
 * Further device state. It is stored as a separate string, because release 0.5 would refuse new members in
 * `Remembered`.
 */
export interface Activity {
  /** The device's random name, or an empty string before its first backup. */
  readonly device: string;
  readonly sources: readonly Source[];
  /** The parents of backups that found items gone, and were interrupted before they could report it. */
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
  sources: v.array(
    v.object({
      id: v.string(),
      ranges: v.exactOptional(v.array(v.int(0))),
      isNew: v.boolean(),
      wholeRestore: v.exactOptional(v.picklist(['begun', 'finished'])),
      pending: v.exactOptional(v.array(v.int(0))),
      restores: v.exactOptional(v.int(0)),
      unfinishedOpens: v.exactOptional(v.int(0)),
      standIns: v.exactOptional(texts),
      doubtfulCopies: v.exactOptional(v.array(v.int(0))),
      isAfterRestores: v.exactOptional(v.boolean()),
    }),
  ),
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
    activity: open('.activity', activity, { device: '', sources: [], abandoned: [], isCompacting: false }),
  };
}
