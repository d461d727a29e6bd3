/** Determines a slot's current version, for a compare-and-swap (docs/spec/protocol.md, "Compare-and-swap"). */
import { type Client, type ClientMachine, type SlotVersion, switchCoordinator } from './effects.ts';
import { fetchStatus, isAtMost, type SlotStatus } from './status.ts';

/** @returns undefined if no quorum confirms that the registration is the latest, as when the coordinator lags */
export function versionOf(client: Pick<Client, 'fleet'>, status: SlotStatus): SlotVersion | undefined {
  const { registration, lost } = status;
  if (isAtMost(client, status, 'generation', registration?.generation ?? 0))
    return registration?.digest ?? 'unused';
  return lost ? 'lost' : undefined;
}

/** Reads the status through one node after the other. @returns the first that passes the test, or else the last */
export function* fetchStatusUntil(
  client: Client,
  passes: (status: SlotStatus) => boolean,
): ClientMachine<SlotStatus> {
  let status = yield* fetchStatus(client);
  for (let tries = 1; tries < client.fleet.nodes.length && !passes(status); tries += 1) {
    yield* switchCoordinator();
    status = yield* fetchStatus(client);
  }
  return status;
}

/** Reads a status that has a version, if any coordinator gives one. */
export const fetchVersionedStatus = (client: Client): ClientMachine<SlotStatus> =>
  fetchStatusUntil(client, (status) => versionOf(client, status) !== undefined);
