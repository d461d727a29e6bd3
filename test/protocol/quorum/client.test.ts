/**
 * What a client believes, keeps and gives up. It trusts the signed statements of a quorum of members, never a
 * coordinator.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { toHex, utf8 } from '../../../src/protocol/base/bytes.ts';
import { cancel } from '../../../src/protocol/quorum/client/cancel.ts';
import { type Authority, deposit } from '../../../src/protocol/quorum/client/deposit.ts';
import type { Call, CallResult } from '../../../src/protocol/quorum/client/effects.ts';
import { REQUEST_LIFETIME_SECONDS } from '../../../src/protocol/quorum/client/refusals.ts';
import { pushActivation } from '../../../src/protocol/quorum/client/resend.ts';
import { fetchProvenStatus, fetchStatus } from '../../../src/protocol/quorum/client/status.ts';
import { type Refusal, refuse } from '../../../src/protocol/quorum/requests.ts';
import { RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage, encodeMessage } from '../../../src/protocol/statements/message.ts';
import { hash, type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { refused } from '../../refusal.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { collectReplies, Phone, phoneOn } from './phone.ts';

let bench: Bench;
let deal: Deal;
let phone: Phone;
let a: BenchMember;
let b: BenchMember;
let c: BenchMember;

beforeEach(() => {
  bench = new Bench();
  [a, b, c] = bench.members;
  phone = phoneOn(bench);
  deal = phone.dealt(1);
});

describe('a client that deposits a key', () => {
  it('saves the deposit before it activates it, and finishes when a quorum has decrypted its shares', () => {
    let saved: boolean | undefined;
    phone.instead = (call) => {
      if (call.op === 'activate') saved = phone.pending.deposit?.votes !== undefined;
      return undefined;
    };
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'deposited', acknowledged: 3 });
    expect(saved).toBe(true);
    expect(phone.pending.deposit).toBeUndefined();
  });

  it('keeps the deposit as unfinished while only one member has acknowledged it', () => {
    phone.receiveOnlyFrom('activate', [a]);
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'unfinished' });
    expect(phone.pending.deposit?.votes).toBeDefined();
  });

  it('treats the deposit as unfinished while too few acknowledging members have decrypted their shares', () => {
    phone.instead = (call) => {
      if (call.op !== 'activate') return undefined;
      const { said: all, ...rest } = phone.relay(call);
      const unopened = ({ node, signed }: CallResult['said'][number]) => {
        const bytes = encodeMessage('node/activation-ack', {
          ...decodeMessage('node/activation-ack', signed.bytes),
          opened: false,
        });
        return {
          node,
          signed: {
            bytes,
            signature: bench.members.find(({ key }) => key.id === node)?.key.sign(bytes) ?? bytes,
          },
        };
      };
      return { ...rest, said: all.map((one) => (one.node === a.key.id ? one : unopened(one))) };
    };
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'unfinished' });
    expect(phone.pending.deposit?.told).toBeUndefined();
  });

  it('activates only with the votes of a quorum', () => {
    phone.receiveOnlyFrom('register', [a]);
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'unfinished' });
    expect(phone.sent('activate')).toEqual([]);
  });

  it('counts only votes for the registration that it sent', () => {
    const other = bench.deal(1);
    phone.instead = (call) =>
      call.op === 'register'
        ? collectReplies(bench.members, (member) => member.handle(bench.register(other)))
        : undefined;
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'unfinished' });
    expect(phone.sent('activate')).toEqual([]);
  });

  it('counts only acknowledgements of the registration that it activated', () => {
    const activeRegistration = bench.certify(bench.deal(1));
    phone.instead = (call) =>
      call.op === 'activate'
        ? collectReplies(bench.members, (member) => member.handle({ op: 'activate', activeRegistration }))
        : undefined;
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'unfinished' });
  });

  it('reports how many guesses somebody else has made meanwhile', () => {
    bench.activateEverywhere(deal);
    bench.guess(deal, 1, new Uint8Array(33).fill(1), bench.members);
    phone.instead = (call) => {
      if (call.op === 'register') bench.guess(deal, 2, new Uint8Array(33).fill(2), bench.members);
      return undefined;
    };
    expect(phone.run(deposit(phone.client))).toMatchObject({
      kind: 'deposited',
      generation: 2,
      strangeGuesses: 1,
    });
  });

  it('waits for the longest waiting time that members state, and keeps the announced registration', () => {
    const stale = { refused: 'stale-generation', message: 'taken' } as const;
    const waits = (secondsLeft: number) =>
      ({ refused: 'cooling-off', message: 'announced', evidence: { secondsLeft } }) as const;
    const replies = new Map<BenchMember, Refusal>([
      [a, stale],
      [b, waits(60)],
      [c, waits(10)],
    ]);
    phone.instead = (call) =>
      call.op === 'register'
        ? collectReplies(bench.members, (member) => replies.get(member) ?? stale)
        : undefined;
    expect(phone.run(deposit(phone.client))).toEqual({ kind: 'waiting', secondsLeft: 60 });
    expect(phone.pending.deposit).toBeDefined();
  });

  describe('after it has recovered the key', () => {
    const sent = (call: { registration: Uint8Array } | undefined) => call && toHex(call.registration);
    let authority: Authority;
    beforeEach(() => {
      bench.activateEverywhere(deal);
      phone = new Phone(bench, (generation) => (generation === 1 ? deal : bench.deal(generation)));
      authority = { registration: deal.registration, opened: { owner: deal.owner } };
    });

    it('drops an earlier deposit that no member can have activated', () => {
      phone.receiveOnlyFrom('register', []);
      phone.run(deposit(phone.client));
      const [earlier] = phone.sent('register');
      phone.instead = () => undefined;
      expect(phone.run(deposit(phone.client, { authority }))).toMatchObject({ kind: 'deposited' });
      expect(sent(phone.sent('register')[0])).not.toBe(sent(earlier));
    });

    it('finishes an activation that a member may have seen', () => {
      phone.receiveOnlyFrom('activate', []);
      phone.run(deposit(phone.client));
      phone.instead = () => undefined;
      expect(phone.run(deposit(phone.client, { authority }))).toMatchObject({
        kind: 'deposited',
        generation: 2,
      });
      expect(phone.sent('register')).toEqual([]);
    });

    it('also finishes an activation that a member may have seen if the key was recovered with the recovery code', () => {
      phone.receiveOnlyFrom('activate', []);
      phone.run(deposit(phone.client));
      phone.instead = () => undefined;
      const { registration } = bench.deal(9, false, { method: RECOVERY_CODE });
      expect(phone.run(deposit(phone.client, { authority: { ...authority, registration } }))).toMatchObject({
        generation: 2,
      });
      expect(phone.sent('register')).toEqual([]);
    });
  });

  it('stays unfinished, and tries no other generation number, if a coordinator claims without proof that the number is taken', () => {
    const stale = { refused: 'stale-generation', message: 'taken' } as const;
    phone.instead = (call) =>
      call.op === 'register'
        ? collectReplies(bench.members, () => stale as ReturnType<BenchMember['handle']>)
        : undefined;
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'unfinished' });
    expect(phone.sent('register')).toHaveLength(1);
  });

  it("replaces a deposit at once with the owner key's approval, even if one node missed that deposit", () => {
    phone.receiveOnlyFrom('activate', [a, b]);
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'deposited', generation: 1 });
    phone.instead = () => undefined;
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'deposited', generation: 2 });
  });

  it('keeps the saved deposit and resends its activation until all members have acknowledged it', () => {
    phone.receiveOnlyFrom('activate', [a, b]);
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'deposited', acknowledged: 2 });
    expect(phone.pending.deposit?.told).toBe(true);
    expect(phone.run(pushActivation(phone.client))).toBe(false);
    expect(phone.pending.deposit).toBeDefined();
    phone.instead = () => undefined;
    expect(phone.run(pushActivation(phone.client))).toBe(true);
    expect(phone.pending.deposit).toBeUndefined();
  });

  it('abandons the deposit when another registration has become active under its generation', () => {
    phone.instead = (call) => (call.op === 'activate' ? { said: [], refused: [] } : undefined);
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'unfinished' });
    phone.instead = () => undefined;
    for (const { counters, records } of bench.members) {
      counters.clear();
      records.clear();
    }
    bench.activateEverywhere(bench.deal(1));
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'superseded', generation: 1 });
    expect(phone.pending.deposit).toBeUndefined();
  });

  describe('after an earlier command left a deposit unfinished', () => {
    let terms: { waits: number; by?: string };
    beforeEach(() => {
      phone = new Phone(bench, (generation) => bench.deal(generation, false, terms));
    });

    it('starts over if nodes will never accept the earlier deposit', () => {
      terms = { waits: bench.coolingOff.maxSeconds + 1 };
      expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'refused' });
      terms = { waits: 60 };
      expect(phone.run(deposit(phone.client, {}, false)), 'it has nothing to begin').toMatchObject({
        kind: 'refused',
      });
      expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'deposited' });
    });

    it('starts over if one node refuses the earlier deposit and too few others are up to confirm the refusal', () => {
      terms = { waits: bench.coolingOff.maxSeconds + 1 };
      phone.run(deposit(phone.client, {}, false));
      const earlier = phone.pending.deposit?.registration;
      expect(earlier).toBeDefined();
      terms = { waits: 60 };
      const refusal = refuse('not-found', 'there is nothing to delete');
      phone.instead = (call) =>
        call.op === 'register' && call.registration === earlier
          ? collectReplies([a], () => refusal)
          : undefined;
      expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'deposited' });
    });

    describe('that is in its waiting time,', () => {
      beforeEach(() => {
        bench.activateEverywhere(deal);
        terms = { waits: 60, by: 'anew' };
        expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'waiting' });
        bench.pass(60_000);
      });

      it('does not restart the waiting time if the nodes refuse a retry as overloaded', () => {
        const busy = { refused: 'overloaded', message: 'busy' } as const;
        phone.instead = (call) =>
          call.op === 'register'
            ? collectReplies(bench.members, () => busy as ReturnType<BenchMember['handle']>)
            : undefined;
        expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'refused' });
        phone.instead = () => undefined;
        expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'deposited' });
      });

      it('makes a new deposit without waiting if it now has the owner key', () => {
        terms = { waits: 60 };
        const [announced] = phone.sent('register');
        expect(phone.run(deposit(phone.client, { owner: deal.owner }))).toMatchObject({
          kind: 'deposited',
        });
        expect(phone.sent('register')[0]?.registration).not.toEqual(announced?.registration);
      });
    });
  });

  it('abandons the deposit as cancelled if two of three members say so, but not if only one does', () => {
    const cancelled = { refused: 'cancelled', message: 'cancelled' } as const;
    const saying = (members: readonly BenchMember[]) => (call: Call) =>
      call.op === 'register'
        ? collectReplies(members, () => cancelled as ReturnType<BenchMember['handle']>)
        : undefined;
    phone.instead = saying([a]);
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'unfinished' });
    expect(phone.pending.deposit).toBeDefined();
    phone.instead = saying([a, b]);
    expect(phone.run(deposit(phone.client))).toMatchObject({ kind: 'refused' });
    expect(phone.pending.deposit).toBeUndefined();
  });
});

describe('a client that asks for the status of an account', () => {
  beforeEach(() => {
    bench.activateEverywhere(deal);
  });
  const altered = (change: (reply: CallResult) => CallResult) => {
    phone.instead = (call) => (call.op === 'status' ? change(phone.relay(call)) : undefined);
  };

  it("needs the statements of a quorum: one member's statement, given several times, counts once", () => {
    altered(({ said: [first], ...rest }) =>
      first === undefined
        ? expect.fail('nothing said')
        : { ...rest, said: [first, { ...first, node: b.key.id }, first] },
    );
    expect(() => phone.run(fetchStatus(phone.client))).toThrow(refused('no-quorum'));
  });

  it('counts no statement that strangers signed', () => {
    for (const inOwnName of [false, true]) {
      const forged = ({ node, signed }: CallResult['said'][number], i: number) => {
        const stranger = bench.keys.make(`stranger ${i}`);
        const signer = inOwnName ? stranger.id : node;
        return {
          node: signer,
          signed: signMessage(
            'node/status',
            { ...decodeMessage('node/status', signed.bytes), signer },
            stranger.sign,
          ),
        };
      };
      altered(({ said: all, ...rest }) => ({ ...rest, said: all.map(forged) }));
      expect(() => phone.run(fetchStatus(phone.client))).toThrow(refused('no-quorum'));
    }
  });

  it('reports why the nodes refuse if so many agree that one must be honest, and how far off its own clock is', () => {
    const refusing = (members: readonly BenchMember[], refusal: Refusal) =>
      altered((now) => ({
        ...now,
        said: [],
        refused: members.map(({ key }) => ({ node: key.id, refusal })),
      }));
    const ask = () => phone.run(fetchStatus(phone.client));
    const refusal = (code: Refusal['refused'], evidence = {}): Refusal => ({
      refused: code,
      message: 'it said why',
      evidence,
    });
    refusing([a, b], refusal('overloaded'));
    expect(ask).toThrow(refused('overloaded', /^2 of 3 nodes refuse; /));
    refusing([a, b], refusal('request-expired', { secondsLeft: REQUEST_LIFETIME_SECONDS + 190 }));
    expect(ask).toThrow(refused('request-expired', /^the clock of this device is 190 s fast; /));
    refusing([a], refusal('overloaded'));
    expect(ask).toThrow(refused('no-quorum'));
  });

  it('reports the cause that earlier coordinators gave, even if the last coordinator reaches no member', () => {
    const busy = bench.fleet.nodes
      .slice(1)
      .map(({ id }) => ({ node: id, refusal: refuse('overloaded', 'busy') }));
    const carriers = [busy, busy, []];
    altered(() => ({ said: [], refused: carriers.shift() ?? [] }));
    expect(() => phone.run(fetchStatus(phone.client))).toThrow(refused('overloaded'));
  });

  it('refuses a status that answered an earlier request', () => {
    let old: CallResult | undefined;
    altered((now) => (old ??= now));
    phone.run(fetchStatus(phone.client));
    expect(() => phone.run(fetchStatus(phone.client))).toThrow(refused('no-quorum'));
  });

  it('asks another node when the first one hides a registration that members say is active', () => {
    let turn = 0;
    altered(({ activeRegistration, ...rest }) => {
      turn += 1;
      return turn === 1 || activeRegistration === undefined ? rest : { ...rest, activeRegistration };
    });
    expect(phone.run(fetchStatus(phone.client)).registration?.digest).toBe(deal.registration.digest);
  });

  it('refuses the registration of another recovery method', () => {
    const code = bench.deal(2, false, { method: RECOVERY_CODE });
    const activeRegistration = bench.certify(code, bench.replacing(code, deal));
    altered((now) => ({ ...now, activeRegistration }));
    expect(phone.run(fetchStatus(phone.client)).registration).toBeUndefined();
  });

  it('does not report an empty account while members say that something is active', () => {
    altered(({ activeRegistration: _, ...rest }) => rest);
    expect(() => phone.run(fetchProvenStatus(phone.client))).toThrow(refused('no-quorum'));
  });

  describe('reports a passcode as locked', () => {
    const statement = (by: BenchMember, dealt: Deal, cleared = 0): Signed => {
      const { slot, generation, digest } = dealt.registration;
      const fields = {
        fleet: bench.fleet.id,
        signer: by.key.id,
        slot,
        generation,
        digest,
        cleared,
        tried: 3,
        sequence: by.sequence,
      };
      return signMessage('node/lock-statement', fields, by.key.sign);
    };
    const locked = (lock: readonly Signed[]): boolean => {
      altered((rest) => ({ ...rest, lock }));
      return phone.run(fetchStatus(phone.client)).locked;
    };

    it('with a lock certificate for this registration', () => {
      expect(locked([a, b].map((by) => statement(by, deal)))).toBe(true);
      expect(locked([a].map((by) => statement(by, deal)))).toBe(false);
      const other = bench.deal(2);
      expect(locked([a, b].map((by) => statement(by, other)))).toBe(false);
    });

    it('but not if a lying member completed the lock certificate after a quorum accepted a correct guess', () => {
      const votes = bench.guess(deal, 1, new Uint8Array(33).fill(1), [a, b, c]);
      for (const member of [b, c]) accepted(member.handle(bench.confirm(deal, 1, votes)));
      expect(locked([a, b].map((by) => statement(by, deal)))).toBe(false);
    });
  });
});

describe('a client that cancels an announced change', () => {
  it('succeeds when a quorum of members confirms the cancellation', () => {
    bench.activateEverywhere(deal);
    const announced = bench.deal(2);
    const { slot, generation, digest, core } = announced.registration;
    const event = {
      slot,
      kind: 'cancelled',
      generation,
      digest,
      attempt: 0,
      count: 1,
      firstTime: 1,
      time: 1,
    } as const;
    const telling =
      (members: readonly BenchMember[], other: object = {}) =>
      (call: Call) => {
        if (call.op === 'cancel') return { said: [], refused: [] };
        if (call.op !== 'events') return undefined;
        const { nonce } = decodeMessage('client/request', call.request.bytes);
        const feeds = [a, b].map((member) => ({
          node: member.key.id,
          text: members.includes(member) ? 'cancelled' : 'nothing',
          events: members.includes(member) ? [{ ...event, ...other }] : [],
        }));
        const all = [a, b].map(({ key }, i) => {
          const events = hash(utf8(feeds[i]?.text ?? ''));
          const fields = {
            fleet: bench.fleet.id,
            signer: key.id,
            account: core.place.account,
            nonce,
            events,
          };
          return { node: key.id, signed: signMessage('node/events', fields, key.sign) };
        });
        return { said: all, refused: [], feeds };
      };
    const object = () =>
      phone.run(
        cancel(phone.client, announced.registration, { registration: deal.registration, owner: deal.owner }),
      );
    phone.instead = telling([a]);
    expect(object()).toMatchObject({ kind: 'unfinished', stands: [a.key.id] });
    for (const other of [
      { kind: 'announced' },
      { digest: deal.registration.digest },
      { slot: digest },
    ] as const) {
      phone.instead = telling([a, b], other);
      expect(object()).toMatchObject({ kind: 'unfinished', stands: [] });
    }
    phone.instead = telling([a, b]);
    expect(object()).toMatchObject({ kind: 'cancelled', stands: [a.key.id, b.key.id] });
    bench.activateEverywhere(announced, bench.replacing(announced, deal));
    expect(object()).toMatchObject({ kind: 'late' });
  });
});
