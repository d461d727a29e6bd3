/** An account that another fleet of the namespace holds may begin here only if its owner there approves. */
import { assert, beforeEach, describe, expect, it } from 'vitest';
import { type Fleet, makeFleet } from '../../../src/protocol/fleet/fleet.ts';
import { deposit } from '../../../src/protocol/quorum/client/deposit.ts';
import { fetchOwners } from '../../../src/protocol/quorum/client/owners.ts';
import { RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { codeOf, refused } from '../../refusal.ts';
import type { Deal, SigningKey } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { Phone } from './phone.ts';

const YEAR_MS = 365 * 86_400_000;

/** Another fleet, of five nodes. Two of them may lie, so three must agree. */
class Elsewhere {
  readonly fleet: Fleet;
  readonly #nodes: readonly SigningKey[];

  constructor({ keys }: Bench, name: string) {
    this.#nodes = [0, 1, 2, 3, 4].map((i) => keys.make(`${name} ${i}`));
    const sealing = [0, 1, 2, 3, 4].map((i) => keys.make(`${name} sealing ${i}`).publicKey);
    this.fleet = makeFleet(
      'bench',
      3,
      3,
      this.#nodes.map(({ publicKey: identityKey }, i) => ({ identityKey, sealingKey: sealing[i]! })),
    );
  }

  /** These nodes say that the account belongs to these owner keys. */
  say(
    nodes: readonly number[],
    { slot }: Deal['registration'],
    owners: readonly SigningKey[],
    seconds: number,
  ): Signed[] {
    const fields = {
      fleet: this.fleet.id,
      slot,
      owners: owners.map(({ publicKey }) => publicKey),
      time: BigInt(seconds),
    };
    return nodes.map((node) => {
      const key = this.#nodes[node]!;
      return signMessage('node/owners', { ...fields, signer: key.id }, key.sign);
    });
  }
}

let bench: Bench;
let a: BenchMember;
let old: Elsewhere;
let first: Deal;
let now: number;

beforeEach(() => {
  bench = new Bench();
  [a] = bench.members;
  old = new Elsewhere(bench, 'old');
  bench.elsewhere = [old.fleet];
  first = bench.deal(1);
  now = Math.floor(bench.now.wallMs / 1000);
});

const outcome = (deal: Deal, owners: readonly Signed[], approval?: Signed): string => {
  return codeOf(a.handle({ ...bench.register(deal, approval), owners } as ReturnType<Bench['register']>));
};
const approved = (deal: Deal, by: Deal) => bench.replacing(deal, by);
const thief = () => bench.deal(1, false, { by: 'thief' });
const nothing = (nodes = [0, 1, 2], at = now) => old.say(nodes, first.registration, [], at);
const owned = (by: Deal, nodes = [0, 1, 2]) => old.say(nodes, first.registration, [by.owner], now);

describe('a user whose login may not create accounts (a guest)', () => {
  function asGuest(owners: readonly Signed[]): string {
    const request = bench.register(first, approved(first, first));
    assert(request.op === 'register-vote');
    return codeOf(a.handle({ ...request, owners, caller: { ...request.caller, existingAccountOnly: true } }));
  }

  it('is refused a new account, and uses no space in the HSM token or the store', () => {
    expect(asGuest(nothing())).toBe('not-allowed');
    expect(a.changed).toBe(false);
  });

  it('can move their account here from another fleet', () => {
    expect(asGuest(owned(first))).toBe('accepted');
  });
});

describe('an account that does not exist in this fleet yet', () => {
  it.each([0, 1, 2])('is not created if statement %i of the other fleet has an invalid signature', (at) => {
    const all = nothing();
    const forged = all.with(at, { ...all[at]!, signature: all[(at + 1) % 3]!.signature });
    expect(() => outcome(first, forged)).toThrow(expect.objectContaining({ code: 'not-signed' }));
  });

  it('is created when enough members of the other fleet state that nobody owns it there', () => {
    expect(outcome(first, nothing())).toBe('accepted');
  });

  it('is not created if the other fleet’s confirmation depends on a statement by a replaced HSM token', () => {
    old.fleet.successors.noteInForce(decodeMessage('node/owners', nothing()[0]!.bytes).signer, 1);
    expect(outcome(first, nothing())).toBe('held-elsewhere');
    expect(outcome(first, nothing([0, 1, 2, 3]))).toBe('accepted');
  });

  it('is created when its owner in the other fleet approves, but not for somebody who only has the login', () => {
    expect(outcome(thief(), owned(first), approved(thief(), thief()))).toBe('held-elsewhere');
    expect(outcome(thief(), owned(first))).toBe('held-elsewhere');
    expect(a.changed).toBe(false);
    expect(outcome(first, owned(first), approved(first, first))).toBe('accepted');
  });

  it('is created with another backup key if the owner in the other fleet approves it', () => {
    const other = bench.deal(1, false, { by: 'ada with a new key' });
    expect(outcome(other, owned(first), approved(other, first))).toBe('accepted');
  });

  it('is created only if every other fleet agrees', () => {
    const third = new Elsewhere(bench, 'third');
    bench.elsewhere = [old.fleet, third.fleet];
    const there = third.say([0, 1, 2], first.registration, [first.owner], now);
    expect(outcome(thief(), nothing())).toBe('held-elsewhere');
    expect(outcome(thief(), [...nothing(), ...there])).toBe('held-elsewhere');
    expect(outcome(first, [...nothing(), ...there], approved(first, first))).toBe('accepted');
  });

  it('cannot be deleted, so a thief with the login cannot block the owner’s first deposit', () => {
    const gone = bench.deal(1, true, { by: 'thief' });
    expect([[], nothing()].map((owners) => outcome(gone, owners))).toEqual(['not-found', 'not-found']);
    expect(outcome(bench.deal(1, true, { by: 'thief', method: RECOVERY_CODE }), [])).toBe('not-found');
    expect(a.changed).toBe(false);
    expect(outcome(first, nothing())).toBe('accepted');
  });

  it('cannot be created with a recovery code as its first method', () => {
    expect(outcome(bench.deal(1, false, { method: RECOVERY_CODE }), nothing())).toBe('not-allowed');
  });
});

describe('a member that checks who owns an account in another fleet does not believe', () => {
  const elsewhere = () => bench.deal(1, false, { method: RECOVERY_CODE });

  it.each([
    ['nobody', () => []],
    ['so few members that all may lie', () => nothing([0, 1])],
    ['one member that says it three times', () => nothing([0, 0, 0])],
    ['members that say different things', () => [...nothing([0, 1]), ...owned(thief(), [2])]],
    ['what was said six minutes ago', () => nothing([0, 1, 2], now - 360)],
    ['what will be said in six minutes', () => nothing([0, 1, 2], now + 360)],
    ['what is said of another slot', () => old.say([0, 1, 2], elsewhere().registration, [], now)],
    [
      'a fleet that the entry does not name',
      () => new Elsewhere(bench, 'made up').say([0, 1, 2], first.registration, [], now),
    ],
  ])('%s', (_, owners) => {
    expect(outcome(first, owners())).toBe('held-elsewhere');
    expect(a.changed).toBe(false);
  });

  it('a statement from last year, even if somebody sets the clock back to that time', () => {
    bench.setClock(-YEAR_MS);
    expect(outcome(first, nothing([0, 1, 2], now - YEAR_MS / 1000))).toBe('held-elsewhere');
    expect(outcome(first, nothing())).toBe('accepted');
  });

  it('a statement with a forged signature', () => {
    const forged = nothing().map(({ bytes }) => ({ bytes, signature: a.key.sign(bytes) }));
    expect(() => outcome(first, forged)).toThrow(refused('not-signed'));
  });
});

describe('a member that is asked who owns an account', () => {
  const owners = () =>
    decodeMessage('node/owners', accepted(a.handle({ op: 'owners', ...asking() })).bytes).owners;
  const asking = () =>
    bench.request('owners', { ...first.registration, generation: 0 }, 0, first.registration.digest);

  beforeEach(() => {
    bench.elsewhere = [];
  });

  it('names nobody before a deposit, the owners of all recovery methods after it, and nobody after deletion', () => {
    expect(owners()).toEqual([]);
    bench.activateEverywhere(first);
    const code = bench.deal(1, false, { method: RECOVERY_CODE });
    bench.activateEverywhere(code, approved(code, first));
    expect(owners()).toEqual([first.owner.publicKey]);
    const gone = bench.deal(2, true);
    bench.activateEverywhere(gone, approved(gone, first));
    expect(owners()).toEqual([first.owner.publicKey]);
    const codeGone = bench.deal(2, true, { method: RECOVERY_CODE });
    bench.activateEverywhere(codeGone, approved(codeGone, first));
    expect(owners()).toEqual([]);
  });

  it('dates its answer correctly, even if somebody sets its clock forward', () => {
    bench.setClock(YEAR_MS);
    expect(decodeMessage('node/owners', accepted(a.handle({ op: 'owners', ...asking() })).bytes).time).toBe(
      BigInt(now),
    );
  });

  it('does not answer while its token or its store may be out of date', () => {
    a.membership = 'none';
    expect(a.handle({ op: 'owners', ...asking() })).toMatchObject({ refused: 'no-quorum' });
    a.membership = 'full';
    bench.activateEverywhere(first);
    a.records.clear();
    expect(a.handle({ op: 'owners', ...asking() })).toMatchObject({ refused: 'unknown-generation' });
  });
});

describe('a client', () => {
  it('collects matching statements about the account’s owner from enough members, even if one missed the registration', () => {
    bench.elsewhere = [];
    const [, , late] = bench.members;
    bench.activateEverywhere(first);
    late.records.clear();
    late.counters.clear();
    const phone = new Phone(bench, () => first);
    const brought = phone
      .run(fetchOwners(phone.client))
      .map(({ bytes }) => decodeMessage('node/owners', bytes).owners);
    expect(brought).toEqual([[first.owner.publicKey], [first.owner.publicKey]]);
    phone.up = [late];
    expect(phone.run(fetchOwners(phone.client))).toEqual([]);
  });

  it("sends the other fleet's ownership statements only for a new account, and discards its deposit if somebody else owns it there", () => {
    const phone = new Phone(bench, (generation) => bench.deal(generation));
    phone.elsewhere = owned(thief());
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'refused' });
    expect(phone.pending).toEqual({});
    phone.elsewhere = nothing();
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'deposited' });
    expect(phone.sent('register').every(({ owners }) => owners?.length === 3)).toBe(true);
    phone.run(deposit(phone.client));
    expect(phone.sent('register').every(({ owners }) => owners === undefined)).toBe(true);
  });
});
