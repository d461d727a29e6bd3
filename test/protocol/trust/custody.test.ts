/** What roots and profiles demand of the custody of a fleet's tokens, and what `verify` says of it. */
import { describe, expect, test } from 'vitest';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import type { PublishedCustody } from '../../../src/protocol/fleet/entry.ts';
import { WAIT_SECONDS } from '../../../src/protocol/trust/custody.ts';
import { openRoot } from '../../../src/protocol/trust/root-chain.ts';
import { providerViolation } from '../../../src/protocol/trust/spread.ts';
import type { BundlePolicy } from '../../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../../src/protocol/trust/verify.ts';
import { auditCustody } from '../../../src/transparency/audit/custody.ts';
import { goodFleet, World } from './world.ts';

const fleet = goodFleet();
const { witness: witnessKeys } = openRoot(new World().roots[0]!).sides;
const host = { url: 'https://host.example', endorsement: NO_ID, firmware: NO_ID, simulated: false };

interface Case {
  /** For each node; null if custodians have its PIN. */
  readonly held?: readonly (Partial<PublishedCustody> | null)[];
  readonly isNamed?: boolean;
  readonly isSoftware?: boolean;
  readonly policy?: Partial<BundlePolicy>;
}

async function judge({ held = [], isNamed = true, isSoftware = false, policy }: Case) {
  const world = new World();
  const custody = fleet.nodes.flatMap(({ sealingKey, identityKey }, i): PublishedCustody[] => {
    const usual = {
      storage: isSoftware ? 'disk' : 'hsm',
      witness: witnessKeys[0]!,
      waitSeconds: WAIT_SECONDS,
    };
    const own = { sealingKey, host: { ...host, attestationKey: identityKey }, waysBack: [] };
    return held[i] === null ? [] : [{ ...usual, ...own, ...held[i] } as PublishedCustody];
  });
  const nodes = fleet.nodes.map((node) => ({ ...node, token: { ...node.token, simulated: isSoftware } }));
  const root = isNamed ? world.rotate({ custody: [fleet.id] }) : world.roots[0]!;
  const keys = { cosigners: [world.cosigners[0]!.vkey.text], releaseKey: world.release[0]!.vkey.text };
  const sealed = {
    ...keys,
    version: 1,
    origin: world.log.vkey.name,
    threshold: 1,
    vendorRoots: [],
    isAdopted: false,
  };
  const { entry } = await world.publish({ fleets: [{ ...fleet, nodes, custody, policy: sealed }] });
  const { line } = await world.bundle();
  const failed = (purpose: Parameters<typeof verifyBundle>[1]['purpose']) =>
    verifyBundle(
      line,
      world.options({ purpose, policy: { minCosigners: 1, allowSimulated: false, ...policy } }),
    )
      .checks.filter(({ result }) => result === 'failed')
      .map(({ name }) => name);
  const [found] = auditCustody(entry.fleets[0]!, openRoot(root));
  return {
    register: failed({ kind: 'register' }),
    recover: failed({ kind: 'recover', fleet: entry.fleets[0]!.fleet.id }),
    audit: `${found?.result}: ${found?.message}`,
  };
}

describe('a root that requires TPM custody', () => {
  test('accepts a fleet in which only TPMs keep the HSM PINs', async () => {
    expect(await judge({ policy: { custody: 'tpm' } })).toEqual({
      ...{ register: [], recover: [] },
      audit: expect.stringMatching(/^good: .*TPMs keep all PINs/),
    });
  });

  const OPEN = [
    ['custodians', null],
    ['a PIN that people know', { waysBack: ['pin'] }],
    ['a security officer', { waysBack: ['officer'] }],
    ['copies or clones', { waysBack: ['copies'] }],
    ['an image after only', { waitSeconds: WAIT_SECONDS - 1 }],
  ] as const;
  test.for(OPEN)(
    'blocks registrations, but not recoveries, if any one token can be opened by %s',
    async ([message, one]) => {
      for (const at of [0, 1, 2])
        expect(
          await judge({ held: [0, 1, 2].map((i) => (i === at ? one : {})) as Case['held'] & {} }),
        ).toEqual({
          ...{ register: ['fleet'], recover: [] },
          audit: expect.stringMatching(`^noted: .*node-${at + 1} by ${message}`),
        });
    },
  );

  test('refuses a fleet that it does not list', async () => {
    const world = new World();
    world.rotate({ custody: [goodFleet(3, 21).id] });
    await world.publish();
    const { checks } = verifyBundle((await world.bundle()).line, world.options());
    expect(checks.find(({ name }) => name === 'fleet')?.message).toMatch(/does not name this fleet/);
  });
});

test('a profile that requires TPM custody blocks registrations even if the root does not require it', async () => {
  expect(await judge({ isNamed: false })).toMatchObject({
    register: [],
    audit: expect.stringMatching(/^noted.*does not demand/),
  });
  expect(await judge({ isNamed: false, policy: { custody: 'tpm' } })).toMatchObject({
    register: ['fleet'],
    recover: [],
  });
});

test('verify reports a node whose next system image would be announced in another transparency log', async () => {
  expect((await judge({ held: [{ witness: NO_ID }] })).audit).toMatch(
    /^noted.*node-1 by an image in another/,
  );
});

describe('a fleet without an HSM', () => {
  const allowed = { isSoftware: true, policy: { allowTpmOnly: true } };
  const softwareTpm = { host: { ...host, attestationKey: fleet.nodes[0]!.identityKey, simulated: true } };

  test('is accepted if the profile allows it', async () => {
    expect(await judge(allowed)).toMatchObject({ register: [], recover: [] });
  });

  test.for<[string, Case]>([
    ['the profile does not allow it', { isSoftware: true }],
    ['the root does not name it', { ...allowed, isNamed: false }],
    ['a TPM is simulated', { ...allowed, held: [softwareTpm] }],
    ['a software token is outside the appliance', { ...allowed, held: [{}, {}, { storage: 'hsm' }] }],
    ['custodians have a token', { ...allowed, held: [{}, null] }],
  ])('counts as simulated if %s', async ([, one]) => {
    expect((await judge(one)).recover).toEqual(['simulated']);
  });
});

test('registrations are blocked if one provider runs the TPMs of a majority of nodes, counting spares and any spelling', async () => {
  expect((await judge({ held: [{ provider: 'Cloud' }, { provider: 'Other' }] })).register).toEqual([]);
  expect((await judge({ held: [{ provider: 'Cloud' }, {}, { provider: 'CLOUD' }] })).register).toEqual([
    'spread',
  ]);
  expect(providerViolation([['a', 'a'], ['b'], [undefined]], 2)).toBeUndefined();
  expect(providerViolation([['a', 'b'], ['b'], [undefined]], 2)?.evidence).toEqual({ provider: 'b' });
});
