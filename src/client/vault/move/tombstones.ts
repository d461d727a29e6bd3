/**
 * Distinguishes a tombstone that removes a recovery method from other tombstones (docs/spec/rotation.md,
 * "Removals in several fleets").
 */
import type { Id } from '#protocol/base';

/**
 * Returns the fleet id for a tombstone that only invalidates open votes. A tombstone without a fleet id means that
 * the method was removed, so the id is omitted only if the slot already counted as removed.
 */
export const fleetForClosing = (own: Id, isRemoved: boolean): Id | undefined => (isRemoved ? undefined : own);
