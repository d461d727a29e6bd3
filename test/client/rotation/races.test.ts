/**
 * Runs generated schedules within one rotation: a thief acts between its readings and inside them, and nodes
 * miss its writes and do not catch up. Whatever happens, a call that returns has kept the invariants of
 * docs/spec/rotation.md.
 */
import '../fast-crypto.ts';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { ownerOf } from '#protocol/client';
import { ALL_METHODS, CONTACTS, KEY_HISTORY, PASSCODE, RECOVERY_CODE, SECRETS } from '#protocol/registration';
import { generateKey, HoldfastError, type RecoveryMethodId, type Vault } from '../../../src/client/index.ts';
import { Coordinator } from '../../../src/client/platforms/testing/coordinator.ts';
import { MemoryFleet } from '../../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../../src/client/vault/internals.ts';
import { DEFAULT_POLICY } from '../../../src/client/vault/low-level/options.ts';
import { isMadeWith } from '../../../src/client/vault/reading/slots.ts';
import { sample } from '../../sweep.ts';
import { NEW_PIN, PIN } from '../device.ts';
import { replaceKey } from '../replace-key.ts';
import {
  activeRegistrations,
  attempt,
  connectThrough,
  offline,
  type Request,
  SEED,
  secret,
} from './account.ts';

// Skip all pauses, so that no node can catch up during one.
vi.mock('../../../src/client/vault/transport/abort.ts', async (original) => ({
  ...(await original<object>()),
  sleep: async () => {},
}));

const RUNS = sample([1], [30]).at(-1)!;
const [OLD, NEW, UNKNOWN] = [generateKey(), generateKey(), generateKey()];
const BY_OLD = { kdf: { kind: 'none' }, owner: ownerOf(secret(OLD)) } as const;

const plant = (vault: Vault, method: RecoveryMethodId, key = OLD) =>
  clientOf(vault).deposit(method, secret(key), secret(UNKNOWN), BY_OLD);

async function hop(thief: Vault, from: RecoveryMethodId, to: RecoveryMethodId): Promise<void> {
  if ((await plant(thief, to)).kind === 'deposited') await clientOf(thief).remove(from, BY_OLD);
}

interface Tactic {
  /** What the thief does before a reading. */
  readonly between?: (thief: Vault, fleet: MemoryFleet) => Promise<unknown>;
  /** What the thief does after the recovery code is read, and before the contacts are. */
  readonly inside?: (thief: Vault) => Promise<unknown>;
  /** Why the owner cannot finish, if the tactic worked. */
  readonly refusal?: string;
}

const TACTICS: Record<string, Tactic> = {
  'does nothing': {},
  'hides in what was read': {
    between: async (thief) => {
      await clientOf(thief).remove(SECRETS, BY_OLD);
      await hop(thief, RECOVERY_CODE, CONTACTS);
    },
    inside: (thief) => hop(thief, CONTACTS, RECOVERY_CODE),
  },
  'deletes the secrets': { between: (vault) => clientOf(vault).remove(SECRETS, BY_OLD) },
  'deletes the earlier keys': { between: (vault) => clientOf(vault).remove(KEY_HISTORY, BY_OLD) },
  'announces a deletion': { between: (vault) => clientOf(vault).remove(PASSCODE) },
  'holds votes back': {
    between: async (_, fleet) =>
      plant(await connectThrough(fleet, ({ op }) => op === 'activate' && offline()), CONTACTS),
  },
  'names the new owner key': {
    between: async (vault) => {
      const client = clientOf(vault);
      const code = await client.registration(RECOVERY_CODE);
      const ownerKey = ownerOf(secret(NEW)).publicKey;
      return code && client.depositPlaceholder({ ...code, core: { ...code.core, ownerKey } }, BY_OLD);
    },
  },
  'plants an unknown key': { between: (thief) => plant(thief, CONTACTS, UNKNOWN), refusal: 'not-allowed' },
  'takes the passcode back': {
    between: (thief) => replaceKey(thief, PIN, OLD, OLD),
    refusal: 'stale-generation',
  },
};

const schedules = fc.record({
  /** The thief acts from this reading on. Reading 1 is the first after the new passcode. */
  first: fc.integer({ min: 1, max: 2 }),
  readings: fc.integer({ min: 1, max: 5 }),
  /** For each of the owner's writes, the node that misses it, or 0. */
  missedBy: fc.oneof(fc.constant<number[]>([]), fc.array(fc.nat(3), { minLength: 5, maxLength: 5 })),
});
type Schedule = typeof schedules extends fc.Arbitrary<infer T> ? T : never;

