/**
 * After the last fault everything heals, and then what must work works. The owner gets the secret back,
 * unless the guesses were really used up, or it was deleted or openly replaced. And the members agree.
 */

import type { Id } from '../../src/protocol/base/bytes.ts';
import { toHex } from '../../src/protocol/base/bytes.ts';
import { weakQuorum } from '../../src/protocol/quorum/certificate.ts';
import { deposit } from '../../src/protocol/quorum/client/deposit.ts';
import type { ClientMachine } from '../../src/protocol/quorum/client/effects.ts';
import type { RecoveredByPasskey } from '../../src/protocol/quorum/client/passkey.ts';
import type { Recovered } from '../../src/protocol/quorum/client/recover.ts';
import { pushActivation, pushConfirmation } from '../../src/protocol/quorum/client/resend.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { InvariantBroken } from './checks.ts';
import type { Deal } from './cryptography.ts';
import type { Device } from './device.ts';
import { finish, wait } from './finish.ts';
import type { Node } from './node.ts';
import type { Owner } from './owner.ts';
import { beginAnew, loseStores } from './renewal.ts';
import type { Simulation } from './simulation.ts';

const TRIES = 6;
const NOTHING = { passcode: '', tombstone: false, authorised: false };
/** More than the longest delay has seconds, because it must be over by then. */
const WAITS_MAX = 12;

/** @throws InvariantBroken */
export async function judge(simulation: Simulation): Promise<void> {
  const { owners } = simulation;
  // Lets outstanding messages arrive, and gives the nodes' tasks their turns.
  await wait(simulation, 260_000);
  for (const device of owners.flatMap((owner) => owner.devices)) {
    await finish(simulation, device, push(device), NOTHING);
    if (device.pending.deposit?.votes !== undefined)
      await finish(simulation, device, deposit(device.client), NOTHING);
  }
  await converge(simulation);
  allVoteAgain(simulation);
  for (const owner of owners) await judgeSlot(simulation, owner);
  if (!simulation.plan.losesStores) return;
  await loseStores(simulation);
  await converge(simulation);
  allVoteAgain(simulation);
  for (const owner of owners) await beginAnew(simulation, owner, (slotId) => inForce(simulation, slotId));
}

async function judgeSlot(simulation: Simulation, owner: Owner): Promise<void> {
  const { eventLog } = simulation;
  const { slot, name } = owner;
  const activeRegistration = inForce(simulation, slot);
  if (isSplit(simulation, slot)) return eventLog.count('ending: split by compromised nodes');
  eventLog.tell(
    'world',
    () =>
      `what stands for ${name}: ${activeRegistration === undefined ? 'nothing' : activeRegistration.name}`,
  );
  acknowledgedStands(simulation, owner, activeRegistration);
  if (activeRegistration !== undefined) await recoverable(simulation, owner, activeRegistration);
  await converge(simulation);
  agree(simulation, slot);
  await beginAnew(simulation, owner, (slotId) => inForce(simulation, slotId));
  await converge(simulation);
  agree(simulation, slot);
}

function* push(device: Device): ClientMachine<void> {
  yield* pushConfirmation(device.client);
  yield* pushActivation(device.client);
}

function honest(simulation: Simulation): Node[] {
  return simulation.nodes.filter((node) => !simulation.isCompromised(node) && !simulation.lost.has(node));
}

/** Every node reads every feed a few times. */
function converge(simulation: Simulation): Promise<void> {
  return wait(simulation, 20_000);
}

/**
 * After any order of restarts and power cuts, and with dead nodes, all members vote again without a person's
 * help.
 */
function allVoteAgain(simulation: Simulation): void {
  if (simulation.plan.profile !== 'bad days' && simulation.resyncs === undefined) return;
  for (const { votes, name, token } of honest(simulation)) {
    if (!votes)
      throw new InvariantBroken(
        'liveness',
        `${name} does not vote again: ${token.quarantined ? 'quarantined' : 'starting'}`,
      );
  }
  simulation.eventLog.count('ending: all vote again');
}

function inForce(simulation: Simulation, slot: Id): Deal | undefined {
  const digests = honest(simulation).map((node) => digestAt(node, slot));
  const latest = honest(simulation).reduce(
    (best, node) => Math.max(best, node.view(slot).counters.active),
    0,
  );
  const at = honest(simulation).findIndex((node) => node.view(slot).counters.active === latest);
  const digest = digests[at];
  return latest === 0 || digest === undefined ? undefined : simulation.vault.dealOf(digest);
}

