/** Invariant 2 when all members fail at the same write, and the device that could repeat its call is lost. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { HoldfastError } from '../../src/protocol/base/errors.ts';
import type { Call } from '../../src/protocol/quorum/client/effects.ts';
import { TestFleet } from './fleet.ts';
import { Person } from './person.ts';

const ALL = [0, 1, 2];
const SECRET = new Uint8Array(32).fill(7);

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.make();
});
afterAll(() => fleet.close());

async function voting(): Promise<void> {
  for (const node of ALL)
    await expect.poll(async () => (await fleet.service(node).health()).membership).toBe('voting');
}

/** Breaks a part of a node until the node restarts. */
const BREAKS = {
  store: (node: number) =>
    vi.spyOn(fleet.store(node), 'save').mockRejectedValue(new HoldfastError('store-unavailable', 'broken')),
  token: (node: number) =>
    vi
      .spyOn(fleet.token(node).counters, 'commit')
      .mockRejectedValue(new HoldfastError('token-unavailable', 'broken')),
};

/**
 * Breaks the part at all nodes when the device sends this call, and restarts them when the device gives up.
 */
async function interrupt(
  device: Person,
  part: keyof typeof BREAKS,
  at: Call['op'],
  act: () => Promise<unknown>,
): Promise<void> {
  const breaking = vi.fn(() => ALL.map((node) => BREAKS[part](node)));
  device.refused = (op) => {
    if (op === at) breaking();
  };
  await act();
  expect(breaking).toHaveBeenCalled();
  for (const node of ALL) await fleet.stop(node);
  for (const node of ALL) await fleet.start(node);
  await voting();
}

async function twoDevices(name: string): Promise<readonly [Person, Person]> {
  await voting();
  return [await Person.of(fleet, name), await Person.of(fleet, name)];
}

test.each([
  ['store', 'register', 'old passcode'],
  ['store', 'activate', 'old passcode'],
  ['token', 'activate', 'new passcode'],
] as const)(
  'when every %s fails at "%s" in a change of passcode, the %s works on another device',
  async (part, at, works) => {
    const [lost, other] = await twoDevices(`change ${part} ${at}`);
    expect(await lost.deposit('old passcode', SECRET)).toMatchObject({ kind: 'deposited' });
    await interrupt(lost, part, at, () => lost.deposit('new passcode', SECRET));
    expect(await other.recover(works)).toMatchObject({ kind: 'opened' });
    // Without its acknowledgement, a member tells the operator that it lacks the share.
    for (const node of ALL)
      await expect.poll(() => fleet.store(node).load(other.slot)).toHaveProperty('activationAck');
  },
);

test.each(['register', 'activate'] as const)(
  'when every store fails at "%s" in a first deposit, another device deposits',
  async (at) => {
    const [lost, other] = await twoDevices(`first ${at}`);
    await interrupt(lost, 'store', at, () => lost.deposit('passcode', SECRET));
    expect(await other.recover('passcode')).toEqual({ kind: 'nothing' });
    expect(await other.deposit('passcode', SECRET)).toMatchObject({ kind: 'deposited' });
  },
);

test.each(['attempt', 'confirm'] as const)(
  'when every store fails at "%s" in a recovery, another device recovers',
  async (at) => {
    const [lost, other] = await twoDevices(`recovery ${at}`);
    expect(await lost.deposit('passcode', SECRET)).toMatchObject({ kind: 'deposited' });
    await interrupt(lost, 'store', at, () => lost.recover('passcode'));
    expect(await other.recover('passcode')).toMatchObject({ kind: 'opened' });
  },
);
