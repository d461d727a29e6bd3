/** Reads the account from its sources: the fleet, the storage, or both. */
import { fail } from '#protocol/base';
import type { ActionContext, FleetContext } from './context.ts';
import type { Device } from './device/device.ts';
import { moveIfSafe, type RefreshOptions, readFleet } from './read-fleet.ts';
import { problemOf } from './results.ts';
import { NO_FLEET } from './session.ts';
import { readAccount } from './storage/read-account.ts';

/**
 * Reads the account, and moves it out of retiring fleets if that is safe.
 * @throws the error of the read, which also becomes the state's `problem` unless the app aborted the call
 */
export async function refresh(device: Device, options: RefreshOptions): Promise<ActionContext> {
  // Mark the refresh as due first, so that it is repeated after a crash. A push message arrives only once.
  if (!device.notes.isDue) await device.note({ isDue: true });
  try {
    const context = await read(device, options);
    return (await moveIfSafe(context)) ? await read(device, options) : context;
  } catch (error) {
    if (!options.signal?.aborted) noteFailure(device, error);
    throw error;
  }
}

/** Refreshes the account, and returns the fleet's own answer. @throws as `refresh` and `fleetIn` */
export async function refreshFleet(device: Device, options: RefreshOptions): Promise<FleetContext> {
  return fleetIn(await refresh(device, options));
}

/**
 * Returns the fleet's answer, even if the storage decides about the key.
 * @throws the error of the fleet; `configuration` in an app without a profile
 */
export function fleetIn(context: ActionContext): FleetContext {
  const { vault, sources } = context;
  if (vault !== undefined) return { ...context, vault };
  if (sources?.fleetError !== undefined) throw sources.fleetError;
  return sources?.fleet ?? fail('configuration', NO_FLEET);
}

export function noteFailure({ session }: Device, error: unknown): void {
  session.problem = problemOf(error);
  session.disconnect();
}

async function read(device: Device, options: RefreshOptions): Promise<ActionContext> {
  const { remote } = device.session.options;
  if (remote === undefined) return readFleet(device, options);
  return readAccount(device, remote, options);
}
