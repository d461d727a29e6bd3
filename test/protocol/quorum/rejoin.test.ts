/**
 * What the others send to a member that starts, and what it concludes
 * (src/protocol/quorum/member/rollback.ts).
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import type { Arrival, CoordinatorMachine } from '../../../src/protocol/quorum/coordinator/gather.ts';
import {
  answersToRejoin,
  type RejoinVerdict,
  rejoin,
} from '../../../src/protocol/quorum/coordinator/rejoin.ts';
import { mergeEvidence } from '../../../src/protocol/quorum/member/rollback.ts';
import { type HelloReply, isRefusal, type Reply } from '../../../src/protocol/quorum/requests.ts';
import { answerNonce, startsId } from '../../../src/protocol/quorum/rollback-evidence.ts';
import { decodeMessage } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import type { Deal } from '../../simulation/cryptography.ts';
import { accepted, Bench, type BenchMember } from './bench.ts';

const EPOCH = 1n << 32n;
const NONCE = new Uint8Array(32).fill(9);
const element = new Uint8Array(33).fill(1);
let bench: Bench;
let first: Deal;

interface Start {
  readonly found: bigint;
  readonly started: bigint;
  readonly reached?: readonly BenchMember[];
  /** What a member says instead of its own answer. */
  readonly altered?: (reply: HelloReply, from: BenchMember) => Reply;
}

function helloOf(member: BenchMember, found: bigint, started: bigint): Signed {
  const fields = {
    fleet: bench.fleet.id,
    signer: member.key.id,
    nonce: NONCE,
    found,
    started,
    readmitted: 0,
    measurement: NO_ID,
  };
  return signMessage('node/hello', fields, member.key.sign);
}

/** Member 1 says hello and takes in the answers. Members that are not in `reached` stay silent. */
function start({ found, started, reached, altered = (reply) => reply }: Start): RejoinVerdict {
  const [a, ...others] = bench.members;
  if (a.sequence < started) a.sequence = started;
  const asking = {
    self: a.key.id,
    hello: helloOf(a, found, started),
    memory: [...a.memory.values()],
    answers: answersToRejoin(bench.fleet),
    isOwn: (sequence: bigint) => started <= sequence && sequence <= a.sequence,
  };
  const verdict = converse(
    rejoin(bench.fleet, bench.keys.verify, asking, { startMs: 0, lingerMs: 0, limitMs: 1 }),
    reached ?? others,
    altered,
  );
  a.run(mergeEvidence(a.member, verdict.memory));
  return verdict;
}

function converse<T>(
  talk: CoordinatorMachine<T>,
  reached: readonly BenchMember[],
  altered: NonNullable<Start['altered']>,
): T {
  const inbox: Arrival[] = [];
  let step = talk.next();
  while (!step.done) {
    const effect = step.value;
    if (effect.kind === 'ask' && effect.ask.op === 'hello') {
      const member = reached.find((one) => one.key.id === effect.to);
      if (member !== undefined) {
        const reply = member.handle(effect.ask);
        inbox.push({
          from: effect.to,
          reply: isRefusal(reply) ? reply : altered(reply as HelloReply, member),
        });
      }
    }
    step = talk.next(effect.kind === 'next' ? { arrival: inbox.shift(), now: 0 } : undefined);
  }
  return step.value;
}

beforeEach(() => {
  bench = new Bench();
  first = bench.deal(1);
});

/** Member 2 answers a guess with a vote of member 1. @returns the sequence of that vote */
function useVote(): bigint {
  const [a, b] = bench.members;
  bench.activateEverywhere(first);
  accepted(b.handle(bench.attempt('answer', first, 1, element, bench.votes(first, 1, element, [a, b]))));
  return a.sequence;
}

