/**
 * Cancels an announced registration in a slot of the account, with the owner key. The cancellation (an "objection")
 * is final once q nodes have recorded it: the remaining nodes are too few to accept the registration, and they
 * learn of it by catch-up. Only the owner key itself can overrule it.
 *
 * The client takes the result from the nodes' signed feeds, not from the coordinator's reply, which nobody signed.
 * (Attack: a coordinator drops the objection and says that all nodes took it. The owner believes it, and the
 * registration becomes active.) If a coordinator drops the feeds as well, the client goes on with the next node.
 */
import type { Id } from '../../base/bytes.ts';
import { assert } from '../../base/errors.ts';
import type { Registration } from '../../registration/registration.ts';
import { slotId } from '../../registration/slot.ts';
import { keyId, signMessage } from '../../statements/signed.ts';
import { type Client, type ClientMachine, type Owner, perform, switchCoordinator } from './effects.ts';
import { fetchEvents } from './events.ts';
import { explainRefusals, type Refusals } from './refusals.ts';
import { fetchStatus } from './status.ts';

/** Names an announced registration, as an event of kind `announced` does. */
export interface Announced {
  readonly generation: number;
  readonly digest: Id;
}

/** The owner key, and an active registration that names it. It can belong to any recovery method of the account. */
export interface Objector {
  readonly registration: Registration;
  readonly owner: Owner;
}

/** Result of a cancellation. */
export type Objected =
  /**
   * The registration is cancelled. `stands`: the nodes that have stored the cancellation, at least a quorum.
   */
  | { readonly kind: 'cancelled'; readonly stands: readonly Id[] }
  /** Too late: this registration, or one of a later generation, is active. */
  | { readonly kind: 'late'; readonly registration: Registration }
  /**
   * Fewer than a quorum signed that it is cancelled. The nodes in `stands` keep the cancellation; call again
   * to reach the others.
   */
  | ({ readonly kind: 'unfinished'; readonly stands: readonly Id[] } & Refusals);

/**
 * Cancels an announced registration.
 *
 * @param client of the slot in which the registration was announced
 * @throws `no-quorum` if too few nodes answer
 */
export function* cancel(
  client: Client,
  { generation, digest }: Announced,
  { registration: by, owner }: Objector,
): ClientMachine<Objected> {
  const { tenant, account } = by.core.place;
  assert(
    tenant === client.place.tenant && account === client.place.account,
    'an objection by a recovery method of another account',
  );
  const signer = keyId(owner.publicKey);
  const slot = slotId(client.place);
  const fields = { fleet: client.fleet.id, signer, slot, generation, digest, bySlot: by.slot };
  const cancelled = { by: by.core.place, cancel: signMessage('unlock/cancel', fields, owner.sign) };
  let outcome: Objected & { kind: 'unfinished' } = { kind: 'unfinished', stands: [], refusals: [] };
  for (let tries = 0; tries < client.fleet.nodes.length; tries += 1) {
    const { registration } = yield* fetchStatus(client);
    if (registration !== undefined && registration.generation >= generation)
      return { kind: 'late', registration };
    const { refused } = yield* perform('call', { call: { op: 'cancel', cancelled } });
    const { events } = yield* fetchEvents(client);
    const event = events.find(
      (event) => event.kind === 'cancelled' && event.slot === slot && event.digest === digest,
    );
    const recordedBy = event?.seen.map(({ node }) => node) ?? [];
    if (recordedBy.length >= client.fleet.quorum) return { kind: 'cancelled', stands: recordedBy };
    outcome = {
      kind: 'unfinished',
      stands: recordedBy,
      ...explainRefusals(client, [...refused, ...outcome.refusals]),
    };
    yield* switchCoordinator();
  }
  return outcome;
}
