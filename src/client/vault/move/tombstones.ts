/** Tells a removal from the other reasons for a tombstone (docs/spec/rotation.md, "Removals in several fleets"). */
import type { Id } from '#protocol/base';

/** Returns the fleet to name in a tombstone that only closes votes. It must neither feign a removal nor undo one. */
export const fleetForClosing = (own: Id, isRemoved: boolean): Id | undefined => (isRemoved ? undefined : own);