describe('a member that restarts and asks its peers whether its HSM token was rolled back', () => {
  it('rejoins if enough peers know of no vote that its token has forgotten', () => {
    const sequence = useVote();
    expect(start({ found: sequence, started: 2n * EPOCH }).kind).toBe('rejoined');
  });

  it('passes on the latest vote that it has seen from a third member', () => {
    useVote();
    const [a, b, c] = bench.members;
    const sequence = b.seen.get(a.key.id) ?? expect.fail('nothing remembered');
    c.seen.clear();
    accepted(
      c.handle({ op: 'hello', hello: helloOf(b, b.sequence, 2n * EPOCH), memory: [...b.memory.values()] }),
    );
    expect(c.seen.get(a.key.id)).toBe(sequence);
  });

  it('does not count a replayed answer to an earlier start-up message (hello)', () => {
    const sequence = useVote();
    const [a] = bench.members;
    const fields = {
      fleet: bench.fleet.id,
      signer: a.key.id,
      found: sequence,
      started: 2n * EPOCH,
      readmitted: 0,
      measurement: NO_ID,
    };
    const earlier = signMessage('node/hello', { ...fields, nonce: new Uint8Array(32).fill(8) }, a.key.sign);
    const replay = (_: HelloReply, from: BenchMember) =>
      from.handle({ op: 'hello', hello: earlier, memory: [] });
    expect(start({ found: sequence, started: 2n * EPOCH, altered: replay }).kind).toBe('undecided');
  });

  it('detects the rollback if a peer shows it one of its own votes that its token has forgotten', () => {
    const sequence = useVote();
    const verdict = start({ found: sequence - 1n, started: 2n * EPOCH });
    expect(verdict).toMatchObject({
      kind: 'rolled-back',
      vote: { sequence, signer: bench.members[0].key.id },
    });
  });

  it('still detects the rollback at a later start, if the first one reached no peer that knew the forgotten vote', () => {
    const sequence = useVote();
    const [, , c] = bench.members;
    c.memory.clear();
    expect(start({ found: sequence - 1n, started: 2n * EPOCH, reached: [c] }).kind).toBe('undecided');
    expect(start({ found: sequence - 1n, started: 3n * EPOCH }).kind).toBe('rolled-back');
  });

  it('stays undecided while too few peers answer, and rejoins once enough do', () => {
    const sequence = useVote();
    expect(start({ found: sequence, started: 2n * EPOCH, reached: [] }).kind).toBe('undecided');
    expect(start({ found: sequence, started: 2n * EPOCH, reached: [bench.members[1]] }).kind).toBe(
      'undecided',
    );
    expect(start({ found: sequence, started: 2n * EPOCH }).kind).toBe('rejoined');
  });

  it('is not quarantined because of votes that it has cast since this start', () => {
    const found = useVote();
    const [a, b] = bench.members;
    const started = 2n * EPOCH;
    a.sequence = started;
    const deal = bench.deal(2);
    bench.activateEverywhere(deal, bench.replacing(deal, first));
    accepted(b.handle(bench.attempt('answer', deal, 1, element, bench.votes(deal, 1, element, [a, b]))));
    const { sequence } = a;
    expect(start({ found, started }).kind).toBe('rejoined');
    expect(sequence).toBeGreaterThan(started);
  });

  it('continues with a higher start number, without quarantine, if its token forgot a start but no vote', () => {
    const sequence = useVote();
    const lost = 2n * EPOCH + 7n;
    expect(start({ found: sequence, started: lost, reached: [bench.members[1]] }).kind).toBe('undecided');
    expect(start({ found: sequence, started: 2n * EPOCH + 8n })).toMatchObject({
      kind: 'start-lost',
      above: lost,
    });
    expect(start({ found: sequence, started: 3n * EPOCH + 1n }).kind).toBe('rejoined');
  });

  it('can rejoin through peers that have just restarted too, once they have collected the other members’ evidence', () => {
    const sequence = useVote();
    const [, b, c] = bench.members;
    for (const member of [b, c]) [member.membership, member.merged] = ['none', false];
    expect(start({ found: sequence, started: 2n * EPOCH }).kind).toBe('undecided');
    b.merged = true;
    expect(start({ found: sequence, started: 2n * EPOCH }).kind).toBe('undecided');
    c.merged = true;
    expect(start({ found: sequence, started: 2n * EPOCH }).kind).toBe('rejoined');
  });
});

describe('a member whose token was rolled back by more than one start', () => {
  it('learns which start number it must exceed, because nobody would accept its votes otherwise', () => {
    const sequence = useVote();
    const [a, b, c] = bench.members;
    a.sequence = 4n * EPOCH;
    accepted(b.handle({ op: 'hello', hello: helloOf(a, sequence, 3n * EPOCH), memory: [] }));
    accepted(c.handle({ op: 'hello', hello: helloOf(a, sequence, 4n * EPOCH), memory: [] }));
    a.sequence = sequence - 1n;
    expect(start({ found: sequence - 1n, started: 2n * EPOCH })).toMatchObject({
      kind: 'rolled-back',
      above: 4n * EPOCH,
    });
  });

  it('detects the rollback from a vote in its own database, even if no peer remembers that vote', () => {
    const sequence = useVote();
    const [a, b, c] = bench.members;
    for (const member of [b, c]) member.memory.clear();
    a.run(mergeEvidence(a.member, bench.votes(first, 1, element, [a])));
    expect(start({ found: sequence - 1n, started: 2n * EPOCH }).kind).toBe('rolled-back');
  });
});

