/** What a recovery costs, and which statements end it (src/protocol/quorum/client/recover.ts). */
import { beforeEach, describe, expect, it } from 'vitest';
import { type Id, toHex } from '../../../src/protocol/base/bytes.ts';
import type { CallResult } from '../../../src/protocol/quorum/client/effects.ts';
import { recover } from '../../../src/protocol/quorum/client/recover.ts';
import { pushConfirmation } from '../../../src/protocol/quorum/client/resend.ts';
import { UNLIMITED_GUESSES } from '../../../src/protocol/registration/policy.ts';
import { RECOVERY_CODE } from '../../../src/protocol/registration/slot.ts';
import { decodeMessage, encodeMessage } from '../../../src/protocol/statements/message.ts';
import { hash, type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';
import { collectReplies, elementOf, Phone, phoneOn } from './phone.ts';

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

/** A statement of this member, with another count in it. */
const lie = (signed: Signed, by: BenchMember, fields: object): Signed => {
  const bytes = encodeMessage('node/status', { ...decodeMessage('node/status', signed.bytes), ...fields });
  return { bytes, signature: by.key.sign(bytes) };
};

describe('a client that recovers a key', () => {
  beforeEach(() => {
    bench.activateEverywhere(deal);
  });

  it('decrypts the key, and has a quorum confirm the correct guess', () => {
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'opened', confirmed: true });
    expect(phone.pending).toEqual({});
  });

  it('needs the answers of a threshold of members', () => {
    phone.receiveOnlyFrom('attempt', [a]);
    expect(phone.run(recover(phone.client)).kind).toBe('unfinished');
  });

  it('loses one guess to a wrong passcode, and says how many are left', () => {
    phone.passcode = '000000';
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'wrong', sure: true, guessesLeft: 2 });
    expect(phone.pending.attempt).toBeUndefined();
  });

  it('subtracts its own wrong guess even if no member says afterwards what it counted', () => {
    phone.passcode = '000000';
    phone.instead = (call) =>
      call.op === 'status' && phone.sent('attempt').length > 0 ? { said: [], refused: [] } : undefined;
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'wrong', guessesLeft: 2 });
  });

  it('counts the remaining guesses from the last correct one, even if another device replaces the passcode meanwhile', () => {
    for (let i = 0; i < 3; i += 1) phone.run(recover(phone.client));
    phone.passcode = '000000';
    const next = bench.deal(2);
    phone.instead = (call) => {
      if (call.op !== 'attempt') return undefined;
      const answers = phone.relay(call);
      bench.activateEverywhere(next, bench.replacing(next, deal));
      return answers;
    };
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'wrong', guessesLeft: 2 });
  });

  it('makes no guess when all are used', () => {
    for (const attempt of [1, 2, 3])
      bench.guess(deal, attempt, new Uint8Array(33).fill(attempt), bench.members);
    expect(phone.run(recover(phone.client)).kind).toBe('last-guess');
    expect(phone.sent('attempt')).toEqual([]);
  });

  it('begins a new guess when another registration has become active since an interruption', () => {
    for (const attempt of [1, 2]) bench.guess(deal, attempt, new Uint8Array(33).fill(attempt), bench.members);
    phone.instead = (call) => (call.op === 'attempt' ? { said: [], refused: [] } : undefined);
    phone.run(recover(phone.client));
    expect(phone.pending.attempt?.attempt).toBe(3);
    phone.instead = () => undefined;
    bench.activateEverywhere(phone.dealt(2), bench.replacing(phone.dealt(2), deal));
    expect(phone.run(recover(phone.client)).kind).toBe('opened');
    const numbers = phone
      .sent('attempt')
      .map(({ request }) => decodeMessage('client/request', request.bytes).attempt);
    expect(numbers).toEqual([1]);
  });

  it('waits when a guess is too soon, and says how long', () => {
    bench.guessDelaysMs = [5_000];
    bench.guess(deal, 1, new Uint8Array(33).fill(1), [a, b, c]);
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'waiting', waitMs: 5_000 });
  });

  it('saves a guess that got too few valid answers, and repeats it without using another guess', () => {
    phone.instead = (call) => {
      if (call.op !== 'attempt') return undefined;
      const { said: all, ...rest } = phone.relay(call);
      const wrong = all.slice(1).map(({ node, signed }) => {
        const reported = decodeMessage('node/answer', signed.bytes);
        const bytes = encodeMessage('node/answer', {
          ...reported,
          evaluated: new Uint8Array(reported.evaluated.length),
        });
        return {
          node,
          signed: {
            bytes,
            signature: bench.members.find(({ key }) => key.id === node)?.key.sign(bytes) ?? bytes,
          },
        };
      });
      return { ...rest, said: [...all.slice(0, 1), ...wrong] };
    };
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'wrong', sure: false });
    expect(phone.pending.attempt).toBeDefined();
  });

  it('finds nothing after a deletion', () => {
    const gone = bench.deal(2, true);
    bench.activateEverywhere(gone, bench.replacing(gone, deal));
    expect(phone.run(recover(phone.client)).kind).toBe('nothing');
  });

  it('does not accept acknowledgements of an earlier correct guess as confirmation', () => {
    const votes = bench.guess(deal, 1, new Uint8Array(33).fill(1), [a, b, c]);
    const earlier = collectReplies(bench.members, (member) => member.handle(bench.confirm(deal, 1, votes)));
    phone.instead = (call) => (call.op === 'confirm' ? earlier : undefined);
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'opened', confirmed: false });
    expect(phone.pending.confirmation).toBeDefined();
  });

  it('keeps its confirmation while only one member has acknowledged it, even if others claim an uncertified lock', () => {
    phone.receiveOnlyFrom('confirm', [a]);
    const one = phone.instead;
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'opened', confirmed: false });
    expect(phone.pending.confirmation).toBeDefined();
    phone.instead = (call) => {
      if (call.op !== 'status') return one(call);
      const { said: statuses, ...rest } = phone.relay(call);
      const locked = (node: Id, signed: Signed) => {
        const by = [b, c].find(({ key }) => key.id === node);
        return by === undefined ? signed : lie(signed, by, { locked: true });
      };
      return { ...rest, said: statuses.map(({ node, signed }) => ({ node, signed: locked(node, signed) })) };
    };
    expect(phone.run(pushConfirmation(phone.client))).toBe(false);
    expect(phone.pending.confirmation).toBeDefined();
    phone.instead = () => undefined;
    expect(phone.run(pushConfirmation(phone.client))).toBe(true);
    expect(phone.pending.confirmation).toBeUndefined();
  });

  it('unlocks a member that alone signed a lock statement, even through a node that hides the acknowledgements', () => {
    for (const attempt of [1, 2]) bench.guess(deal, attempt, new Uint8Array(33).fill(attempt), [a, b]);
    phone.instead = (call) => {
      if (call.op === 'confirm' && phone.sent('confirm').length === 1)
        accepted(a.handle({ op: 'lock', place: deal.registration.core.place }, 2));
      return undefined;
    };
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'opened', confirmed: true });
    expect(phone.switches).toBe(1);
    expect(a.counters.get(deal.registration.slot)).toMatchObject({ cleared: 3, locked: false });
  });

  it('continues with the same guess after an interruption', () => {
    phone.instead = (call) => (call.op === 'attempt' ? { said: [], refused: [] } : undefined);
    expect(phone.run(recover(phone.client)).kind).toBe('unfinished');
    const [first] = phone.sent('attempt');
    phone.instead = () => undefined;
    expect(phone.run(recover(phone.client)).kind).toBe('opened');
    const [second] = phone.sent('attempt');
    expect(second && elementOf(second)).toBe(first && elementOf(first));
  });

  it('refuses answers to an earlier request', () => {
    let replayed: CallResult | undefined;
    phone.instead = (call) => {
      if (call.op !== 'attempt') return undefined;
      replayed ??= phone.relay(call);
      return { said: [], refused: [] };
    };
    phone.run(recover(phone.client));
    phone.instead = (call) => (call.op === 'attempt' ? replayed : undefined);
    expect(phone.run(recover(phone.client)).kind).toBe('unfinished');
  });

  it('asks other nodes when an answer is wrong, names the liar, and spends no further guess', () => {
    let turn = 0;
    let wrong: Id | undefined;
    phone.instead = (call) => {
      if (call.op !== 'attempt') return undefined;
      const all = phone.relay(call);
      turn += 1;
      if (turn > 1) return all;
      const [first, liar] = all.said;
      if (first === undefined || liar === undefined) return expect.fail('no answers');
      const bytes = encodeMessage('node/answer', {
        ...decodeMessage('node/answer', liar.signed.bytes),
        evaluated: new Uint8Array(decodeMessage('node/answer', liar.signed.bytes).evaluated.length),
      });
      wrong = liar.node;
      const signer = bench.members.find(({ key }) => key.id === liar.node) ?? a;
      return {
        ...all,
        said: [first, { node: liar.node, signed: { bytes, signature: signer.key.sign(bytes) } }],
      };
    };
    expect(phone.run(recover(phone.client))).toMatchObject({ kind: 'opened', liars: [wrong] });
    expect(a.counters.get(deal.registration.slot)?.tried).toBe(1);
  });

  /** One member refuses each number, with signed statements of these counts. */
  const refusing = (
    counts: (attempt: number) => { tried: number; cleared: number },
    others: Partial<{ attempt: number }> = {},
  ) => {
    phone.instead = (call) => {
      if (call.op !== 'attempt') return undefined;
      const { slot, generation, digest, attempt, nonce } = decodeMessage(
        'client/request',
        call.request.bytes,
      );
      const about = { slot, generation, digest, attempt, element: hash(call.element), nonce };
      const fields = { fleet: bench.fleet.id, signer: a.key.id, ...about, ...counts(attempt), ...others };
      const statement = signMessage('node/refusal', fields, a.key.sign);
      const refusal = { refused: 'attempt-out-of-range', message: 'used', statement } as const;
      return {
        said: [],
        refused: [{ node: a.key.id, refusal: refusal as CallResult['refused'][number]['refusal'] }],
      };
    };
  };

  it('tries at most two more attempt numbers if one member keeps claiming that the number is used', () => {
    refusing((attempt) => ({ tried: attempt, cleared: attempt }));
    expect(phone.run(recover(phone.client)).kind).toBe('unfinished');
    expect(phone.sent('attempt')).toHaveLength(3);
  });

  it('does not believe one member alone that all guesses are used', () => {
    refusing((attempt) => ({ tried: attempt + 100, cleared: 0 }));
    expect(phone.run(recover(phone.client)).kind).toBe('unfinished');
  });

  it('abandons an attempt number only when a member refuses exactly that number', () => {
    refusing((attempt) => ({ tried: attempt, cleared: 0 }), { attempt: 9 });
    expect(phone.run(recover(phone.client)).kind).toBe('unfinished');
    expect(new Set(phone.sent('attempt').map(elementOf)).size).toBe(1);
    expect(phone.pending.attempt).toBeDefined();
  });

  it('asks another node when one relays the guess and brings no answer', () => {
    phone.instead = (call) =>
      call.op === 'attempt' && phone.switches < 2 ? { said: [], refused: [] } : undefined;
    expect(phone.run(recover(phone.client)).kind).toBe('opened');
    const guesses = phone.sent('attempt').map(({ element }) => toHex(element));
    expect(guesses).toHaveLength(3);
    expect(new Set(guesses).size).toBe(1);
  });

  it('sends the members’ signed statuses with its guess if the previous attempt number got no quorum', () => {
    bench.votes(deal, 1, new Uint8Array(33).fill(1), [a]);
    bench.votes(deal, 1, new Uint8Array(33).fill(2), [b]);
    expect(phone.run(recover(phone.client)).kind).toBe('opened');
    const [sent] = phone.sent('attempt');
    expect(sent?.shown.length).toBe(2);
  });
});

it("a client recovers with a recovery code in one run, even if one member's count is far ahead and another is down", () => {
  bench.activateEverywhere(deal);
  const plenty = bench.deal(1, false, { method: RECOVERY_CODE, guesses: UNLIMITED_GUESSES });
  bench.activateEverywhere(plenty, bench.replacing(plenty, deal));
  const { slot } = plenty.registration;
  a.counters.set(slot, { ...(a.counters.get(slot) ?? expect.fail('no counters')), tried: 200 * 64 });
  phone = new Phone(bench, () => plenty);
  phone.up = [a, b];
  expect(phone.run(recover(phone.client)).kind).toBe('opened');
});
