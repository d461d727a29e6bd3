/** Finds the rotations among an account's events. The nodes record one only as a new passcode. */
import type { SeenEvent } from '#protocol/client';
import { KEY_HISTORY, PASSCODE } from '#protocol/registration';
import { type Part, timeOf } from './parts.ts';
import { slotOf } from './slots.ts';

/**
 * Finds the passcode events that were rotations. A rotation writes the key history right after the passcode
 * (docs/spec/rotation.md). The key history's events must be requested separately, which takes one more request.
 * @returns the passcode's events that were followed by a write of the key history
 */
export async function rotationsIn({ at: { client }, slots, events }: Part): Promise<readonly SeenEvent[]> {
  if (slotOf(slots, KEY_HISTORY).generation === 0) return [];
  const writesTo = (slot: string, all: readonly SeenEvent[]): readonly SeenEvent[] =>
    all.filter(
      (event) => event.slot === slot && ['registered', 'replaced'].includes(event.kind) && timeOf(event) > 0,
    );
  const passcodes = writesTo(client.slot(PASSCODE), events);
  return writesTo(client.slot(KEY_HISTORY), (await client.events(KEY_HISTORY)).events)
    .flatMap((written) => passcodes.find((event) => timeOf(event) <= timeOf(written)) ?? [])
    .filter(({ kind }) => kind === 'replaced');
}
