/**
 * What a node asks itself and the others before it runs its member's machines (src/node/core/member/member.ts, drive.ts).
 */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { SIGN_UP_RATIO } from '../../src/hsm/counters/reserve.ts';
import { fail } from '../../src/protocol/base/errors.ts';
import type { ProvenRegistration } from '../../src/protocol/quorum/record.ts';
import { isRefusal } from '../../src/protocol/quorum/requests.ts';
import { accountId, RECOVERY_CODE, type SlotAddress, slotId } from '../../src/protocol/registration/slot.ts';
import { codeOf } from '../refusal.ts';
import type { Deal } from '../simulation/cryptography.ts';
import { OneNode } from './one-node.ts';

const GUESS_DELAY_MS = 1_000;
let node: OneNode;
let deal: Deal;
let activeRegistration: ProvenRegistration;

beforeEach(async () => {
  node = await OneNode.make({ guessDelaysMs: [GUESS_DELAY_MS], accountsMax: 1 });
  deal = node.bench.deal(1);
  activeRegistration = node.bench.activateEverywhere(deal);
  await node.member.ask({ op: 'activate', activeRegistration });
});
afterEach(() => node.close());

const vote = (attempt: number, element = node.element()) =>
  node.member.ask(node.bench.attempt('attempt-vote', deal, attempt, element));
const countersOf = () => node.body.token.counters.read(deal.registration.slot);
/** The other members certify the guess, and this node learns it. */
const guess = (attempt: number) => {
  const votes = node.bench.guess(deal, attempt, node.element(), node.others);
  return node.member.learn({ attempt: { votes } });
};

it('a node counts only one of two simultaneous guesses with the same attempt number', async () => {
  const codes = (await Promise.all([vote(1), vote(1)])).map(codeOf);
  expect(codes).toEqual(['accepted', 'attempt-out-of-range']);
  expect(await countersOf()).toMatchObject({ tried: 1 });
});

it('a node whose HSM token has a long queue refuses a new guess as overloaded, but still finishes an activation', async () => {
  Object.assign(node.body.token, { waitMs: 3000 });
  expect(codeOf(await vote(1))).toBe('overloaded');
  expect(await countersOf()).toMatchObject({ tried: 0 });
  expect(codeOf(await node.member.ask({ op: 'activate', activeRegistration }))).toBe('accepted');
});

it('a node counts the next guess when the delay since it counted the last one is over', async () => {
  node.bench.pass(10 * GUESS_DELAY_MS);
  await guess(1);
  node.bench.pass(GUESS_DELAY_MS - 1);
  expect(codeOf(await vote(2))).toBe('rate-limited');
  node.bench.pass(1);
  expect(codeOf(await vote(2))).toBe('accepted');
});

it.each([
  ['begins the delay if its token counted the guess', true, 'rate-limited'],
  ['adds no delay if its token did not count the guess', false, 'accepted'],
])('after a commit that failed, a node %s', async (_, isCounted, code) => {
  const { counters } = node.body.token;
  const { commit } = counters;
  await guess(1);
  node.bench.pass(GUESS_DELAY_MS);
  vi.spyOn(counters, 'commit').mockImplementationOnce(async (...committed) => {
    if (isCounted) await commit(...committed);
    return fail('timeout', 'the token answers late');
  });
  const attempt = { votes: node.bench.guess(deal, 2, node.element(), node.others) };
  await expect(node.member.learn({ attempt })).rejects.toMatchObject({ code: 'timeout' });
  if (isCounted) await node.member.learn({ attempt });
  expect(codeOf(await vote(isCounted ? 3 : 2))).toBe(code);
});

it("a node refuses new accounts beyond a tenant's limit, and keeps serving the existing ones", async () => {
  const begins = async (place: Partial<SlotAddress>) =>
    codeOf(await node.member.ask(node.bench.register(node.bench.deal(1, false, { place }))));
  const another = { account: accountId('bench', 'issuer', 'invented') };
  expect(await begins(another)).toBe('tenant-full');
  expect(await begins({ ...another, tenant: 'another tenant' })).toBe('accepted');
  const next = node.bench.deal(2);
  expect(codeOf(await node.member.ask(node.bench.register(next, node.bench.replacing(next, deal))))).toBe(
    'accepted',
  );
});

