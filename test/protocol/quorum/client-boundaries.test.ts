/** How many reports a client needs for each conclusion, on both sides of the boundary. */
import { beforeEach, describe, expect, it } from 'vitest';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { cancel } from '../../../src/protocol/quorum/client/cancel.ts';
import { deposit } from '../../../src/protocol/quorum/client/deposit.ts';
import type { CallResult } from '../../../src/protocol/quorum/client/effects.ts';
import { recover } from '../../../src/protocol/quorum/client/recover.ts';
import { pushConfirmation } from '../../../src/protocol/quorum/client/resend.ts';
import { fetchStatus } from '../../../src/protocol/quorum/client/status.ts';
import { accountId } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage, type Message } from '../../../src/protocol/statements/message.ts';
import { signMessage } from '../../../src/protocol/statements/signed.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench } from './bench.ts';
import { element } from './element.ts';
import { type Phone, phoneOn } from './phone.ts';

let bench: Bench;
let phone: Phone;
let deal: Deal;
beforeEach(() => {
  bench = new Bench();
  phone = phoneOn(bench);
  deal = phone.dealt(1);
  bench.activateEverywhere(deal);
});

type Changes = readonly Partial<Message<'node/status'>>[];

/** Lets each member sign a status with its changes. */
function reporting(changes: Changes, shown: Partial<CallResult> = {}, when = () => true): void {
  phone.instead = (call) => {
    if (call.op !== 'status' || !when()) return undefined;
    const reply = phone.relay(call);
    const said = reply.said.map(({ node, signed }, i) => {
      const fields = { ...decodeMessage('node/status', signed.bytes), ...changes[i] };
      return { node, signed: signMessage('node/status', fields, bench.members[i]!.key.sign) };
    });
    return { ...reply, said, ...shown };
  };
}
const status = (changes: Changes, shown: Partial<CallResult> = {}) => {
  reporting(changes, shown);
  return phone.run(fetchStatus(phone.client));
};

/** @returns the votes for the last guess */
function lockUp() {
  const votes = [1, 2, 3].map((n) => bench.guess(deal, n, element(n), bench.members))[2]!;
  const { place } = deal.registration.core;
  const lock = bench.members.slice(0, 2).map((member) => accepted(member.handle({ op: 'lock', place }, 2)));
  for (const member of bench.members) member.learn({ lock });
  return votes;
}

describe('the account status that a client computes', () => {
  it('in format version 1 shows a lock only if a quorum reports one for this registration', () => {
    const [locked, ofAnother] = [{ locked: true }, { locked: true, digest: NO_ID }];
    const isLocked = (...changes: Changes) => status(changes, { version1: deal.registration }).locked;
    expect([isLocked(), isLocked(locked), isLocked(locked, ofAnother)]).toEqual([false, false, false]);
    expect([isLocked(locked, locked), isLocked(locked, locked, locked)]).toEqual([true, true]);
    expect(status([locked, locked, locked]).locked).toBe(false);
  });

  it('stays locked if one node reports a later correct guess, but not if two do', () => {
    lockUp();
    const later = { cleared: 3 };
    expect([status([later]).locked, status([later, later]).locked]).toEqual([true, false]);
  });

  it('reports a lost record only if no node holds the registration that is shown', () => {
    const [lacks, other] = [{ digest: NO_ID }, { digest: bench.deal(1).registration.digest }];
    expect([status([lacks, lacks]).lost, status([lacks, lacks, other]).lost]).toEqual([undefined, true]);
  });
});

describe('a deposit that expects a given generation to be active', () => {
  const swap = () => phone.run(deposit(phone.client, { owner: deal.owner, basedOn: 1 })).kind;
  const since = (op: 'register' | 'activate') => () => phone.sent(op).length > 0;

  it.each([
    [1, 'deposited', 1],
    [2, 'superseded', 0],
  ])('when %i nodes report a later generation as active, ends as %s', (nodes, kind, activations) => {
    reporting(Array(nodes).fill({ generation: 2 }), {}, since('register'));
    expect([swap(), phone.sent('activate').length]).toEqual([kind, activations]);
  });

  it.each([
    [1, 'deposited'],
    [2, 'superseded'],
  ])('when %i nodes have voted for a later generation meanwhile, ends as %s', (nodes, kind) => {
    reporting(Array(nodes).fill({ voted: 3 }), {}, since('activate'));
    expect(swap()).toBe(kind);
  });
});

it.each(['generation', 'digest'] as const)(
  'an interrupted guess at a registration of another %s is not continued',
  (what) => {
    const { generation, digest } = {
      ...deal.registration,
      ...(what === 'digest' ? { digest: NO_ID } : { generation: 2 }),
    };
    const blind = new Uint8Array(32).fill(9);
    const old = bench.vault.blind(phone.passcode, blind);
    phone.pending = { attempt: { generation, digest, attempt: 1, element: old, blind } };
    expect(phone.run(recover(phone.client)).kind).toBe('opened');
    expect(phone.sent('attempt').map(({ element }) => element)).not.toContainEqual(old);
  },
);

it('the confirmation of a correct guess is dropped if the passcode was locked before it arrived', () => {
  const request = bench.confirm(deal, 3, lockUp());
  phone.pending = { confirmation: request.op === 'confirm' ? request.confirmed : expect.unreachable() };
  expect([phone.run(pushConfirmation(phone.client)), phone.pending.confirmation]).toEqual([false, undefined]);
});

it('the key of another account or tenant cannot sign a cancellation', () => {
  for (const place of [{ account: accountId('bench', 'issuer', 'bob') }, { tenant: 'other' }]) {
    const objector = bench.deal(1, false, { place });
    expect(() => phone.run(cancel(phone.client, bench.deal(2).registration, objector))).toThrow(
      /another account/,
    );
  }
});
