/** What a device remembers of a history, so that the storage cannot take it back. None of it is secret. */
import { fail, HoldfastError } from '#protocol/base';
import * as v from '#protocol/schema';
import { inStorage } from '../device-state/checked-stores.ts';
import { parseRecord, serialiseRecord, type TextStorage } from '../device-state/versioned-json.ts';
import { inTurn } from '../vault/call-queue.ts';

export interface Remembered {
  /** The snapshots that it has seen, and that no prune has removed. */
  readonly seen: readonly string[];
  /** The digest of the last record that it wrote, or empty. */
  readonly own: string;
  /** The ids of keys that it takes as replaced. */
  readonly replaced: readonly string[];
  /** Pairs of key ids, `OWN/OTHER`: the other key was in the storage while its own was still current. */
  readonly foreign: readonly string[];
}

/** Positions in a manifest: pairs of a first one and an end, in ascending order. */
export type Ranges = readonly number[];

/** A snapshot whose data this device has had, for the rules without marks. */
export interface Source {
  readonly id: string;
  /** The items that it has restored. Absent for a snapshot of its own. */
  readonly ranges?: Ranges;
  /** No backup has shown yet whether the app uses what it restored. */
  readonly isNew: boolean;
  /** Until it has finished, the device lacks the items that have not come, even if it had them once. */
  readonly wholeRestore?: 'begun' | 'finished';
  /** The items that a restore has chosen and not brought. They may be missing, even if they were restored before. */
  readonly pending?: Ranges;
  /** Rises when a restore of it begins, or a mutable item has come. By this a running backup notices a repeat. */
  readonly restores?: number;
  /** How many calls of `open` have begun since, and not returned. */
  readonly unfinishedOpens?: number;
  /** Of a snapshot of its own: the newest that it continues without `replaces`. They are sources if its record is damaged. */
  readonly standIns?: readonly string[];
  /** Of a snapshot of its own: the last copies of unreadable items, where the device may have other content or none. */
  readonly doubtfulCopies?: Ranges;
  /** Of a snapshot of its own: no source's `restores` has risen since its backup began. */
  readonly isAfterRestores?: boolean;
}

/** Release 0.5 would refuse more members in `Remembered`, so these have a text of their own. */
export interface Activity {
  /** Its random name, or empty before its first backup. */
  readonly device: string;
  readonly sources: readonly Source[];
  /** The parents of the backups that found items gone, and were cut before they could say so. */
  readonly unreported?: readonly string[];
  /** Packs of unfinished backups that its last, failed backup did not need. */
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
      // A damaged text does not come back, so the device goes on as a new one.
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

/** @param isOptional for calls that only read a history: a full or locked device must still restore */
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