/** The digest of what is active at this node, if its disk has kept up with its token. */
function digestAt(node: Node, slot: Id): Id | undefined {
  const { counters, record } = node.view(slot);
  const activation =
    record?.activeRegistration &&
    decodeMessage('unlock/activate', record.activeRegistration.activation.bytes);
  return activation?.generation === counters.active ? activation.digest : undefined;
}

/**
 * If two devices deal at once, compromised nodes that vote twice can certify two registrations under one
 * generation. That denies service until the next generation, and does nothing else.
 */
function isSplit(simulation: Simulation, slot: Id): boolean {
  const { fleet, plan } = simulation;
  if (plan.compromised.length < 2 * fleet.quorum - fleet.nodes.length) return false;
  const registrations = honest(simulation).map(
    (node) => `${node.view(slot).counters.active} ${digestAt(node, slot)}`,
  );
  return new Set(registrations).size > new Set(registrations.map((one) => one.split(' ')[0])).size;
}

/** Invariant 2: an acknowledged registration is not lost. Only a later one can replace it. */
function acknowledgedStands(
  { vault, plan }: Simulation,
  owner: Owner,
  activeRegistration: Deal | undefined,
): void {
  // An adversary who puts stores back everywhere, or controls members, can make an acknowledged registration
  // disappear.
  if (plan.restores || plan.compromised.length > 0) return;
  for (const digest of owner.acknowledged) {
    const deal = vault.dealOf(digest) as Deal;
    if (
      activeRegistration === undefined ||
      activeRegistration.registration.generation < deal.registration.generation
    ) {
      throw new InvariantBroken(
        'invariant 2',
        `${deal.name} was acknowledged, and ${activeRegistration?.name ?? 'nothing'} stands`,
      );
    }
  }
}

async function recoverable(simulation: Simulation, owner: Owner, activeRegistration: Deal): Promise<void> {
  const device = owner.devices[0] as Device;
  const told: string[] = [];
  for (let tries = 0, waits = 0; tries < TRIES; tries += 1) {
    const outcome = await finish(simulation, device, device.open(activeRegistration.passcode), {
      ...NOTHING,
      passcode: activeRegistration.passcode,
    });
    if ('failed' in outcome) {
      told.push(String(outcome.failed));
      continue;
    }
    const { result } = outcome;
    told.push(result.kind);
    if ((result.kind === 'waiting' || result.kind === 'last-guess') && waits < WAITS_MAX) {
      // Liars may state a shorter time.
      await wait(simulation, Math.max(result.waitMs, 1000));
      waits += 1;
      tries -= 1;
      continue;
    }
    if (isRight(simulation, activeRegistration, result)) return;
    // After a split vote, too few members have waited for the delay. The person tries again later.
    if (result.kind === 'unfinished') await wait(simulation, 9000);
  }
  if (neitherCertified(simulation, activeRegistration))
    return simulation.eventLog.count('ending: neither a success nor a lock has a quorum');
  if (tooFewToLock(simulation, activeRegistration))
    return simulation.eventLog.count('ending: used up, and too few are left to state a lock');
  if (tooFewVoters(simulation, activeRegistration))
    return simulation.eventLog.count('ending: too few members vote on it any more');
  throw new InvariantBroken(
    'liveness',
    `the right passcode of ${activeRegistration.name} gave: ${told.join(', ')}`,
  );
}

/**
 * Fewer than q members accepted the success before the others stated the lock. The slot needs a new deposit
 * (docs/spec/protocol.md, "When only one member states a lock").
 */
function neitherCertified(simulation: Simulation, { registration }: Deal): boolean {
  const counters = honest(simulation).map((node) => node.view(registration.slot).counters);
  const last = Math.max(...counters.map(({ cleared }) => cleared));
  const took = counters.filter(({ cleared }) => cleared === last).length;
  const others = counters.filter(({ cleared }) => cleared < last);
  const split = others.length === 0 ? counters.filter(({ locked }) => locked).length : others.length;
  return (
    split > 0 &&
    others.every(({ locked }) => locked) &&
    Math.max(split, counters.length - split, took) < simulation.fleet.quorum
  );
}

/**
 * A member states no lock before n-q+1 others have told it of successes. If more are lost, the owner deposits
 * anew.
 */
function tooFewToLock(simulation: Simulation, { registration }: Deal): boolean {
  const { guesses } = registration.core.policy;
  const isUsedUp = honest(simulation).every((node) => {
    const { tried, cleared } = node.view(registration.slot).counters;
    return tried >= cleared + guesses;
  });
  return isUsedUp && simulation.lost.size > 0 && honest(simulation).length - 1 < weakQuorum(simulation.fleet);
}