describe("a peer's evidence of a member's earlier votes and starts", () => {
  const far = 0xffffn * EPOCH;

  it('counts only if that member signed it, so that a lying peer cannot cause a quarantine', () => {
    const sequence = useVote();
    const [a, b] = bench.members;
    const claims = (member: BenchMember): readonly Signed[] => {
      const { slot, generation, digest } = first.registration;
      const vote = { fleet: bench.fleet.id, signer: a.key.id, slot, generation, digest, sequence: far };
      const unsigned = signMessage('node/register-vote', vote, member.key.sign);
      return [
        unsigned,
        signMessage('node/register-vote', { ...vote, signer: member.key.id }, member.key.sign),
        helloOf(member, far, far),
      ];
    };
    const altered = (reply: HelloReply, from: BenchMember) => {
      if (from !== b) return reply;
      // The liar signs its claims, or its answer would not count at all.
      const memory = claims(b);
      const fields = {
        ...decodeMessage('node/hello-answer', reply.bytes),
        nonce: answerNonce(NONCE, memory),
      };
      return { ...signMessage('node/hello-answer', fields, b.key.sign), memory };
    };
    expect(start({ found: sequence, started: 2n * EPOCH, altered }).kind).toBe('rejoined');
    expect(a.seen.get(a.key.id) ?? 0n).toBeLessThan(far);
  });

  it('does not count if the peer’s reply is not an answer to this start-up message (hello)', () => {
    const sequence = useVote();
    const old: HelloReply[] = [];
    const keep = (reply: HelloReply) => {
      old.push(reply);
      return reply;
    };
    start({ found: sequence, started: 2n * EPOCH, altered: keep });
    const other = { ...helloOf(bench.members[1], 1n, 1n) };
    expect(
      start({ found: sequence, started: 2n * EPOCH, altered: () => ({ ...other, memory: [] }) }).kind,
    ).toBe('undecided');
  });
});

describe('the evidence that members keep of each other’s latest votes and starts', () => {
  it('is sent in answers at start-up, so that a member with an empty database can still reveal another’s rollback', () => {
    const sequence = useVote();
    const [a, b, c] = bench.members;
    b.merged = true;
    const known = b.memory.get(a.key.id);
    c.memory.clear();
    c.seen.clear();
    c.merged = false;
    // Member 3, whose store is empty, says hello to member 2, and then knows what member 2 remembers of
    // member 1.
    const hello = helloOf(c, c.sequence, 2n * EPOCH);
    const reported = b.handle({ op: 'hello', hello, memory: [] }) as HelloReply;
    c.run(mergeEvidence(c.member, reported.memory));
    expect(c.memory.get(a.key.id)).toEqual(known);
    expect(start({ found: sequence - 1n, started: 2n * EPOCH, reached: [c] }).kind).toBe('rolled-back');
  });

  it('keeps the first of two starts with the same start number, as proof of a rollback between them', () => {
    const [a, b] = bench.members;
    const sendHello = (started: bigint) =>
      b.handle({ op: 'hello', hello: helloOf(a, 0n, started), memory: [] });
    accepted(sendHello(2n * EPOCH + 7n));
    accepted(sendHello(2n * EPOCH + 9n));
    expect(b.seen.get(startsId(a.key.id))).toBe(2n * EPOCH + 7n);
    accepted(sendHello(3n * EPOCH + 1n));
    expect(b.seen.get(startsId(a.key.id))).toBe(3n * EPOCH + 1n);
  });

  it('accepts nothing unsigned, and nothing older than what is already known', () => {
    const sequence = useVote();
    const [a, b, c] = bench.members;
    const vote = b.memory.get(a.key.id) as Signed;
    c.run(mergeEvidence(c.member, [{ ...vote, signature: c.key.sign(vote.bytes) }]));
    expect(c.seen.get(a.key.id) ?? 0n).toBeLessThan(sequence);
    c.run(mergeEvidence(c.member, [vote]));
    expect(c.seen.get(a.key.id)).toBe(sequence);
    c.run(mergeEvidence(c.member, [vote]));
    expect(c.did).not.toContain('saveEvidence');
  });
});

it('a member whose token forgot earlier starts learns the highest start number and the latest readmission from its peers', () => {
  const [a, b, c] = bench.members;
  for (const [peer, epoch, readmitted] of [
    [b, 5n, 7],
    [c, 3n, 2],
  ] as const) {
    const lost = { ...decodeMessage('node/hello', helloOf(a, 0n, epoch * EPOCH).bytes), readmitted };
    accepted(peer.handle({ op: 'hello', hello: signMessage('node/hello', lost, a.key.sign), memory: [] }));
  }
  expect(start({ found: 0n, started: 2n * EPOCH })).toMatchObject({
    kind: 'start-lost',
    above: 5n * EPOCH,
    readmitted: 7,
  });
});
