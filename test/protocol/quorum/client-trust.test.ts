/** What a client believes of statuses, histories and its own memo, when coordinators or members lie. */
import { beforeEach, describe, expect, it } from 'vitest';
import { type Id, NO_ID, utf8 } from '../../../src/protocol/base/bytes.ts';
import { alarm, fail } from '../../../src/protocol/base/errors.ts';
import { ifAnswered } from '../../../src/protocol/quorum/client/calls.ts';
import { deposit } from '../../../src/protocol/quorum/client/deposit.ts';
import type { Call, CallResult } from '../../../src/protocol/quorum/client/effects.ts';
import { fetchEvents } from '../../../src/protocol/quorum/client/events.ts';
import { medianTimeMs } from '../../../src/protocol/quorum/client/median-time.ts';
import { missingForLock } from '../../../src/protocol/quorum/client/missing-nodes.ts';
import { fetchOwners } from '../../../src/protocol/quorum/client/owners.ts';
import { recoverWithAssertion } from '../../../src/protocol/quorum/client/passkey.ts';
import { guessesLeft, recover } from '../../../src/protocol/quorum/client/recover.ts';
import { pushActivation, pushConfirmation } from '../../../src/protocol/quorum/client/resend.ts';
import { credibleMax, fetchProvenStatus, fetchStatus } from '../../../src/protocol/quorum/client/status.ts';
import { PASSKEYS } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { hash, signMessage } from '../../../src/protocol/statements/signed.ts';
import { refused } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { CREDENTIAL } from '../statements/fixtures.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { element } from './element.ts';
import { Phone, phoneOn } from './phone.ts';

const SILENCE: CallResult = { said: [], refused: [] };
let bench: Bench;
let deal: Deal;
let phone: Phone;
let [a, b, c] = [] as unknown as [BenchMember, BenchMember, BenchMember];
beforeEach(() => {
  bench = new Bench();
  [a, b, c] = bench.members;
  phone = phoneOn(bench);
  deal = phone.dealt(1);
  bench.activateEverywhere(deal);
});

const silence = (op: Call['op']) => {
  phone.instead = (call) => (call.op === op ? SILENCE : undefined);
};
const status = () => phone.run(fetchStatus(phone.client));
const replace = (next = bench.deal(2)) => bench.activateEverywhere(next, bench.replacing(next, deal));
const useUp = (guesses = [1, 2, 3]) =>
  guesses.map((attempt) => bench.guess(deal, attempt, element(attempt), [a, b, c]));
function lock(): void {
  useUp();
  const votes = [a, b].map((member) => accepted(member.handle({ op: 'lock', place: phone.client.place }, 2)));
  for (const member of bench.members) member.learn({ lock: votes });
}

it("credibleMax ignores one member's inflated number, wherever it is in the list", () => {
  expect(
    [
      [1, 9, 2],
      [9, 1, 2],
      [1, 2, 9],
    ].map((reports) => credibleMax(reports, bench.fleet)),
  ).toEqual([2, 2, 2]);
});

it('ifAnswered treats only a fleet error as no answer, and rethrows bugs', () => {
  const failing = (thrown: () => never) =>
    phone.run(
      ifAnswered(
        (function* (): Generator<never, unknown> {
          return yield thrown();
        })() as never,
      ),
    );
  expect(failing(() => fail('timeout', 'late'))).toBeUndefined();
  expect(() => failing(() => alarm('a bug'))).toThrow('a bug');
  expect(() => failing(() => expect.unreachable('a bug'))).toThrow('a bug');
});

describe('a client reports a registration as lost (record-lost)', () => {
  const rollBack = (...members: BenchMember[]) => {
    const old = members.map(({ records }) => new Map(records));
    replace();
    for (const [i, member] of members.entries()) member.records = old[i]!;
  };

  it('if every node’s database has an older registration than its HSM token’s counters name', () => {
    rollBack(a, b, c);
    expect(status().lost).toBe(true);
    expect(() => phone.run(recover(phone.client))).toThrow(refused('record-lost'));
    expect(phone.sent('attempt')).toEqual([]);
  });

  it('if every node’s database is empty although the HSM tokens count a registration', () => {
    for (const member of bench.members) member.records.clear();
    expect(() => phone.run(fetchProvenStatus(phone.client))).toThrow(refused('record-lost'));
  });

  it('but not if one member still has the registration, or if a coordinator only withholds it', () => {
    rollBack(b, c);
    expect(status().lost).toBeUndefined();
    b.records = a.records;
    phone.instead = (call) => ({ said: phone.relay(call).said, refused: [] });
    expect(status().lost).toBeUndefined();
    expect(() => phone.run(fetchProvenStatus(phone.client))).toThrow(refused('no-quorum'));
  });
});

