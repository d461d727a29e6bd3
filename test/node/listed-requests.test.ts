/**
 * Generates requests, cancellations and waits in each kind of slot, at a member with a real driver, store and
 * background task. A request that can get its vote is always listed, and a cancelled one never is.
 */
import * as fc from 'fast-check';
import { afterEach, expect, it } from 'vitest';
import { pendingAnnouncements } from '../../src/client/vault/low-level/pending-changes.ts';
import { dueTask } from '../../src/node/core/tasks/due.ts';
import { type Id, NO_ID } from '../../src/protocol/base/bytes.ts';
import { parseEvents } from '../../src/protocol/codec/events.ts';
import { mergeFeeds } from '../../src/protocol/quorum/client/events.ts';
import { DETAILED_FEED } from '../../src/protocol/quorum/record.ts';
import { UNLIMITED_GUESSES } from '../../src/protocol/registration/policy.ts';
import {
  CONTACTS,
  PASSCODE,
  PASSKEYS,
  RECOVERY_CODE,
  type RecoveryMethodId,
  SECRETS,
} from '../../src/protocol/registration/slot.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { CREDENTIAL } from '../protocol/statements/fixtures.ts';
import { codeOf } from '../refusal.ts';
import type { Deal } from '../simulation/cryptography.ts';
import { runs } from '../sweep.ts';
import { OneNode } from './one-node.ts';

const HOUR_MS = 3_600_000;
const [WAIT_SECONDS, EXPIRY_SECONDS] = [4 * 3600, 6 * 3600];

interface Target {
  readonly method: RecoveryMethodId;
  readonly asks: 'replacement' | 'deletion' | 'recovery';
  readonly isDeleted?: boolean;
}

const TARGETS: Record<string, Target> = {
  'a new passcode': { method: PASSCODE, asks: 'replacement' },
  'the deletion of a recovery code': { method: RECOVERY_CODE, asks: 'deletion' },
  'a recovery code in a deleted slot': { method: RECOVERY_CODE, asks: 'replacement', isDeleted: true },
  'the deletion of a passkey': { method: PASSKEYS[0]!, asks: 'deletion' },
  'the deletion of contacts': { method: CONTACTS, asks: 'deletion' },
  'a recovery by contacts': { method: CONTACTS, asks: 'recovery' },
  'the deletion of secrets': { method: SECRETS, asks: 'deletion' },
};

/** A stranger's request. */
interface Request {
  readonly deal: Deal;
  /** Returns `accepted` for a vote, or the code of the refusal. */
  send(): Promise<string>;
}

const open: OneNode[] = [];
afterEach(() => Promise.all(open.splice(0).map((node) => node.close())));

