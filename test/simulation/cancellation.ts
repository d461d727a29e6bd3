/**
 * The owner reads the account's feed and cancels everything that others announced. The feed must contain
 * what members announced, and nothing becomes active after a quorum accepted its cancellation.
 */
import type { Id } from '../../src/protocol/base/bytes.ts';
import { cancel } from '../../src/protocol/quorum/client/cancel.ts';
import type { Authority } from '../../src/protocol/quorum/client/deposit.ts';
import type { ClientMachine } from '../../src/protocol/quorum/client/effects.ts';
import { fetchEvents } from '../../src/protocol/quorum/client/events.ts';
import type { Device } from './device.ts';
import type { Simulation } from './simulation.ts';

/** The latest announcements, all at once. */
const OBJECTIONS_MAX = 3;

export function* object(
  simulation: Simulation,
  device: Device,
  { registration, opened }: Authority,
): ClientMachine<number> {
  const { vault, eventLog, checks, plan } = simulation;
  const before = announcedByMost(simulation, device.slot);
  const { events } = yield* fetchEvents(device.client);
  const announced = events.filter(({ kind }) => kind === 'announced');
  // A store that was put back has forgotten some, and compromised members may show another feed.
  if (!plan.restores && plan.compromised.length === 0) {
    const since = new Set(announcedByMost(simulation, device.slot));
    checks.told(
      before.filter((digest) => since.has(digest)),
      announced.map(({ digest }) => digest),
    );
  }
  const strange = announced.filter(({ slot, digest, generation }) => {
    return (
      slot === device.slot &&
      generation > registration.generation &&
      vault.dealOf(digest)?.by !== device.owner
    );
  });
  let stand = 0;
  for (const one of strange.slice(0, OBJECTIONS_MAX)) {
    eventLog.tell(device.name, () => `objects to ${vault.nameOf(one.digest)}`);
    eventLog.count('owner objects');
    const outcome = yield* cancel(device.client, one, { registration, owner: opened.owner });
    eventLog.count(`cancellation: ${outcome.kind}`);
    if (outcome.kind !== 'cancelled') continue;
    stand += 1;
    checks.objected(one.digest);
  }
  return stand;
}

/**
 * What so many honest members have in their feeds that every quorum shows it, unless later announcements
 * replaced it.
 */
function announcedByMost({ nodes, fleet }: Simulation, slot: Id): readonly Id[] {
  const by = new Map<Id, number>();
  for (const { disk } of nodes) {
    for (const { kind, digest } of disk.records.get(slot)?.history ?? []) {
      if (kind === 'announced') by.set(digest, (by.get(digest) ?? 0) + 1);
    }
  }
  return [...by]
    .filter(([, members]) => members > fleet.nodes.length - fleet.quorum)
    .map(([digest]) => digest);
}