it('a client’s status uses the latest registration that any coordinator has sent with a valid certificate', () => {
  const old = a.records.get(deal.registration.slot)!.activeRegistration!;
  const second = bench.deal(2);
  const proven = replace(second);
  const third = bench.deal(3);
  bench.activateEverywhere(third, bench.replacing(third, second));
  phone.instead = (call) => ({
    ...phone.relay(call),
    activeRegistration: phone.calls.length === 2 ? proven : old,
  });
  expect(status()).toMatchObject({ registration: { generation: 2 }, proof: proven });
});

describe('a recovery', () => {
  it('sends no guess to an empty or locked slot', () => {
    lock();
    expect(phone.run(recover(phone.client))).toEqual({ kind: 'locked' });
    const empty = phoneOn(new Bench());
    expect(empty.run(recover(empty.client))).toEqual({ kind: 'nothing' });
    expect([...phone.sent('attempt'), ...empty.sent('attempt')]).toEqual([]);
  });

  it('with a prefetched status needs one request, and still succeeds if that status is outdated', () => {
    const prepared = status();
    expect(phone.run(recover(phone.client, { prepared, confirmLater: true }))).toMatchObject({
      kind: 'opened',
      confirmed: false,
    });
    expect(phone.calls.map(({ op }) => op)).toEqual(['attempt']);
    expect(phone.run(pushConfirmation(phone.client))).toBe(true);
    for (const outdated of [prepared, { ...prepared, locked: true }, { reports: [], locked: false }])
      expect(phone.run(recover(phone.client, { prepared: outdated }))).toMatchObject({
        kind: 'opened',
        confirmed: true,
      });
  });

  it('confirms its last allowed guess at once, because the nodes would otherwise lock the passcode', () => {
    useUp([1, 2]);
    expect(phone.run(recover(phone.client, { confirmLater: true }))).toMatchObject({
      kind: 'opened',
      confirmed: true,
    });
  });

  it('does not continue a guess at a registration that was replaced', () => {
    silence('attempt');
    phone.run(recover(phone.client));
    const { blind } = phone.pending.attempt!;
    replace();
    phone.run(recover(phone.client));
    expect(phone.pending.attempt).toMatchObject({ generation: 2 });
    expect(phone.pending.attempt?.blind).not.toEqual(blind);
  });

  it('takes neither its attempt number nor the remaining guesses from another generation', () => {
    useUp([1, 2]);
    const next = bench.deal(2);
    const before = status().reports;
    expect(guessesLeft(bench.fleet, next.registration, before, 0)).toBe(3);
    const activeRegistration = bench.certify(next, bench.replacing(next, deal));
    accepted(a.handle({ op: 'activate', activeRegistration }));
    silence('attempt');
    phone.run(recover(phone.client));
    expect(phone.pending.attempt).toMatchObject({ generation: 2, attempt: 1 });
  });

  it('reports the delay after a wrong guess, and how many nodes are missing for a lock', () => {
    bench.guessDelaysMs = [7000];
    phone.passcode = '000000';
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'wrong', waitMs: 7000 });
    const missing = () => missingForLock(bench.fleet, status().reports);
    expect(missing()).toBeUndefined();
    phone.up = [a, b];
    expect(missing()).toEqual({ missing: 1, of: 3 });
    phone.up = bench.members;
    for (const member of [b, c]) member.membership = 'none';
    expect(missing()).toEqual({ missing: 2, of: 3 });
  });
});

describe('the saved confirmation of a correct guess', () => {
  const push = () => [phone.run(pushConfirmation(phone.client)), phone.pending.confirmation !== undefined];
  beforeEach(() => {
    silence('confirm');
    phone.run(recover(phone.client));
  });

  it('is kept until a quorum has it, even if one member claims a later generation', () => {
    c.counters.set(deal.registration.slot, { ...c.counters.get(deal.registration.slot)!, active: 9 });
    expect(push()).toEqual([false, true]);
    phone.instead = () => undefined;
    c.counters = new Map(b.counters);
    expect([push(), push(), phone.calls]).toEqual([[true, false], [true, false], []]);
  });

  it('is dropped when its registration is replaced', () => {
    replace();
    expect(push()).toEqual([false, false]);
  });
});

