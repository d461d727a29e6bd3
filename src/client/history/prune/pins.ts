/**
 * Names and parses pins. A pin is an empty object that keeps a snapshot from expiring for 30 days
 * (docs/spec/history.md, "Retention").
 */
import { toHex } from '#protocol/base';
import { u32 } from '#protocol/fields';
import type { Keyring } from '../format/epoch.ts';
import { dayOf, type SnapshotRecord } from '../format/record.ts';

export const PIN_DAYS = 30;

const PIN = /^(.+)\.pin-([0-9a-f]{16}-[0-9a-f]{8})-(\d+)$/;

export interface Pin {
  /** The pin's name in the folder `floors`. */
  readonly name: string;
  readonly snapshot: string;
  /** The key id and sequence number that the next snapshot would have had when the pin was made. */
  readonly position: string;
  readonly day: number;
}

export function pinName(snapshot: string, keys: Keyring, nextSequence: number, nowMs: number): string {
  const position = `${keys.current.keyId}-${toHex(u32.write(nextSequence))}`;
  return `${snapshot}.pin-${position}-${Math.max(0, dayOf(nowMs))}`;
}

export function parsePins(names: readonly string[]): Pin[] {
  return names.flatMap((name) => {
    const [, snapshot, position, day] = PIN.exec(name) ?? [];
    return snapshot && position ? [{ name, snapshot, position, day: Number(day) }] : [];
  });
}

interface Pinned {
  readonly pins: readonly Pin[];
  readonly keys: Keyring;
  readonly entries: readonly {
    readonly id: string;
    readonly status: string;
    readonly record?: { readonly content: SnapshotRecord };
  }[];
}

/**
 * Returns the pins that have not expired. A pin expires only when both the clock and the dates of later
 * snapshots say so, because one wrong clock must not end it.
 */
export function activePins({ pins, entries, keys }: Pinned, keepDays: number, nowMs: number): Pin[] {
  return pins.filter(({ position, day }) => {
    const later = entries.filter(({ id, status }) => status === 'ok' && keys.isBefore(position, id));
    const laterDays = new Set(later.map(({ record }) => dayOf(record?.content.timeMs ?? 0)));
    return dayOf(nowMs) <= day + PIN_DAYS || laterDays.size <= Math.min(PIN_DAYS, keepDays);
  });
}
