/**
 * Three nodes, two people with deposits and a stranger, for tests of hostile input. Invariant 5: nodes refuse it
 * with its code, nothing changes, and no secret is traced.
 */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import type { VaultClient } from '../../../src/client/vault/low-level/vault-client.ts';
import { normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { activeFleet } from '../../../src/protocol/fleet/entry.ts';
import type { Recovered } from '../../../src/protocol/quorum/client/recover.ts';
import type { Registration } from '../../../src/protocol/registration/registration.ts';
import type { Sign } from '../../../src/protocol/statements/signed.ts';
import { useNodeOptions } from '../../quick-start.ts';
import { type Config, QUICK, TestFleet, waitingForAll } from '../fleet.ts';
import { type Exchange, type Json, overheard, Raw, type Spelled, verdict } from '../raw.ts';

/** Limits that are small enough to reach in a test. */
export const LIMITS = { requestLimitMs: 1500, connectionsMax: 40, connectionsPerAddressMax: 30 };
export const PEER_LIMITS = {
  handshakeLimitMs: 1500,
  requestLimitMs: 1500,
  strangersPerAddressMax: 30,
  connectionsMax: 128,
};

export const PINS = { right: '83120465917264', wrong: '60417733218905' };
export const RIGHT = normalisePasscode(PINS.right);
export const WRONG = normalisePasscode(PINS.wrong);

/** Everything that our clients made by chance: blinds, shares and keys. It must never be written down. */
export const made: Uint8Array[] = [];
export const random = (length: number): Uint8Array => {
  const bytes = systemRandom(length);
  if (length >= 16) made.push(bytes);
  return bytes;
};

export interface Account {
  readonly raw: Raw;
  readonly exchanges: readonly Exchange[];
  readonly registration: Registration;
  /** Signs with the unlock key. */
  readonly unlock: Sign;
  readonly authority: Extract<Recovered, { kind: 'opened' }>;
}

export let fleet: TestFleet;
/** Her slot must not change. She made three guesses, and the second was right. */
export let alice: Account;
export let bob: Account;
/** Has a login, and deposited nothing. */
export let mallory: Raw;
let observer: VaultClient;

/**
 * Starts the fleet and the people of one test file. At its end, `writtenDown` looks at what was written
 * (log-checks.ts).
 */
export function setUpFleet(): void {
  beforeAll(async () => {
    useNodeOptions('production');
    fleet = await TestFleet.up(3, configure);
    alice = await deposit('alice', [WRONG, RIGHT, WRONG]);
    // At a first try, only the voters get the certificate. The third node would refuse the next number until it has
    // caught up, because these tests show it no statuses. A repeat goes to all.
    expect(verdict(await again('attempt', 2))).toBe('said by 3');
    bob = await deposit('bob', [RIGHT]);
    mallory = await Raw.of(fleet, 'mallory');
    observer = await fleet.device('alice');
  });
  afterAll(() => fleet?.down());
}

function configure(name: string, config: Config): Config {
  if (name === 'accounts') return config;
  const clients = { ...(config['public'] as Config), ...LIMITS };
  const peer = { ...(config['peer'] as Config), ...PEER_LIMITS };
  // After each invalid page of a feed, a node doubles this interval.
  const timing = { ...(waitingForAll(config)['timing'] as Config), catchUpIntervalMs: 2000 };
  return { ...config, timing, public: clients, peer, trace: { level: 'debug' } };
}

export const members = () => activeFleet(fleet.entry, { allowSimulated: true }).fleet;

export async function deposit(user: string, guesses: readonly Secret<Uint8Array>[]): Promise<Account> {
  const { device, exchanges } = await overheard(fleet, user, { random });
  const key = random(32);
  expect(await device.deposit(PASSCODE, new Secret(key), RIGHT, QUICK)).toMatchObject({
    kind: 'deposited',
    acknowledged: 3,
  });
  let authority: Account['authority'] | undefined;
  for (const guess of guesses) {
    const recovered = await device.recover(PASSCODE, guess);
    if (recovered.kind === 'opened') authority = recovered;
  }
  if (authority === undefined) return expect.fail('no guess was right');
  return {
    raw: await Raw.of(fleet, user),
    exchanges,
    registration: authority.registration,
    unlock: authority.opened.sign,
    authority,
  };
}

/**
 * What all nodes say of Alice's slot, without the nonce. It includes the commit sequence, which rises with
 * any commit.
 */
export async function activeRegistration() {
  const { reports, registration } = await observer.status(PASSCODE);
  const sorted = reports
    .map((report) => ({ ...report, nonce: undefined, as: undefined }))
    .sort((a, b) => (a.signer < b.signer ? -1 : 1));
  expect(sorted).toHaveLength(3);
  return { reports: sorted, digest: registration?.digest };
}

type Make = () => Promise<{ readonly http: number; readonly text: string; readonly json: Json }>;
type Row = readonly [what: string, heard: string, make: Make];

/** Expects that each row is refused with exactly this answer, and that Alice's slot does not change. */
export function refused(rows: readonly Row[]): void {
  it.each(rows)('%s: %s', async (_, heard, make) => {
    const before = await activeRegistration();
    expect(verdict(await make())).toBe(heard);
    expect(await activeRegistration()).toEqual(before);
  });
}

export const asked = (account: Account, operation: string, index = 0): Json => {
  const found = account.exchanges.filter((one) => one.operation === operation)[index];
  return found?.asked ?? expect.fail(`no ${operation} was overheard`);
};
/** Sends one of Alice's requests again as it was, with the pass of that time. */
export function again(operation: string, index = 0) {
  const exchange =
    alice.exchanges.filter((one) => one.operation === operation)[index] ??
    expect.fail(`no ${operation} was overheard`);
  return alice.raw.post(`/v1/${operation}`, exchange.asked, { authorization: exchange.authorization });
}
export const votesOf = (account: Account, attempt: number): readonly Spelled[] => {
  const found = account.exchanges.filter((one) => one.operation === 'attempt')[attempt - 1];
  return (found?.answered['votes'] as Spelled[] | undefined) ?? expect.fail('no such attempt');
};
export const standingOf = (account: Account) =>
  asked(account, 'activate')['standing'] as {
    registration: string;
    votes: readonly Spelled[];
    activation: Spelled;
  };
export const head = ({ registration: { slot, generation, digest } }: Account) => ({
  slot,
  generation,
  digest,
});

export const OTHER_FLEET = 'ab'.repeat(32) as Id;
export const otherId = 'cd'.repeat(32) as Id;
