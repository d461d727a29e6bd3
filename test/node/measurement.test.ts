/** Which code a node may run, and what it notices about the code of the others. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { activeEntry, ownCode, ownMeasurement } from '../../src/node/core/startup/measurement.ts';
import { type Id, NO_ID } from '../../src/protocol/base/bytes.ts';
import type { FleetEntry } from '../../src/protocol/fleet/entry.ts';
import { refused } from '../refusal.ts';
import { TestFleet } from './fleet.ts';

const [old, next, other] = ['a', 'b', 'c'].map((digit) => digit.repeat(64) as Id) as [Id, Id, Id];
const permitted = (...digests: Id[]) => ({
  measurements: digests.map((digest) => ({ digest, rebuild: 'npm run release' })),
});

const started = (environment: NodeJS.ProcessEnv, entry: ReturnType<typeof permitted>) => {
  const { measurement, permitted: listed } = ownCode(ownMeasurement(environment), () => entry);
  return { measurement, permitted: listed };
};

describe('a node', () => {
  test('runs the code that the entry permits, and any of several releases during an upgrade', () => {
    expect(started({ HOLDFAST_MEASUREMENT: next }, permitted(old, next))).toEqual({
      measurement: next,
      permitted: [old, next],
    });
  });

  test('takes the permitted code from the newest fleet entry, whether that is configured or was received later', () => {
    const entry = (sequence: number, ...digests: Id[]) =>
      ({ sequence, ...permitted(...digests) }) as unknown as FleetEntry;
    const configured = entry(2, old);
    expect(
      [undefined, entry(1, next), entry(2, next), entry(3, next)].map(
        (served) => activeEntry(configured, served).sequence,
      ),
    ).toEqual([2, 2, 2, 3]);
    let served: ReturnType<typeof permitted> = permitted(old);
    const code = ownCode(old, () => served);
    served = permitted(old, next);
    expect(code.permitted).toEqual([old, next]);
  });

  test('runs any code if the entry names none, and reports an all-zero code digest if it was started without the launcher', () => {
    expect(started({ HOLDFAST_MEASUREMENT: next }, permitted())).toEqual({
      measurement: next,
      permitted: [],
    });
    expect(started({}, permitted())).toEqual({ measurement: NO_ID, permitted: [] });
  });

  test.each<[string, NodeJS.ProcessEnv, RegExp]>([
    [
      'refuses to run another release',
      { HOLDFAST_MEASUREMENT: other },
      /does not permit the code that this node runs: publish an entry/,
    ],
    [
      'refuses to run from source once the entry names releases',
      {},
      /started from source, and the fleet entry permits measured code only: start it with the launcher/,
    ],
    [
      'refuses an invalid measurement',
      { HOLDFAST_MEASUREMENT: 'ABC' },
      /HOLDFAST_MEASUREMENT is not a measurement/,
    ],
  ])('%s', (_, environment, why) => {
    expect(() => started(environment, permitted(old, next))).toThrow(refused('configuration', why));
  });
});

describe('a node that learns what code the others run', () => {
  let fleet: TestFleet;
  beforeAll(async () => {
    fleet = await TestFleet.make();
  });
  afterAll(() => fleet.close());

  test('warns at their start if the entry does not permit it, and keeps talking to them', async () => {
    fleet.code.set(0, { measurement: next, permitted: [old, next] });
    await fleet.stop(0);
    await fleet.start(0);
    fleet.code.set(1, { measurement: other, permitted: [] });
    await fleet.stop(1);
    await fleet.start(1);
    const seen = async () =>
      (await fleet.service(0).health()).peers.find(({ node }) => node === fleet.idOf(1));
    await vi.waitFor(
      async () => expect(await seen()).toMatchObject({ measurement: other, heardMs: expect.any(Number) }),
      {
        timeout: 20_000,
      },
    );
    expect(fleet.traces).toContainEqual({
      node: 0,
      what: 'peer-runs-other-code',
      fields: { peer: fleet.idOf(1), measurement: other },
    });
    await vi.waitFor(async () => expect((await fleet.service(1).health()).membership).toBe('voting'), {
      timeout: 20_000,
    });
    expect((await fleet.service(0).health()).measurement).toBe(next);
    // The node does not warn of code that the entry does not mention.
    expect(fleet.traces.filter(({ node, what }) => node === 2 && what === 'peer-runs-other-code')).toEqual(
      [],
    );
  });
});
