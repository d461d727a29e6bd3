/** Tells a removal from the other reasons for a tombstone (docs/spec/rotation.md, "Removals in several fleets"). */
import type { Id } from '#protocol/base';

/**
 * Returns the fleet to name in a tombstone that only closes votes. A tombstone that names no fleet means
 * "removed", so the slot must keep whichever meaning it had.
 */
export const fleetForClosing = (own: Id, isRemoved: boolean): Id | undefined => (isRemoved ? undefined : own);
