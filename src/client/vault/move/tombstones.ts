/** Tells a removal from the other reasons for a tombstone (docs/spec/rotation.md, "Removals in several fleets"). */
import type { Id } from '#protocol/base';
import type { Registration } from '#protocol/registration';

/** Every other tombstone names a fleet. */
export const isRemoval = (registration: Registration | undefined): boolean =>
  registration?.core.tombstone === true && registration.core.credential.length === 0;

/** Returns the fleet to name in a tombstone that only closes votes. It must neither feign a removal nor undo one. */
export const fleetForClosing = (own: Id, isRemoved: boolean): Id | undefined => (isRemoved ? undefined : own);