/**
 * A member in quarantine, and some that stated a lock before they heard of a success, can together be too
 * many.
 */
function tooFewVoters(simulation: Simulation, { registration }: Deal): boolean {
  const { plan, fleet, nodes } = simulation;
  if (plan.victim === undefined) return false;
  const voters = nodes.filter((node) => node.votes && !node.view(registration.slot).counters.locked);
  return voters.length < fleet.quorum;
}

/**
 * A member that stated a lock before it heard of a success is unlocked by those that acknowledged the
 * success.
 */
function nobodyIsLockedAlone({ plan, fleet }: Simulation, locked: number, unlocked: number): void {
  if (plan.victim !== undefined || plan.compromised.length > 0) return;
  if (locked > 0 && unlocked >= fleet.quorum)
    throw new InvariantBroken('convergence', `${locked} members are locked, and ${unlocked} are not`);
}

function isRight(
  simulation: Simulation,
  activeRegistration: Deal,
  result: Recovered | RecoveredByPasskey,
): boolean {
  if (activeRegistration.tombstone) return result.kind === 'nothing';
  if (result.kind === 'opened') {
    if (toHex(result.opened.secret) !== toHex(activeRegistration.secret))
      throw new InvariantBroken('invariant 2', 'another secret came out');
    const isPasskey = activeRegistration.registration.core.place.method.kind === 'passkey';
    simulation.eventLog.count(
      isPasskey ? 'ending: passkey opens' : `ending: ${activeRegistration.by} recovers`,
    );
    return true;
  }
  if (result.kind === 'last-guess' && lastNumberIsSplit(simulation, activeRegistration)) {
    simulation.eventLog.count('ending: the last number is split');
    return true;
  }
  // Liars can prevent a quorum from stating the lock with equal counters. Then the guesses are used up, and
  // nothing is erased.
  const settled =
    result.kind === 'last-guess' && (simulation.plan.compromised.length === 0 || result.waitMs > 0);
  if ((result.kind !== 'locked' && result.kind !== 'last-guess') || settled) return false;
  usedUp(simulation, activeRegistration);
  simulation.eventLog.count(`ending: ${result.kind}`);
  return true;
}

/**
 * Some members have counted the last number for a guess that no quorum votes for any more, and the others are
 * too few for another guess. So neither a success nor a lock can be certified.
 */
function lastNumberIsSplit(simulation: Simulation, { registration }: Deal): boolean {
  const counters = honest(simulation).map((node) => node.view(registration.slot).counters);
  const counted = counters.filter(
    ({ tried, cleared }) => tried === cleared + registration.core.policy.guesses,
  ).length;
  return counted > 0 && Math.max(counted, counters.length - counted) < simulation.fleet.quorum;
}

/**
 * A lock is right only if that many numbers were asked for, because nobody may pretend that guesses were
 * used. A stranger with the login may ask.
 */
function usedUp({ attemptsAsked, plan, checks }: Simulation, { registration, name }: Deal): void {
  if ('burn' in plan.activity.adversary) return;
  const asked = [...(attemptsAsked.get(registration.digest) ?? [])];
  const last = checks.lastAcknowledgedOf(registration.digest);
  const used = asked.filter((attempt) => attempt > last).length;
  if (used < registration.core.policy.guesses) {
    throw new InvariantBroken(
      'liveness',
      `${name} is locked after ${used} guesses since the last success that was acknowledged, number ${last}`,
    );
  }
}

function agree(simulation: Simulation, slot: Id): void {
  const all = honest(simulation).map((node) => ({
    ...node.view(slot).counters,
    digest: digestAt(node, slot)?.slice(0, 8),
  }));
  // A member that was put back to before a generation that only it had heard of waits for the next one.
  const views = all.filter((view) => view.digest !== undefined);
  const unlocked = views.filter((view) => !view.locked);
  const cleared = new Set(unlocked.map((view) => view.cleared));
  const registrations = new Set(views.map((view) => `${view.active} ${view.digest}`));
  nobodyIsLockedAlone(simulation, views.length - unlocked.length, unlocked.length);
  if (registrations.size > 1 || cleared.size > 1) {
    throw new InvariantBroken(
      'convergence',
      views
        .map((view) => `${view.active} ${view.digest} ${view.locked ? 'locked' : view.cleared}`)
        .join(' | '),
    );
  }
}