it("a token with only reserved space left refuses new accounts, but accepts new slots and peers' registrations", async () => {
  Object.assign(node.body.token.counters, { fillRatio: SIGN_UP_RATIO });
  const stranger = node.bench.deal(1, false, { place: { tenant: 'another tenant' } });
  expect(codeOf(await node.member.ask(node.bench.register(stranger)))).toBe('token-full');
  const code = node.bench.deal(1, false, { method: RECOVERY_CODE });
  expect(codeOf(await node.member.ask(node.bench.register(code, node.bench.replacing(code, deal))))).toBe(
    'accepted',
  );
  // Healing learns records in this way.
  expect(await node.member.learn({ activeRegistration: node.bench.activateEverywhere(stranger) })).toBe(true);
});

it('a node holds the locks of all of an account’s slots while it handles a registration or a cancellation', async () => {
  const code = { ...deal.registration.core.place, method: RECOVERY_CODE };
  const next = node.bench.deal(2);
  const waits = async (work: () => Promise<unknown>) => {
    const free = Promise.withResolvers<void>();
    const busy = node.driver.locks.hold([slotId(code)], () => free.promise);
    const asked = work();
    await expect.poll(() => node.driver.locks.waiting).toBe(1);
    free.resolve();
    await Promise.all([busy, asked]);
  };
  const cancellation = { ...node.bench.cancelling(next, deal), by: code };
  await waits(() => node.member.cancel(next.registration.core.place, cancellation));
  await waits(() => node.member.ask(node.bench.register(next, node.bench.replacing(next, deal))));
});

describe('before it signs a lock statement, a node', () => {
  const lock = () => node.member.ask({ op: 'lock', place: deal.registration.core.place });

  it('fetches the slot’s state from its peers, unless guesses are left', async () => {
    expect(codeOf(await lock())).toBe('attempt-out-of-range');
    expect(node.proofsAsked).toBe(0);
    for (const attempt of [1, 2, 3]) await guess(attempt);
    expect(codeOf(await lock())).toBe('accepted');
    expect(node.proofsAsked).toBe(2);
  });

  it('learns of a correct guess that it missed', async () => {
    for (const attempt of [1, 2]) await guess(attempt);
    const votes = node.bench.guess(deal, 3, node.element(), node.others);
    await node.member.learn({ attempt: { votes } });
    for (const other of node.others) other.handle(node.bench.confirm(deal, 3, votes));
    expect(codeOf(await lock())).toBe('attempt-out-of-range');
    expect(await countersOf()).toMatchObject({ cleared: 3, locked: false });
  });
});

describe('a node that receives a slot’s signed state from a peer', () => {
  it('returns true from learn the first time, and false for a repeated or outdated state', async () => {
    const votes = node.bench.guess(deal, 1, node.element(), node.others);
    expect(await node.member.learn({ attempt: { votes } })).toBe(true);
    expect(await node.member.learn({ attempt: { votes } })).toBe(false);
    const next = node.bench.deal(2);
    const later = node.bench.activateEverywhere(next, node.bench.replacing(next, deal));
    expect(await node.member.learn({ activeRegistration: later })).toBe(true);
    expect(await node.member.learn({ activeRegistration })).toBe(false);
  });
});

describe('a node whose HSM token lost its counters', () => {
  const thiefs = () => node.member.ask(node.bench.register(node.bench.deal(2, false, { by: 'thief' })));

  it('still answers guesses for the accounts in its database, and makes an unapproved change wait', async () => {
    node.loseCounters();
    expect(codeOf(await thiefs())).toBe('cooling-off');
    const element = node.element();
    const votes = node.bench.guess(deal, 1, element, node.others);
    expect(codeOf(await node.member.ask(node.bench.attempt('answer', deal, 1, element, votes)))).toBe(
      'accepted',
    );
  });

  it('restores the counts of wrong and correct guesses from the signed votes in its database, but not from forged ones', async () => {
    const certified = [1, 2, 3].map((attempt) =>
      node.bench.guess(deal, attempt, node.element(), node.others),
    );
    for (const votes of certified) await node.member.learn({ attempt: { votes } });
    await node.member.ask(node.bench.confirm(deal, 2, certified[1]!));
    node.loseCounters();
    await vote(9);
    expect(await countersOf()).toMatchObject({ active: 1, tried: 3, cleared: 2 });

    const { slot } = deal.registration;
    const record = (await node.store.load(slot)) ?? expect.fail('no record');
    const cut = <T extends { readonly votes: readonly unknown[] }>(proof: T) => ({
      ...proof,
      votes: proof.votes.slice(1),
    });
    await node.store.save(slot, {
      ...record,
      attempt: cut(record.attempt!),
      confirmation: cut(record.confirmation!),
    });
    node.loseCounters();
    await vote(9);
    expect(await countersOf()).toMatchObject({ active: 1, tried: 0, cleared: 0 });
  });
});

