/**
 * Distinguishes a tombstone that removes a recovery method from other tombstones (docs/spec/rotation.md,
 * "Removals in several fleets").
 */
import type { Id } from '#protocol/base';

/**
 * Returns the fleet to name in a tombstone that only invalidates open votes. A tombstone that names no fleet
 * means "removed", so the slot must keep whichever meaning it had.
 */
export const fleetForClosing = (own: Id, isRemoved: boolean): Id | undefined => (isRemoved ? undefined : own);
