/** A root's threshold of cosigners: what it demands of registrations, and that it demands nothing of recoveries. */

import { canonicalize } from '@tufjs/canonical-json';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { loadFleetKeys, memoryTexts } from '../../../src/client/index.ts';
import { storesIn } from '../../../src/client/vault/device-state/stores.ts';
import { parseProfile } from '../../../src/client/vault/fleet-keys/profile.ts';
import { checkBundle } from '../../../src/node/core/fleet/bundle-check.ts';
import { Publication, type PublicationDependencies } from '../../../src/node/core/fleet/publication.ts';
import type { Id } from '../../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../../src/protocol/base/durations.ts';
import { verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import { cosign } from '../../../src/protocol/tlog/cosignature.ts';
import { consistencyProof } from '../../../src/protocol/tlog/merkle-tree.ts';
import { formatNote, parseNote } from '../../../src/protocol/tlog/note.ts';
import { formatProof, parseProof } from '../../../src/protocol/tlog/proof.ts';
import { makeBundle } from '../../../src/protocol/trust/bundle.ts';
import { isNewer } from '../../../src/protocol/trust/bundle-rank.ts';
import { FRESHNESS_MS } from '../../../src/protocol/trust/log-checks.ts';
import { parseRoot } from '../../../src/protocol/trust/root.ts';
import { verifyBundle } from '../../../src/protocol/trust/verify.ts';
import { auditBundle } from '../../../src/transparency/audit/bundle.ts';
import { reportOf } from '../../../src/transparency/audit/report.ts';
import {
  EMPTY_TREE,
  formatAddCheckpoint,
  parseAddCheckpoint,
  refusalOf,
} from '../../../src/transparency/witness/cosigner/add-checkpoint.ts';
import { cosignatureKey } from '../tlog/keys.ts';
import { goodFleet, NOW_MS, World } from './world.ts';

const COSIGNERS = Array.from({ length: 6 }, (_, i) => cosignatureKey(`cosigner-${i}.example`));
const FLEET = goodFleet().id as Id;

/** A world whose first root names so many cosigners. */
function worldOf(count: number, cosignerMajority = true): World {
  const world = new World();
  const cosigners = COSIGNERS.slice(0, count).map(({ vkey }) => vkey.text);
  world.roots[0] = world.makeRoot({ cosigners, cosignerMajority }, [
    ...world.operatorRoots,
    ...world.witnessRoots,
  ]);
  return world;
}

/** @param ages in days, for each cosigner; null for one that did not sign */
async function bundleOf(
  world: World,
  ages: readonly (number | null)[],
  cosignedAtMs = NOW_MS,
): Promise<string> {
  const bundle = await world.bundle({ cosigners: [world.witness, world.operator], cosignedAtMs });
  const proof = parseProof(bundle.proof);
  const { text, signatures } = parseNote(proof.checkpoint);
  const lines = await Promise.all(
    COSIGNERS.flatMap(({ vkey, sign }, i) => {
      const age = ages[i] ?? null;
      return age === null ? [] : cosign(text, vkey, (NOW_MS - age * DAY_MS) / 1000, sign);
    }),
  );
  const checkpoint = formatNote({ text, signatures: [...signatures, ...lines] });
  return makeBundle({ ...bundle, proof: formatProof({ ...proof, checkpoint }) }).line;
}

const atNode = (world: World, bundle: string) =>
  checkBundle(
    bundle,
    { root: world.roots[0]!, minCosigners: 1, freshnessMs: FRESHNESS_MS, verify: verifyP256 },
    'offered',
    FLEET,
    NOW_MS,
  );

test('a registration needs a majority of fresh cosignatures, a recovery needs one, and nodes know when freshness ends', async () => {
  const ages = fc.array(fc.option(fc.integer({ min: 0, max: 20 }), { freq: 3 }), {
    minLength: 1,
    maxLength: 6,
  });
  await fc.assert(
    fc.property(ages, fc.boolean(), async (ages, hasThreshold) => {
      const world = worldOf(ages.length, hasThreshold);
      await world.publish();
      const bundle = await bundleOf(world, ages);
      const signed = ages.filter((age) => age !== null).sort((a, b) => a - b);
      const deciding = signed[hasThreshold ? Math.floor(ages.length / 2) : 0];

      expect(verifyBundle(bundle, world.options()).trusted).toBe(deciding !== undefined && deciding <= 14);
      const recovery = verifyBundle(bundle, world.options({ purpose: { kind: 'recover', fleet: FLEET } }));
      expect(recovery.trusted).toBe(signed.length > 0);
      if ((signed[0] ?? 99) > 14) return;
      expect(recovery.checks.filter(({ result }) => result !== 'passed')).toEqual([]);
      expect(atNode(world, bundle).bundle.freshUntilMs).toBe(
        deciding === undefined ? 0 : NOW_MS + (14 - deciding) * DAY_MS,
      );
    }),
    { numRuns: 60 },
  );
});

test('no device can register if two honest cosigners were shown different logs', async () => {
  /** Entry 1 is common. Entry 2 names the fleet whose keys begin at `from`. */
  async function registersWith(from: number, cosigner: number, hasThreshold: boolean) {
    const world = worldOf(2, hasThreshold);
    const second =
      from === 1 ? [goodFleet()] : [{ ...goodFleet(), state: 'retiring' as const }, goodFleet(3, from)];
    let latest = EMPTY_TREE;
    for (const fleets of [[goodFleet()], second]) {
      await world.publish({ fleets });
      const proof = await consistencyProof(latest.size, world.tree.size, world.tree.read);
      const request = parseAddCheckpoint(
        formatAddCheckpoint(latest.size, proof, await world.checkpoint({ cosigners: [] })),
      );
      expect(
        refusalOf(request, { origin: world.log.vkey.name, vkeys: [world.log.vkey] }, latest),
      ).toBeUndefined();
      latest = request.checkpoint;
    }
    const bundle = await bundleOf(world, cosigner === 0 ? [0] : [null, 0]);
    const { learned } = await loadFleetKeys({
      profile: parseProfile({ tenant: 'example', root: world.roots[0], urls: ['https://node.example'] }),
      stores: storesIn(memoryTexts()),
      fleet: 'active',
      clock: () => NOW_MS,
      fetch: async () => new Response(bundle),
    });
    return learned?.requireRegistering().fleet.fleet.id;
  }
  expect(await registersWith(1, 0, false)).not.toBe(await registersWith(21, 1, false));
  await expect(registersWith(1, 0, true)).rejects.toMatchObject({ evidence: { check: 'third-parties' } });
  await expect(registersWith(21, 1, true)).rejects.toMatchObject({ evidence: { check: 'third-parties' } });
});

test("a policy can demand more than the root's threshold, but not fewer", async () => {
  const world = worldOf(3);
  await world.publish();
  const registers = async (minCosigners: number, ages: number[]) =>
    verifyBundle(
      await bundleOf(world, ages),
      world.options({ policy: { minCosigners, allowSimulated: false } }),
    ).trusted;
  expect([await registers(0, [0]), await registers(0, [0, 0]), await registers(3, [0, 0])]).toEqual([
    false,
    true,
    false,
  ]);
});

test.each(['minCosigners', 'thirdParties'])('a profile demands more cosigners with %s', async (key) => {
  const world = worldOf(3);
  await world.publish();
  const bundle = await bundleOf(world, [0, 0]);
  const load = (count: number) =>
    loadFleetKeys({
      profile: parseProfile({
        tenant: 'example',
        root: world.roots[0],
        urls: ['https://node.example'],
        [key]: count,
      }),
      stores: storesIn(memoryTexts()),
      clock: () => NOW_MS,
      fetch: async () => new Response(bundle),
    });
  expect((await load(2)).learned).toBeDefined();
  await expect(load(3)).rejects.toThrow('cosign');
});

test('a bundle whose cosigner majority is fresh ranks as newer than one whose majority is old', async () => {
  const world = worldOf(3);
  await world.publish();
  const [mixed, fresh] = [await bundleOf(world, [0, 20, 20]), await bundleOf(world, [0, 0, 20])];
  expect(isNewer(atNode(world, fresh).rank, atNode(world, mixed).rank)).toBe(true);
});

/** A node that serves the bundle of a majority from yesterday. */
async function servingMajority(world: World, clock = () => NOW_MS) {
  await world.publish();
  const kept = await bundleOf(world, [1, 1, 1], NOW_MS - DAY_MS);
  return Publication.open({
    fleet: FLEET,
    store: { bundle: async () => kept, keepBundle: async () => undefined },
    clock,
    policy: { root: world.roots[0]!, minCosigners: 1, freshnessMs: FRESHNESS_MS, verify: verifyP256 },
  } as unknown as PublicationDependencies);
}

test.each([[[0]], [[0, 13, 13]]])(
  'a node refuses a bundle whose cosignatures would expire for registrations sooner than those it serves (ages: %j)',
  async (ages) => {
    const world = worldOf(3);
    const node = await servingMajority(world);
    await expect(node.offer(await bundleOf(world, ages))).rejects.toMatchObject({ code: 'superseded' });
    expect(await node.offer(await bundleOf(world, [0, 1, 1]))).toBe(true);
  },
);

test('a node accepts a bundle with one cosigner once its own is stale, or if the bundle has a newer root or entry', async () => {
  const lapsed = worldOf(3);
  const laterMs = NOW_MS + FRESHNESS_MS;
  const late = await servingMajority(lapsed, () => laterMs);
  expect(await late.offer(await bundleOf(lapsed, [-14], laterMs))).toBe(true);
  const cosigners = COSIGNERS.slice(0, 3).map(({ vkey }) => vkey.text);
  for (const next of ['root', 'entry']) {
    const world = worldOf(3);
    const node = await servingMajority(world);
    await (next === 'root' ? world.rotate({ cosigners, cosignerMajority: true }) : world.publish());
    expect(await node.offer(await bundleOf(world, [0]))).toBe(true);
  }
});

test.each([0, 1, 2, 5, '3', 2.5])(
  'a root of four cosigners with the threshold %j is refused',
  (threshold) => {
    const text = worldOf(4).roots[0]!.replace('_threshold":3', `_threshold":${JSON.stringify(threshold)}`);
    expect(() => parseRoot(text)).toThrow(/threshold|canonical/);
  },
);

test('the cosigner threshold adds one top-level field to the root, and changes nothing that released clients parse', () => {
  const signedOf = (hasThreshold: boolean) => JSON.parse(worldOf(3, hasThreshold).roots[0]!).signed;
  const { holdfast_cosigner_threshold: threshold, ...rest } = signedOf(true);
  expect([threshold, canonicalize(rest)]).toEqual([2, canonicalize(signedOf(false))]);
});

test.each([
  [true, [0, 0], 'good', /2 of 3 cosigners signed.*needs 2 of the 3/],
  [true, [0], 'unknown', /needs 2 of the 3 cosigners, and a recovery needs one/],
  [true, [], 'bad', /Too few cosigners/],
  [false, [0], 'good', /any one of its 3 cosigners.*different logs/],
])(
  'an audit reports how many cosigners the root requires (threshold set: %s, cosignature ages: %j)',
  async (hasThreshold, ages, outcome, message) => {
    const world = worldOf(3, hasThreshold);
    await world.publish();
    const { findings } = auditBundle(await bundleOf(world, ages), world.options());
    expect(reportOf(findings, []).outcome).toBe(outcome);
    expect(findings.find(({ name }) => name === 'third-parties')?.message).toMatch(message);
  },
);
