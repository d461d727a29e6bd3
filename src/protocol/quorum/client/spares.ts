/** Finds out to which keys a deposit seals its shares, once tokens have spares or were replaced. */

import { incarnationOf } from '../../statements/chain.ts';
import { mergeSpares, type Spares } from '../spares.ts';
import { type Client, type ClientMachine, switchCoordinator } from './effects.ts';
import { fetchStatus, type SlotStatus } from './status.ts';

/**
 * Returns the spares that came with a status. Asks through further nodes while a successor reports whose
 * sealing key is not known: its coordinator has just lost its files, or withholds the statement.
 */
export function* fetchSpares(client: Client, status: SlotStatus): ClientMachine<Spares> {
  const { fleet, verify } = client;
  let spares = mergeSpares(fleet, verify, status.spares ?? []);
  const isComplete = () =>
    status.reports.every(
      ({ signer, as }) => incarnationOf(as) <= (spares.get(signer)?.incarnation ?? -1) + 1,
    );
  for (let tries = 1; tries < fleet.nodes.length && !isComplete(); tries += 1) {
    yield* switchCoordinator();
    spares = mergeSpares(fleet, verify, (yield* fetchStatus(client)).spares ?? [], spares);
  }
  return spares;
}