describe('a node', () => {
  it('neither uses nor passes on a stored registration that lacks a quorum’s votes', async () => {
    const { slot } = deal.registration;
    const record = (await node.store.load(slot)) ?? expect.fail('no record');
    await node.store.save(slot, {
      ...record,
      activeRegistration: { ...activeRegistration, votes: activeRegistration.votes.slice(1) },
    });
    expect((await node.member.proofOf(slot))?.activeRegistration).toBeUndefined();
    expect(codeOf(await vote(1))).toBe('unknown-generation');
    expect(node.traces).toContain('store-not-believed');
  });

  it('schedules the lock as soon as the last guess is counted', async () => {
    node.dueMs.length = 0;
    for (const attempt of [1, 2]) await guess(attempt);
    // The progress of a delay is due later.
    const dueNow = () => node.dueMs.filter((atMs) => atMs <= node.bench.now.wallMs);
    expect(dueNow()).toEqual([]);
    await guess(3);
    expect(dueNow().length).toBeGreaterThan(0);
    expect(await node.store.due(node.bench.now.wallMs, 1)).toEqual([deal.registration.slot]);
  });

  it('keeps the elapsed part of a waiting time when the machine restarts', async () => {
    const thief = node.bench.deal(2, false, { by: 'thief' });
    const ask = async () => {
      const reply = await node.member.ask(node.bench.register(thief));
      return isRefusal(reply) ? reply.evidence?.['secondsLeft'] : 'voted';
    };
    const start = (run: string) => {
      node.bench.now = { ...node.bench.now, run, steadyMs: 0 };
    };
    expect(await ask()).toBe(60);
    node.bench.pass(20_000);
    start('second');
    expect(await ask()).toBe(60);
    node.bench.pass(20_000);
    expect(await ask()).toBe(40);
  });

  it('does not trust a record on its disk that holds the registration of another recovery method', async () => {
    const code = node.bench.deal(1, false, { method: RECOVERY_CODE });
    const { slot, core } = code.registration;
    await node.member.ask({
      op: 'activate',
      activeRegistration: node.bench.activateEverywhere(code, node.bench.replacing(code, deal)),
    });
    await node.store.save(slot, { place: core.place, activeRegistration });
    expect((await node.member.proofOf(slot))?.activeRegistration).toBeUndefined();
  });

  it('that lost a record gets it from the others before it says who owns the account', async () => {
    const { slot, core } = deal.registration;
    await node.store.save(slot, { place: core.place });
    const next = node.bench.deal(2);
    expect(codeOf(await node.member.ask(node.bench.register(next, node.bench.replacing(next, deal))))).toBe(
      'accepted',
    );
  });

  it('whose disk does not show that all guesses are used still schedules the lock', async () => {
    const { slot } = deal.registration;
    for (const attempt of [1, 2, 3]) await guess(attempt);
    await node.store.save(slot, (await node.store.load(slot)) ?? expect.fail('no record'));
    expect(await node.store.due(node.bench.now.wallMs, 1)).toEqual([]);
    await vote(4);
    expect(await node.store.due(node.bench.now.wallMs, 1)).toEqual([slot]);
  });
});

it('a node allows only a few more guesses at a passcode as soon as it learns of a readmission', async () => {
  const next = node.bench.deal(2, false, { guesses: 10 });
  await node.member.ask({
    op: 'activate',
    activeRegistration: node.bench.activateEverywhere(next, node.bench.replacing(next, deal)),
  });
  await node.body.token.counters.readmit(4, false);
  await node.member.ask(node.bench.attempt('attempt-vote', next, 1, node.element()));
  expect(await countersOf()).toMatchObject({ active: 2, tried: 7 });
});
