/**
 * The end of every seed: whatever happened to the slot, its owner begins anew and gets the new secret back.
 * In an empty slot anybody may begin. Over an active registration, the owner key decides at once, even if
 * the slot is locked or split or its shares are gone. If the record of that registration is lost, the owner
 * waits.
 */
import { type Id, toHex } from '../../src/protocol/base/bytes.ts';
import { type Deposited, deposit } from '../../src/protocol/quorum/client/deposit.ts';
import { PASSCODE, slotId } from '../../src/protocol/registration/slot.ts';
import { InvariantBroken } from './checks.ts';
import type { Deal } from './cryptography.ts';
import type { Device, Outcome } from './device.ts';
import { finish, spellOutcome, wait } from './finish.ts';
import type { Owner } from './owner.ts';
import type { Simulation } from './simulation.ts';

/**
 * Members that lack a record ask every other node for it, also those that are gone. Until then they answer so
 * late that some tries end without them.
 */
const TRIES = 16;
const LAST = 'the last passcode';

/** @throws InvariantBroken */
export async function beginAnew(
  simulation: Simulation,
  owner: Owner,
  inForce: (slot: Id) => Deal | undefined,
): Promise<void> {
  const { eventLog, deals } = simulation;
  const device = owner.devices[0] as Device;
  const told: string[] = [];
  for (let tries = 0; tries < TRIES; tries += 1) {
    const passcode = inForce(slotId({ ...owner.place, method: PASSCODE }));
    const begun = passcode?.tombstone === false && passcode.by === owner.name;
    if (owner.kept !== undefined && !begun) return eventLog.count('ending: no passcode to add a code to');
    const activeRegistration = inForce(owner.slot);
    const over = activeRegistration?.tombstone === false ? activeRegistration : undefined;
    if (over !== undefined && over.by !== owner.name) return eventLog.count('ending: a stranger decides');
    const intent = {
      passcode: LAST,
      tombstone: false,
      authorised: over !== undefined || owner.kept !== undefined,
    };
    const outcome = await finish(
      simulation,
      device,
      deposit(device.client, { owner: over?.owner ?? owner.kept }),
      intent,
    );
    const dealt = deals.findLast((deal) => deal.passcode === LAST && deal.registration.slot === owner.slot);
    const is =
      'result' in outcome && outcome.result.kind === 'deposited' ? outcome.result.generation : undefined;
    // The device first finishes what it left unfinished, and waits if that was not approved.
    if (dealt !== undefined && is === dealt.registration.generation) return opens(simulation, device, dealt);
    told.push(spellOutcome(outcome));
    if ('result' in outcome && outcome.result.kind === 'refused') await closeVotes(simulation, owner);
    await wait(simulation, Math.max(4, secondsLeft(outcome)) * 1000);
  }
  throw new InvariantBroken('liveness', `the owner cannot begin anew: ${told.join(', ')}`);
}

/** How long the owner may still cancel what was announced. */
function secondsLeft(outcome: Outcome<Deposited>): number {
  return 'result' in outcome && outcome.result.kind === 'waiting' ? outcome.result.secondsLeft : 0;
}

/**
 * Deletes the account's other ways in for which somebody may hold votes, as clients do when nodes refuse a
 * deposit.
 */
async function closeVotes(simulation: Simulation, owner: Owner): Promise<void> {
  const deletion = { passcode: '', tombstone: true, authorised: false };
  for (const other of simulation.owners.filter(
    ({ name, slot }) => name === owner.name && slot !== owner.slot,
  )) {
    const isOpen = simulation.nodes.some(
      (node) => node.view(other.slot).counters.voted > node.view(other.slot).counters.active,
    );
    const device = other.devices[0] as Device;
    if (!isOpen) continue;
    const outcome = await finish(simulation, device, deposit(device.client, {}), deletion);
    if (secondsLeft(outcome) > 0) await wait(simulation, secondsLeft(outcome) * 1000);
  }
}

/**
 * Loses every store at once while the tokens keep their counts. Nobody can show what was active, or who the
 * owner is.
 */
export function loseStores(simulation: Simulation): Promise<void> {
  simulation.eventLog.count('ending: every store is lost');
  for (const node of simulation.nodes) {
    if (simulation.lost.has(node)) continue;
    simulation.killed(node);
    node.loseDisk();
  }
  // Each node starts within seconds, reads the others' feeds, and is vouched for.
  return wait(simulation, 60_000);
}

async function opens(
  simulation: Simulation,
  device: Device,
  { name, passcode, secret }: Deal,
): Promise<void> {
  const told: string[] = [];
  for (let tries = 0; tries < TRIES; tries += 1) {
    const outcome = await finish(simulation, device, device.open(passcode), {
      passcode,
      tombstone: false,
      authorised: false,
    });
    if ('result' in outcome && outcome.result.kind === 'opened') {
      if (toHex(outcome.result.opened.secret) !== toHex(secret))
        throw new InvariantBroken('invariant 2', 'another secret came out');
      return simulation.eventLog.count('ending: owner begins anew');
    }
    told.push(spellOutcome(outcome));
    await wait(simulation, 4000);
  }
  throw new InvariantBroken(
    'liveness',
    `${name} was deposited anew, and its passcode gave: ${told.join(', ')}`,
  );
}
