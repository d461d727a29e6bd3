/** The invariants of docs/spec/custody.md, on generated sequences of all that an operator can ask of the real agent. */
import './model/faults.ts';
import { afterEach, expect, test } from 'vitest';
import { Chance } from '../simulation/random.ts';
import { FAULTS, plant } from './model/faults.ts';
import { ModelFleet } from './model/fleet.ts';
import { Operator } from './model/operator.ts';
import type { Partner } from './model/partners.ts';
import { WITH_STANDBY } from './model/standby.ts';

const SEQUENCES = process.env['HOLDFAST_LONG'] === '1' ? 150 : 3;
const STEPS = 50;
const EVENTS = ['image', 'policy', 'spare', 'destroyed', 'firmware', 'extra start', 'drill', 'withdrawal'];
const eventsWith = (partner: Partner): string[] =>
  partner === 'the standby' ? EVENTS : [...EVENTS, 'standby'];

/** Plays generated sequences, and up to ten times as many until each of `EVENTS` has happened. */
async function play(partner: Partner, sequences: number): Promise<Set<string>> {
  const seen = new Set<string>();
  const last = () => (eventsWith(partner).every((event) => seen.has(event)) ? sequences : 10 * sequences);
  for (let seed = 1; seed <= last(); seed += 1) {
    const operator = new Operator(
      await ModelFleet.make({ policy: WITH_STANDBY }),
      new Chance(1000 * partner.length + seed),
      partner,
    );
    for (let step = 0; step < STEPS && !operator.observer.isLost; step += 1)
      await operator.step().catch((error) => {
        throw Object.assign(error, { message: `sequence ${seed}, step ${step}: ${error.message}` });
      });
    for (const event of operator.observer.seen) seen.add(event);
  }
  return seen;
}

afterEach(() => plant('none'));

test.for<Partner>(['nobody', 'a cosigner', 'the standby', 'the witness'])(
  'the TPM custody invariants hold if %s helps the operator',
  async (partner) => {
    expect([...(await play(partner, SEQUENCES))]).toEqual(expect.arrayContaining(eventsWith(partner)));
  },
);

test.for(FAULTS)(
  'a generated sequence breaks an invariant if the agent has a planted fault that %s',
  { tags: 'long' },
  async (fault) => {
    plant(fault);
    await expect(play(fault.includes('cosigners') ? 'the witness' : 'nobody', 60)).rejects.toHaveProperty(
      'invariant',
    );
  },
);
