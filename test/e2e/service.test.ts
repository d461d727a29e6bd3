/**
 * Three fleets of an operator are one service. Each takes its share of the accounts, and people
 * find their own.
 */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Secret } from '#protocol/base';
import { parseEntry } from '#protocol/fleet';
import { PASSCODE } from '#protocol/registration';
import type { FleetEntry, Id } from '../../src/client/index.ts';
import { nativeArgon2id } from '../../src/client/platforms/node/argon2id.ts';
import { fetchWith } from '../../src/client/platforms/node/index.ts';
import { memoryPendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { findFleet } from '../../src/client/vault/low-level/find-fleet.ts';
import { VaultClient } from '../../src/client/vault/low-level/vault-client.ts';
import { normalisePasscode } from '../../src/client/vault/passcode/passcode.ts';
import { systemRandom } from '../../src/protocol/base/ports.ts';
import { QUICK, TestFleet } from './fleet.ts';

const BUSY_MS = 400_000;
const RIGHT = normalisePasscode('271828');

describe('three fleets as one service', () => {
  let fleets: readonly TestFleet[];
  let web: ReturnType<typeof fetchWith>;
  beforeAll(async () => {
    fleets = await TestFleet.service();
    web = fetchWith(fleets.map(({ profile }) => readFileSync(profile.caFile, 'utf8')).join('\n'));
  }, BUSY_MS);
  afterAll(async () => {
    await web?.close();
    await Promise.all(fleets?.map((fleet) => fleet.down()) ?? []);
  });

  /** A device of this person that knows no backup, and the fleets that it asked. */
  async function device(user: string, entry: FleetEntry = fleets[0]!.entry) {
    const asked = new Set<Id>();
    const fetch: typeof web.fetch = (url, init) => {
      const at = entry.fleets.find(({ nodes }) => nodes.some((node) => url.startsWith(node.url)));
      if (at !== undefined) asked.add(at.fleet.id);
      return web.fetch(url, init);
    };
    const login = await fleets[0]!.login(user);
    return {
      asked,
      options: {
        entry,
        allowSimulated: true,
        ...login,
        pendingStore: memoryPendingStore(),
        fetch,
        argon2id: nativeArgon2id,
      },
    };
  }

  /** The operator's next entry, in which only this fleet takes new accounts. */
  function onlyInto(open: Id): FleetEntry {
    const entry = JSON.parse(fleets[0]!.entry.line) as { fleets: { id: Id }[] };
    return parseEntry(
      JSON.stringify({
        ...entry,
        fleets: entry.fleets.map((one) => ({ ...one, weight: one.id === open ? 1 : 0 })),
      }),
    );
  }

  const secret = systemRandom(32);
  /** One person in each fleet. */
  const people = new Map<Id, string>();
  async function recovers(user: string, fleet: Id, entry?: FleetEntry): Promise<number> {
    const { options, asked } = await device(user, entry);
    expect(await findFleet(options)).toBe(fleet);
    const among = asked.size;
    const recovered = await new VaultClient({ ...options, fleet }).recover(PASSCODE, RIGHT);
    expect(recovered).toMatchObject({ kind: 'opened', opened: { secret } });
    return among;
  }

  test(
    'new accounts are spread over all three fleets, and a new device asks only the fleet that has its account',
    async () => {
      for (let i = 0; people.size < 3; i += 1) {
        const { options } = await device(`person-${i}`);
        const fleet = await findFleet(options);
        if (people.has(fleet)) continue;
        const deposited = await new VaultClient({ ...options, fleet }).deposit(
          PASSCODE,
          new Secret(secret),
          RIGHT,
          QUICK,
        );
        expect(deposited).toMatchObject({ kind: 'deposited' });
        people.set(fleet, `person-${i}`);
      }
      for (const [fleet, user] of people) expect(await recovers(user, fleet)).toBe(1);
    },
    BUSY_MS,
  );

  test(
    'an account cannot be created again in a second fleet',
    async () => {
      const [[, user], [other]] = [...people] as [[Id, string], [Id, string]];
      const { options } = await device(user);
      const thief = new VaultClient({ ...options, fleet: other });
      const refused = await thief.deposit(PASSCODE, new Secret(systemRandom(32)), RIGHT, QUICK);
      expect(refused).toMatchObject({
        kind: 'refused',
        refusals: Array.from({ length: 3 }, () => ({ refusal: { refused: 'held-elsewhere' } })),
      });
    },
    BUSY_MS,
  );

  test(
    'people find their fleet after the weights changed, and while the fleet that takes new accounts is down',
    async () => {
      const [open, ...others] = [...people.keys()] as [Id, Id, Id];
      await fleets[fleets[0]!.entry.fleets.findIndex(({ fleet }) => fleet.id === open)]!.kill(1, 2, 3);
      for (const fleet of others) expect(await recovers(people.get(fleet)!, fleet, onlyInto(open))).toBe(3);
    },
    BUSY_MS,
  );
});