async function sendWithout(fleet: MemoryFleet, node: number, { url, init }: Request): Promise<Response> {
  fleet.stop(node);
  try {
    return (await fleet.optionsFor('alice').fetch(url, init)) as Response;
  } finally {
    const catchUp = vi.spyOn(Coordinator.prototype, 'catchUp').mockReturnValue();
    fleet.start(node);
    catchUp.mockRestore();
  }
}

async function race(
  { between, inside, refusal }: Tactic,
  { first, readings, missedBy }: Schedule,
): Promise<void> {
  const fleet = new MemoryFleet();
  const thief = await fleet.connect('alice', { policy: { coolingOffSeconds: 60 } });
  await thief.store(PIN, OLD);
  await thief.setSecret(OLD, 'seed', SEED);
  await plant(thief, RECOVERY_CODE);
  let [reading, writes, hasWorked] = [-1, 0, false];
  let acting: Promise<unknown> = Promise.resolve();
  const isDue = (): boolean => reading >= first && reading < first + readings;
  const act = async (): Promise<void> => {
    const done = await attempt(between!(thief, fleet));
    hasWorked ||= done === undefined || Object(done).kind === 'deposited';
  };
  const vault = await connectThrough(fleet, async (request) => {
    const { op, kind } = request;
    if (op === 'register') writes += 1;
    if (op === 'activate' && missedBy[writes - 1]) return sendWithout(fleet, missedBy[writes - 1]!, request);
    if (op !== 'status') return undefined;
    // A reading sends all its requests at once, beginning with that for the recovery code.
    if (kind === 'recovery-code') reading += 1;
    if (kind === 'recovery-code' && between && isDue()) acting = act();
    await acting;
    if (kind === 'contacts' && inside && isDue()) await attempt(inside(thief));
    return undefined;
  });
  const done = await attempt(vault.rotate(OLD, NEW_PIN, { newKey: NEW }));
  const isLagging = missedBy.some(Boolean);
  if (refusal && hasWorked)
    return void expect(done).toMatchObject({ code: isLagging ? expect.any(String) : refusal });
  if (done instanceof HoldfastError) {
    expect(isLagging, `invariant 4: ${done.message}`).toBe(true);
    fleet.start(1, 2, 3);
    await (await fleet.connect('alice')).rotate(OLD, NEW_PIN, { newKey: NEW });
  }
  await expectRevoked(fleet, first + readings <= 3);
}

/**
 * Checks that the old key has no power left.
 * @param wasEarly whether the thief stopped before the rotation cancelled what was announced
 */
async function expectRevoked(fleet: MemoryFleet, wasEarly: boolean): Promise<void> {
  const vault = await fleet.connect('alice');
  const behind = new Set<string>();
  for (const method of [...ALL_METHODS, KEY_HISTORY]) {
    const { reports } = await clientOf(vault).status(method);
    const latest = Math.max(...reports.map(({ generation }) => generation));
    for (const one of reports) if (one.generation < latest || one.voted > latest) behind.add(one.signer);
  }
  expect(behind.size, 'invariant 1: one quorum has all slots, and no open vote').toBeLessThan(2);
  fleet.start(1, 2, 3);
  const slots = (await activeRegistrations(fleet)).map(
    (one) => isMadeWith(one, secret(NEW)) && one.core.place.method.kind,
  );
  expect(slots, 'laws 1 and 3').toEqual(['passcode', 'secrets', 'key-history']);
  expect((await clientOf(vault).registration(PASSCODE))?.core.policy, 'invariant 1').toEqual(DEFAULT_POLICY);
  expect((await vault.secrets(NEW)).get('seed'), 'invariant 3').toEqual(SEED);
  if (wasEarly) expect(await vault.announced(), 'invariant 1').toEqual([]);
}

/**
 * Fixed schedules, so that even a short run has a brief thief, a persistent one, and two nodes that lag in
 * different slots.
 */
const EXAMPLES: [Schedule][] = [
  [{ first: 2, readings: 1, missedBy: [] }],
  [{ first: 1, readings: 5, missedBy: [] }],
  [{ first: 1, readings: 1, missedBy: [0, 0, 2, 3, 0] }],
];

test.each(Object.entries(TACTICS))(
  'rotate revokes the old key or fails, while the thief %s',
  { timeout: RUNS * 60_000 },
  (_, tactic) =>
    fc.assert(
      fc.property(schedules, (schedule) => race(tactic, schedule)),
      {
        examples: EXAMPLES,
        numRuns: EXAMPLES.length + RUNS,
        endOnFailure: true,
      },
    ),
);
