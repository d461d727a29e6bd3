/**
 * A coordinator that asks a quorum first tells the client as much as one that asks all members at once. Each generated
 * fleet has members that are slow, lag, lie, hang or are down, and both kinds of request run against it in virtual time.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import '../../seed.ts';
import { type Id, NO_ID } from '../../../src/protocol/base/bytes.ts';
import { type Fleet, makeFleet } from '../../../src/protocol/fleet/fleet.ts';
import { tryVerifyFrom } from '../../../src/protocol/quorum/certificate.ts';
import { credibleMax } from '../../../src/protocol/quorum/client/status.ts';
import type { Arrival } from '../../../src/protocol/quorum/coordinator/gather.ts';
import { quorumFirst } from '../../../src/protocol/quorum/coordinator/quorum-first.ts';
import { coordinateStatus } from '../../../src/protocol/quorum/coordinator/status.ts';
import { FROM_QUORUM, type Reply, refuse } from '../../../src/protocol/quorum/requests.ts';
import { decodeMessage, type Message } from '../../../src/protocol/statements/message.ts';
import { type Signed, signMessage } from '../../../src/protocol/statements/signed.ts';
import { runs } from '../../sweep.ts';
import { Bench } from './bench.ts';

const TIMEOUTS = { startMs: 0, lingerMs: 150, limitMs: 15_000 };
const SIZES = [3, 5, 7];
const bench = new Bench();
const { registration } = bench.deal(1);
const identities = Array.from({ length: 7 }, (_, index) => bench.keys.make(`member ${index}`));

type Status = Message<'node/status'>;

const CURRENT = { generation: 2, digest: registration.digest, voted: 2, tried: 3, cleared: 1, locked: false };
/** A member that lags, is ahead or lies differs from the others in at least one of these. */
const DEVIATIONS: readonly Partial<Status>[] = [
  { generation: 1 },
  { generation: 3 },
  { digest: NO_ID },
  { voted: 3 },
  { tried: 2 },
  { cleared: 3 },
  { locked: true },
  { voting: false },
];

interface Behaviour {
  readonly kind: 'answers' | 'is down' | 'hangs' | 'refuses' | 'forges' | 'replays';
  readonly deviation: Partial<Status>;
  readonly delayMs: number;
}

interface Situation {
  readonly members: readonly Behaviour[];
  readonly coordinator: number;
}

const mostly = <T>(usual: T, ...others: readonly T[]): fc.Arbitrary<T> =>
  fc.oneof(
    { weight: 3, arbitrary: fc.constant(usual) },
    { weight: 1, arbitrary: fc.constantFrom(...others) },
  );

const anyBehaviour: fc.Arbitrary<Behaviour> = fc.record({
  kind: mostly<Behaviour['kind']>('answers', 'is down', 'hangs', 'refuses', 'forges', 'replays'),
  deviation: mostly<Partial<Status>>({}, ...DEVIATIONS),
  delayMs: fc.oneof(fc.integer({ min: 1, max: 100 }), fc.integer({ min: 1, max: 600 })),
});

const anySituation: fc.Arbitrary<Situation> = fc.constantFrom(...SIZES).chain((size) =>
  fc.record({
    members: fc.array(anyBehaviour, { minLength: size, maxLength: size }),
    coordinator: fc.nat(size - 1),
  }),
);

const HEALTHY: Behaviour = { kind: 'answers', deviation: {}, delayMs: 80 };
const healthy = (size: number): readonly Behaviour[] => Array.from({ length: size }, () => HEALTHY);

const fleets = new Map(
  SIZES.map((size) => {
    const keys = identities.slice(0, size).map(({ publicKey }, index) => ({
      identityKey: publicKey,
      sealingKey: bench.keys.make(`sealing key ${index}`).publicKey,
    }));
    return [size, makeFleet('bench', (size + 1) / 2, (size + 1) / 2, keys)];
  }),
);

function statementOf(fleet: Fleet, signer: Id, nonce: Uint8Array, deviation: Partial<Status>): Signed {
  const { sign } = identities.find(({ id }) => id === signer) ?? expect.unreachable();
  const fields = { fleet: fleet.id, signer, slot: registration.slot, nonce, voting: true, sequence: 1n };
  return signMessage('node/status', { ...fields, ...CURRENT, ...deviation }, sign);
}

function replyOf(
  fleet: Fleet,
  from: Id,
  nonce: Uint8Array,
  { kind, deviation }: Behaviour,
): Reply | undefined {
  switch (kind) {
    case 'answers':
      return statementOf(fleet, from, nonce, deviation);
    case 'forges':
      return { ...statementOf(fleet, from, nonce, deviation), signature: new Uint8Array(64) };
    case 'replays':
      return statementOf(
        fleet,
        from,
        nonce.map((byte) => byte ^ 1),
        deviation,
      );
    case 'refuses':
      return refuse('overloaded', 'too many calls wait for the token');
    default:
      return undefined;
  }
}

interface Outcome {
  readonly fleet: Fleet;
  /** The statements that a client accepts. */
  readonly reports: readonly Status[];
  readonly asked: readonly Id[];
  readonly tookMs: number;
}