describe('a deposit', () => {
  const run = () => phone.run(deposit(phone.client, { owner: deal.owner }));

  it('succeeds with only a quorum of nodes up, and its activation can be sent to the others later', () => {
    expect([phone.run(pushActivation(phone.client)), phone.calls]).toEqual([true, []]);
    phone.up = [a, b];
    expect(run()).toMatchObject({ kind: 'deposited', generation: 2 });
    phone.up = bench.members;
    expect(phone.run(pushActivation(phone.client))).toBe(true);
  });

  it('that was interrupted after it got its votes is finished without a new vote', () => {
    silence('activate');
    expect(run().kind).toBe('unfinished');
    phone.instead = () => undefined;
    expect(run()).toMatchObject({ kind: 'deposited', generation: 2, strangeGuesses: 0 });
    expect(phone.sent('register')).toEqual([]);
  });

  it('uses the next generation number if a rival deposit got the votes for its number', () => {
    silence('register');
    phone.run(deposit(phone.client));
    const rival = bench.deal(2);
    bench.certify(rival, bench.replacing(rival, deal));
    phone.instead = () => undefined;
    expect(phone.run(deposit(phone.client))).toMatchObject({ generation: 3 });
  });
});

it('fetchOwners returns only the ownership statements on which enough members agree', () => {
  a.counters.clear();
  a.records.clear();
  const signers = phone
    .run(fetchOwners(phone.client))
    .map(({ bytes }) => decodeMessage('node/owners', bytes).signer);
  expect(signers).toEqual([b.key.id, c.key.id]);
});

describe('the account’s event history, as a client reads it,', () => {
  const event = (changed: object = {}) =>
    ({
      slot: deal.registration.slot,
      kind: 'guess',
      generation: 1,
      digest: NO_ID,
      attempt: 1,
      count: 1,
      firstTime: 5,
      time: 5,
      ...changed,
    }) as const;

  /** @param forged members whose history the coordinator replaces with an empty one */
  function read(histories: readonly ReturnType<typeof event>[][], forged: readonly BenchMember[] = []) {
    phone.instead = (call) => {
      const { nonce } = decodeMessage('client/request', (call as Call & { op: 'events' }).request.bytes);
      const said = histories.map((events, i) => {
        const { key } = bench.members[i]!;
        const fields = {
          fleet: bench.fleet.id,
          signer: key.id,
          account: phone.client.place.account,
          nonce,
          events: hash(utf8(JSON.stringify(events))),
        };
        return { node: key.id, signed: signMessage('node/events', fields, key.sign) };
      });
      const feeds = said.map(({ node }, i) => {
        const events = forged.includes(bench.members[i]!) ? [] : histories[i]!;
        return { node, events, text: JSON.stringify(events) };
      });
      return { said, refused: [], feeds };
    };
    return phone.run(fetchEvents(phone.client));
  }

  it('needs the signed histories of a quorum', () => {
    const all = [[event()], [event()], [event()]];
    expect(read(all, [a]).nodes).toEqual([b.key.id, c.key.id]);
    expect(() => read(all, [a, b])).toThrow(refused('no-quorum'));
  });

  it("trusts no single member's count or time, marks events that only one reports, and lists the newest first", () => {
    const invented = event({ kind: 'locked', time: 7 });
    const { events } = read([
      [event({ count: 3 })],
      [event({ count: 99, time: 99 }), invented],
      [event({ count: 2 })],
    ]);
    expect(events).toMatchObject([
      { kind: 'locked', certain: false, count: 1 },
      { kind: 'guess', certain: true, count: 3 },
    ]);
    expect([medianTimeMs([0, 0, 8]), medianTimeMs([9, 1, 5]), medianTimeMs([0])]).toEqual([8, 5, 0]);
  });
});

it('a passkey recovers the key with a threshold of answers, and is reported as refused only if the nodes agree', () => {
  const passkey = bench.deal(1, false, { method: PASSKEYS[0]!, credential: CREDENTIAL });
  bench.activateEverywhere(passkey, bench.replacing(passkey, deal));
  const device = new Phone(bench, () => passkey);
  const none = new Uint8Array();
  const assertion = {
    authenticatorData: none,
    clientData: none,
    signature: none,
    offered: [passkey.registration.digest as Id],
    nonces: [],
  };
  const open = () => device.run(recoverWithAssertion(device.client, passkey.registration, assertion));
  expect(open()).toMatchObject({ kind: 'opened', liars: [] });
  device.passcode = 'another value';
  expect(open()).toEqual({ kind: 'another-value' });
  device.receiveOnlyFrom('assert', [a]);
  expect(open().kind).toBe('unfinished');
  for (const member of bench.members) member.verdict = { why: 'so' };
  expect(open).toThrow(refused('passkey-refused'));
});
