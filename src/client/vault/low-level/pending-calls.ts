/** The public functions for pending changes. Like the matching `VaultClient` methods, they load code on demand. */
import type { Authority, Objector, SeenEvent } from '#protocol/client';
import { loadOnDemand } from './load-on-demand.ts';
import type { WithOwnerOrKey } from './owner-or-key.ts';
import type { Cancellation, PendingChange } from './pending-changes.ts';
import type { VaultClient } from './vault-client.ts';

/**
 * Lists the announced changes of an account, in all recovery methods.
 * @param client the account's client
 * @param events from `VaultClient.events`
 * @returns the changes that are not active, cancelled or expired, for `VaultClient.cancel`
 * @throws `no-quorum`
 */
export async function pendingChanges(
  client: VaultClient,
  events: readonly SeenEvent[],
): Promise<readonly PendingChange[]> {
  return (await loadOnDemand()).pendingChanges(client, events);
}

/**
 * Cancels all of these changes. It continues even if too few nodes accept one of the cancellations.
 * @param client the account's client
 * @param waiting from `pendingChanges`
 * @param by as for `VaultClient.cancel`
 * @returns the outcome for each change
 * @throws `no-quorum`, or the refusal of most nodes, if a change still waits; `stale-generation` if another
 *   one has taken effect too
 */
export async function cancelChanges(
  client: VaultClient,
  waiting: readonly PendingChange[],
  by: WithOwnerOrKey<Objector> | Authority,
): Promise<readonly Cancellation[]> {
  return (await loadOnDemand()).cancelChanges(client, waiting, by);
}