function readStatus({ members, coordinator }: Situation, generation: number): Outcome {
  const fleet = fleets.get(members.length) ?? expect.unreachable();
  const ids = fleet.nodes.map(({ id }) => id);
  const request = bench.request('status', { ...registration, generation }, 0, NO_ID);
  const { nonce } = decodeMessage('client/request', request.request.bytes);
  const { verify } = bench.keys;
  const machine = coordinateStatus(fleet, verify, request, undefined, TIMEOUTS, ids[coordinator] as Id);
  const asked: Id[] = [];
  const underway: { readonly atMs: number; readonly arrival: Arrival }[] = [];
  let now = 0;
  let step = machine.next();
  while (!step.done) {
    const effect = step.value;
    if (effect.kind === 'ask') {
      const behaviour = members[ids.indexOf(effect.to)] as Behaviour;
      const arrival = { from: effect.to, reply: replyOf(fleet, effect.to, nonce, behaviour) };
      asked.push(effect.to);
      if (behaviour.kind !== 'hangs') underway.push({ atMs: now + behaviour.delayMs, arrival });
      underway.sort((one, other) => one.atMs - other.atMs);
      step = machine.next();
    } else if (effect.kind === 'next') {
      const due = underway[0] && underway[0].atMs <= effect.untilMs ? underway.shift() : undefined;
      now = Math.max(now, due?.atMs ?? effect.untilMs);
      step = machine.next({ arrival: due?.arrival, now });
    } else expect.unreachable(effect.kind);
  }
  const reports = step.value.said
    .flatMap(({ node, signed }) => tryVerifyFrom('node/status', signed, node, fleet, verify) ?? [])
    .filter((report) => report.nonce[0] === nonce[0]);
  return { fleet, reports, asked, tookMs: now };
}

const stateOf = ({ generation, digest, voted, tried, cleared, locked }: Status): string =>
  JSON.stringify([generation, digest, voted, tried, cleared, locked]);

function hasAgreement({ fleet, reports }: Outcome): boolean {
  const voters = reports.filter(({ voting }) => voting);
  return [...Map.groupBy(voters, stateOf).values()].some(({ length }) => length >= fleet.quorum);
}

const signersOf = ({ reports }: Outcome): readonly Id[] => reports.map(({ signer }) => signer);

async function forAllSituations(law: (first: Outcome, all: Outcome) => void): Promise<void> {
  await fc.assert(
    fc.property(anySituation, (situation) =>
      law(readStatus(situation, FROM_QUORUM), readStatus(situation, 0)),
    ),
    { numRuns: runs(300, 20_000) },
  );
}

it("a status request that asks a quorum first omits other members' reports only if that quorum signs the same state", async () => {
  await forAllSituations((first, all) => {
    if (!hasAgreement(first)) expect(signersOf(first)).toEqual(expect.arrayContaining([...signersOf(all)]));
  });
});

it('a status request that asks a quorum first gives the same counters as asking all members, if the quorum agrees', async () => {
  await fc.assert(
    fc.property(anySituation, ({ members, coordinator }) => {
      const first = readStatus({ members, coordinator }, FROM_QUORUM);
      const prompt = members.map((member) => ({ ...member, delayMs: 1 }));
      const all = readStatus({ members: prompt, coordinator }, 0);
      if (!hasAgreement(first)) return;
      for (const counter of ['generation', 'voted', 'tried', 'cleared'] as const) {
        const believed = ({ fleet, reports }: Outcome) =>
          credibleMax(
            reports.map((report) => report[counter]),
            fleet,
          );
        expect(believed(first)).toBe(believed(all));
      }
    }),
    { numRuns: runs(300, 20_000) },
  );
});

it('a status request that asks a quorum first asks no member twice, and takes at most twice lingerMs longer than asking all', async () => {
  await forAllSituations((first, all) => {
    expect(new Set(first.asked).size).toBe(first.asked.length);
    expect(first.tookMs).toBeLessThanOrEqual(all.tookMs + 2 * TIMEOUTS.lingerMs);
  });
});

it.for(SIZES)(
  'status requests go to only a quorum of %i healthy members, and to each member equally often',
  (size) => {
    const members = healthy(size);
    const asked = members.flatMap(
      (_, coordinator) => readStatus({ members, coordinator }, FROM_QUORUM).asked,
    );
    const timesAsked = [...Map.groupBy(asked, (id) => id).values()].map(({ length }) => length);
    expect(timesAsked).toEqual(members.map(() => (size + 1) / 2));
  },
);

it.for(SIZES)('a status request goes to all %i members unless the client allows fewer', (size) => {
  expect(readStatus({ members: healthy(size), coordinator: 0 }, 0).reports).toHaveLength(size);
});

it.for(SIZES)(
  'a status request that asks a quorum first takes no longer than asking all %i members while any one hangs',
  (size) => {
    for (let hanging = 0; hanging < size; hanging += 1) {
      const situation = {
        members: healthy(size).with(hanging, { ...HEALTHY, kind: 'hangs' }),
        coordinator: 0,
      };
      expect(readStatus(situation, FROM_QUORUM).tookMs).toBeLessThanOrEqual(readStatus(situation, 0).tookMs);
    }
  },
);

it.for(DEVIATIONS)(
  'a coordinator asks the other members if a member of the quorum reports %o',
  (deviation) => {
    const members = healthy(5).with(1, { ...HEALTHY, deviation });
    expect(readStatus({ members, coordinator: 0 }, FROM_QUORUM).asked).toHaveLength(5);
  },
);

it('matching statuses from a quorum are not enough to skip the other members if replacement HSM tokens signed them', () => {
  const fleet = fleets.get(3) ?? expect.unreachable();
  const { members, isConclusive } = quorumFirst(fleet, fleet.nodes[0]?.id as Id, () => true, TIMEOUTS);
  const statements = members.map((id) => [id, statementOf(fleet, id, new Uint8Array(32), {})] as const);
  const ofSuccessors = statements.map(
    ([id, signed]) => [id, { ...signed, chain: new Uint8Array(1) }] as const,
  );
  expect(isConclusive?.(new Map(statements))).toBe(true);
  expect(isConclusive?.(new Map(ofSuccessors))).toBe(false);
});
