/** An upgrade passes the PIN to an image that has waited in the witnessed log. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { requireWaited, type Terms } from '../../../src/node/appliance/terms.ts';
import { type Id, toBase64url } from '../../../src/protocol/base/bytes.ts';
import { formatNote, parseNote } from '../../../src/protocol/tlog/note.ts';
import { formatProof, parseProof } from '../../../src/protocol/tlog/proof.ts';
import { makeBundle, parseBundle } from '../../../src/protocol/trust/bundle.ts';
import { WAIT_SECONDS } from '../../../src/protocol/trust/custody.ts';
import { cosignatureKey } from '../../protocol/tlog/keys.ts';
import { type BundleFaults, goodFleet, NOW_MS, rootKey, World } from '../../protocol/trust/world.ts';
import { refusalText } from '../../refusal.ts';

const [IMAGE, OTHER] = ['a', 'b'].map((digit) => digit.repeat(64)) as [Id, Id];
const WEEK_MS = WAIT_SECONDS * 1000;

async function logged(witness = rootKey('witness 1')) {
  const world = new World();
  world.roots[0] = world.makeRoot({ witnessRootKeys: [witness.publicKey] }, [
    ...world.operatorRoots,
    witness,
  ]);
  const { entry } = await world.publish();
  await world.publish({ fleets: [{ ...goodFleet(), waiting: [IMAGE] }] });
  const terms: Terms = {
    ...{ entry: entry.line, releaseKey: '', makers: [], waitSeconds: WAIT_SECONDS },
    witnessRootKey: toBase64url(rootKey('witness 1').publicKey),
  };
  const at = async (afterMs: number, faults: BundleFaults = {}) =>
    (await world.bundle({ cosignedAtMs: NOW_MS + afterMs, ...faults })).line;
  const verdict = (first: string, last: string, image = IMAGE, root = world.roots[0]!) =>
    refusalText(() => requireWaited(image, { root, first, last }, terms));
  return { world, at, verdict };
}

test('an image passes exactly if the cosignatures are a week apart, whenever they were made', async () => {
  const { at, verdict } = await logged();
  const seconds = fc.integer({ min: -1e8, max: 1e8 });
  await fc.assert(
    fc.asyncProperty(seconds, fc.oneof(fc.constantFrom(-1, 0, 1), seconds), async (start, late) => {
      const found = verdict(await at(start * 1000), await at((start + late) * 1000 + WEEK_MS));
      expect(found).toMatch(late >= 0 ? 'accepted' : 'has not waited long enough');
    }),
    {
      numRuns: 15,
      examples: [
        [0, -1],
        [0, 0],
      ],
    },
  );
});

test("the witness's clock and that of one and the same third party must both show the week", async () => {
  const { world, at, verdict } = await logged();
  const { witness, operator, thirdParties } = world;
  const last = await at(WEEK_MS);
  for (const cosigners of [
    [operator],
    [operator, witness],
    [operator, thirdParties[0]!],
    [operator, witness, thirdParties[1]!],
    [operator, witness, cosignatureKey('stranger.example')],
  ])
    expect(verdict(await at(0, { cosigners }), last)).toMatch(/^release-refused: .*not waited/);
  expect(verdict(await at(0), await at(WEEK_MS, { cosigners: [operator, witness] }))).toMatch(
    /^untrusted-bundle/,
  );
});

test('a cosignature with a changed time counts for nothing', async () => {
  const { at, verdict } = await logged();
  const last = await at(WEEK_MS);
  const bundle = parseBundle(last);
  const proof = parseProof(bundle.proof);
  const note = parseNote(proof.checkpoint);
  // A cosignature begins with its time, in eight bytes.
  for (const { signature } of note.signatures.slice(1)) signature.fill(0, 0, 5);
  const backdated = makeBundle({ ...bundle, proof: formatProof({ ...proof, checkpoint: formatNote(note) }) });
  expect(verdict(backdated.line, last)).toMatch(/^not-signed/);
});

test('the entry must list the image, and be the newest for the whole week', async () => {
  const { world, at, verdict } = await logged();
  const [first, last] = [await at(0), await at(WEEK_MS)];
  expect(verdict(first, last, OTHER)).toMatch('does not list this image');
  expect(verdict(await at(0, { size: 1 }), last)).toMatch('was not the newest');
  await world.publish();
  expect(verdict(first, await at(WEEK_MS, { index: 1 }))).toMatch('was not the newest');
  expect(verdict(await at(0, { index: 1 }), await at(WEEK_MS, { index: 1 }))).toMatch('was not the newest');
  // A spare that was switched off is upgraded later.
  expect(verdict(first, last)).toBe('accepted');
});

test('the image of another fleet in that log does not pass', async () => {
  const { world, at, verdict } = await logged();
  await world.publish({ fleets: [goodFleet(), { ...goodFleet(3, 21), waiting: [OTHER] }] });
  expect(verdict(await at(0), await at(WEEK_MS), OTHER)).toMatch('does not list this image');
});

test("a log under a root of the operator's own does not count", async () => {
  const own = await logged(rootKey('the operator as a witness'));
  expect(own.verdict(await own.at(0), await own.at(WEEK_MS))).toMatch(
    /^not-allowed: .*not signed by the witness/,
  );
  // The witness's side has a second key, which may be the operator's.
  const { world, at, verdict } = await logged();
  expect(verdict(await at(0), await at(WEEK_MS), IMAGE, new World().roots[0])).toMatch(/^not-allowed/);
  expect(verdict(await at(0), await at(WEEK_MS), IMAGE, world.roots[0])).toBe('accepted');
});
