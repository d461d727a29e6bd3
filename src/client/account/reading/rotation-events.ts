/** Finds the rotations among an account's events. The nodes record one only as a new passcode. */
import type { SeenEvent } from '#protocol/client';
import { KEY_HISTORY, PASSCODE } from '#protocol/registration';
import { type Part, timeOf } from './parts.ts';
import { slotOf } from './slots.ts';

/**
 * A rotation writes the key history right after the passcode (docs/spec/rotation.md). The feed has the events of that
 * slot only if it is asked for there, which takes one more request.
 * @returns the passcode's events that a write of the key history has followed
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
