/**
 * Delays between guesses, with real tokens and stores. Nobody shortens them by carrying the messages or
 * restarting nodes.
 */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { fail } from '../../src/protocol/base/errors.ts';
import { RECOVERY_CODE } from '../../src/protocol/registration/slot.ts';
import { TestFleet } from './fleet.ts';
import { Person } from './person.ts';

/** No delay after the first wrong guess. */
const DELAY_MS = 600_000;
const BUSY_MS = 400_000;

let fleet: TestFleet;
beforeAll(async () => {
  fleet = await TestFleet.make({ guessDelaysMs: [0, DELAY_MS] });
  await voting();
}, BUSY_MS);
afterAll(() => fleet?.close());

const voting = () =>
  vi.waitFor(
    async () => {
      for (const node of [0, 1, 2]) expect((await fleet.service(node).health()).membership).toBe('voting');
    },
    { timeout: 90_000, interval: 100 },
  );

const secret = new Uint8Array(randomBytes(32));
const opened = { kind: 'opened', opened: { secret }, confirmed: true };

test(
  'no node evaluates even the right passcode during a guess delay, and it recovers the key afterwards',
  async () => {
    const ada = await Person.of(fleet, 'ada');
    await ada.deposit('135790', secret);
    expect(await ada.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 9, waitMs: 0 });
    const second = await ada.recover('000000');
    expect(second).toMatchObject({ kind: 'wrong', guessesLeft: 8, waitMs: expect.any(Number) });
    for (const via of [0, 1, 2]) {
      ada.via = via;
      const soon = await ada.recover('135790');
      if (soon.kind !== 'waiting') return expect.fail(soon.kind);
      expect(soon.guessesLeft).toBe(8);
      expect(soon.waitMs).toBeGreaterThan(0);
      expect(soon.waitMs).toBeLessThanOrEqual(DELAY_MS);
    }
    fleet.laterMs += DELAY_MS;
    expect(await ada.recover('135790')).toMatchObject(opened);
    expect(await ada.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 9, waitMs: 0 });
  },
  BUSY_MS,
);

test(
  'a guess delay goes on after the nodes restart, but only for the passcode that was guessed',
  async () => {
    const bob = await Person.of(fleet, 'bob');
    const code = await Person.of(fleet, 'bob', RECOVERY_CODE);
    await bob.deposit('135790', secret);
    await code.deposit('code', secret);
    for (const _ of [1, 2]) expect((await bob.recover('000000')).kind).toBe('wrong');
    for (const node of [0, 1, 2]) await fleet.stop(node);
    for (const node of [0, 1, 2]) await fleet.start(node);
    await voting();
    expect(await bob.recover('135790')).toMatchObject({ kind: 'waiting', guessesLeft: 8 });
    for (const _ of [1, 2, 3]) expect((await code.recover('wrong')).kind).toBe('wrong');
    expect(await code.recover('code')).toMatchObject(opened);
    fleet.laterMs += DELAY_MS;
    expect(await bob.recover('135790')).toMatchObject(opened);
  },
  BUSY_MS,
);

test(
  "if the access token expires during Argon2id, the guess's result is reported and the guess is not repeated",
  async () => {
    const cleo = await Person.of(fleet, 'cleo');
    await cleo.deposit('135790', secret);
    let answered = false;
    cleo.refused = (op) => {
      if (answered) fail('pass-refused', 'the pass has run out');
      answered = op === 'attempt';
    };
    expect(await cleo.recover('000000')).toMatchObject({
      kind: 'wrong',
      sure: true,
      guessesLeft: 9,
      waitMs: 0,
    });
    answered = false;
    expect(await cleo.recover('135790')).toMatchObject({ ...opened, confirmed: false });
    cleo.refused = () => undefined;
    expect(await cleo.push()).toBe(true);
    expect(await cleo.recover('000000')).toMatchObject({ kind: 'wrong', guessesLeft: 9 });
  },
  BUSY_MS,
);