async function account({ method, asks, isDeleted = false }: Target) {
  const node = await OneNode.make({
    coolingOff: { maxSeconds: WAIT_SECONDS, expirySeconds: EXPIRY_SECONDS },
  });
  open.push(node);
  const { bench, member } = node;
  const owner = bench.deal(1, false, { waits: WAIT_SECONDS });
  await member.ask({ op: 'activate', activeRegistration: bench.activateEverywhere(owner) });
  const terms = { method, waits: WAIT_SECONDS, ...(method !== PASSCODE && { guesses: UNLIMITED_GUESSES }) };
  const credential = method.kind === 'passkey' && { credential: CREDENTIAL };
  const active = method === PASSCODE ? owner : bench.deal(1, isDeleted, { ...terms, ...credential });
  if (active !== owner) {
    const activeRegistration = bench.activateEverywhere(active, bench.replacing(active, owner));
    await member.ask({ op: 'activate', activeRegistration });
  }

  function newChange(generation: number): Request {
    const deal = bench.deal(generation, asks === 'deletion', { ...terms, by: 'thief' });
    return { deal, send: async () => codeOf(await member.ask(bench.register(deal))) };
  }

  function newRecovery(): Request {
    const element = node.element();
    const registration = { ...active.registration, generation: 2, digest: hash(element) };
    const send = async () => codeOf(await member.ask(bench.attempt('attempt-vote', active, 1, element)));
    return { deal: { ...active, registration }, send };
  }

  return {
    newRequest: (generation: number): Request =>
      asks === 'recovery' ? newRecovery() : newChange(generation),
    cancel: ({ deal }: Request) => member.cancel(deal.registration.core.place, bench.cancelling(deal, owner)),
    /** What a client lists as pending if all nodes report what this one does. */
    async listed(): Promise<readonly Id[]> {
      const request = bench.request('events', { ...owner.registration, generation: DETAILED_FEED }, 0, NO_ID);
      const text = (await member.events(request)).events;
      const feeds = bench.fleet.nodes.map(({ id }) => ({ node: id, text, events: parseEvents(text) }));
      return pendingAnnouncements(mergeFeeds(bench.fleet, feeds), 1).map(({ digest }) => digest);
    },
    async wait(hours: number): Promise<void> {
      bench.pass(hours * HOUR_MS);
      const timing = { intervalMs: 60_000, retryMs: 30_000, vary: (ms: number) => ms };
      await dueTask(node.body, node.driver, node.server, timing)(new AbortController().signal);
    },
  };
}

/** `number` is how many new requests to send, how many hours to wait, or which of the latest requests is meant. */
const step = fc.record({
  does: fc.constantFrom('request', 'request', 'resend', 'resend', 'cancel', 'cancel all', 'wait', 'wait'),
  number: fc.integer({ min: 1, max: 6 }),
});

it.each(Object.entries(TARGETS))(
  'a request for %s is listed whenever it gets a vote, and never after its cancellation',
  (_, target) =>
    fc.assert(
      fc.property(fc.array(step, { minLength: 20, maxLength: 30 }), async (steps) => {
        const { newRequest, cancel, listed, wait } = await account(target);
        const requests: Request[] = [];
        const cancelled = new Set<Id>();
        const digestOf = ({ deal }: Request): Id => deal.registration.digest;

        async function sendAndCheck(request: Request): Promise<void> {
          const before = await listed();
          const answer = await request.send();
          if (answer === 'accepted') expect(before).toContain(digestOf(request));
          if (answer === 'cooling-off') expect(await listed()).toContain(digestOf(request));
        }

        async function cancelAll(chosen: readonly Request[]): Promise<void> {
          for (const request of chosen)
            if ((await cancel(request)) === true) cancelled.add(digestOf(request));
        }

        for (const { does, number } of steps) {
          const chosen = requests.slice(-number).slice(0, 1);
          if (does === 'wait') await wait(number);
          if (does === 'cancel') await cancelAll(chosen);
          if (does === 'cancel all') await cancelAll(requests.slice(-number).reverse());
          if (does === 'resend') for (const request of chosen) await sendAndCheck(request);
          if (does === 'request') {
            // A member votes once in a generation, so later requests take later ones.
            const generation = 2 + Math.floor(requests.length / 6);
            const added = Array.from({ length: Math.ceil(number / 2) }, () => newRequest(generation));
            requests.push(...added);
            for (const request of added) await sendAndCheck(request);
          }
          expect((await listed()).filter((digest) => cancelled.has(digest))).toEqual([]);
        }
        for (const request of requests) await sendAndCheck(request);
      }),
      { numRuns: runs(4, 100) },
    ),
);

it('a request with a vote stays listed, however many requests follow it', async () => {
  const { newRequest, listed, wait } = await account(TARGETS['the deletion of secrets']!);
  const voted = newRequest(2);
  await voted.send();
  await wait(4);
  expect(await voted.send()).toBe('accepted');
  for (const _ of [1, 2, 3]) expect(await newRequest(3).send()).toBe('cooling-off');
  expect(await listed()).toContain(voted.deal.registration.digest);
});
