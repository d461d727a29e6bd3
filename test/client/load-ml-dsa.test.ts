/**
 * Tests that a client loads ML-DSA-44 only for a bundle that needs it, and trusts no such cosignature without
 * it.
 */
import { generateKeyPairSync, sign } from 'node:crypto';
import { afterEach, expect, test, vi } from 'vitest';
import { memoryTrustStore } from '../../src/client/vault/device-state/trust-store.ts';
import { learnFleet } from '../../src/client/vault/fleet-keys/learn.ts';
import { concatBytes, utf8 } from '../../src/protocol/base/bytes.ts';
import { parseCheckpoint } from '../../src/protocol/tlog/checkpoint.ts';
import { u64 } from '../../src/protocol/tlog/cosignature-format.ts';
import { formatNote, parseNote } from '../../src/protocol/tlog/note.ts';
import { formatProof, parseProof } from '../../src/protocol/tlog/proof.ts';
import { ML_DSA_COSIGNATURE_KEY, makeVkey } from '../../src/protocol/tlog/vkey.ts';
import { makeBundle } from '../../src/protocol/trust/bundle.ts';
import { verifyBundle } from '../../src/protocol/trust/verify.ts';
import { NOW_MS, World } from '../protocol/trust/world.ts';
import { refused } from '../refusal.ts';

const ML_DSA = '../../src/protocol/tlog/ml-dsa.ts';
const { publicKey, privateKey } = generateKeyPairSync('ml-dsa-44');
const key = new Uint8Array(publicKey.export({ format: 'der', type: 'spki' }).subarray(-1312));
const vkey = makeVkey('lattice.example', ML_DSA_COSIGNATURE_KEY, key);

// The pinned root does not name this cosigner. The client learns of it from the bundle.
const world = new World();
world.rotate({ cosigners: [vkey.text, world.cosigners[0]!.vkey.text] });
await world.publish();
const classical = (await world.bundle()).line;

/** A newer bundle whose only cosigner signs with ML-DSA-44. */
async function cosigned(signer = privateKey): Promise<string> {
  const {
    entry,
    roots,
    proof: text,
  } = await world.bundle({ cosigners: [world.witness, world.operator], cosignedAtMs: NOW_MS });
  const proof = parseProof(text);
  const note = parseNote(proof.checkpoint);
  const { origin, size, root } = parseCheckpoint(note.text);
  const named = (name: string) => concatBytes(Uint8Array.of(name.length), utf8(name));
  const time = u64(NOW_MS / 1000);
  const message = concatBytes(
    utf8('subtree/v1\n\0'),
    named(vkey.name),
    time,
    named(origin),
    u64(0),
    u64(size),
    root,
  );
  const line = {
    name: vkey.name,
    keyId: vkey.keyId,
    signature: concatBytes(time, sign(null, message, signer)),
  };
  const checkpoint = formatNote({ text: note.text, signatures: [...note.signatures, line] });
  return makeBundle({ entry, roots, proof: formatProof({ ...proof, checkpoint }) }).line;
}

/** Runs `learnFleet` against one node for each bundle. */
function learn(bundles: readonly string[], trustStore = memoryTrustStore()) {
  const { roots: root, policy, purpose } = world.options();
  const urls = bundles.map((_, i) => `https://node-${i}.example`);
  const fetch = async (url: string) => new Response(bundles[urls.indexOf(new URL(url).origin)]);
  return learnFleet({ root, urls, policy, purpose, trustStore, fetch, clock: () => NOW_MS });
}

afterEach(() => {
  vi.doUnmock(ML_DSA);
});

test('an ML-DSA-44 cosignature counts towards the threshold for clients, as it does for nodes', async () => {
  const bundle = await cosigned();
  const learned = await learn([bundle]);
  expect(learned.requireRegistering().bundle.line).toBe(bundle);
  expect(learned.verdict.checks).toEqual(verifyBundle(bundle, world.options()).checks);
});

test('an ML-DSA-44 cosignature also counts in a bundle that a node sends later in the session', async () => {
  const [bundle, trustStore] = [await cosigned(), memoryTrustStore()];
  await (await learn([classical], trustStore)).hear(bundle, 'a node');
  expect((await trustStore.load())?.bundle).toBe(bundle);
});

test('a bundle is refused if its ML-DSA-44 cosignature is by another key', async () => {
  const forged = await cosigned(generateKeyPairSync('ml-dsa-44').privateKey);
  await expect(learn([forged])).rejects.toThrow(/third-parties.*does not verify/);
});

test('a client that cannot load ML-DSA-44 refuses only the bundles that need it', async () => {
  const load = vi.fn(() => Promise.reject(new Error('the page is offline')));
  vi.doMock(ML_DSA, load);
  await learn([classical]);
  expect(load).not.toHaveBeenCalled();
  const bundle = await cosigned();
  await expect(learn([bundle])).rejects.toEqual(refused('unreachable', 'did not load'));
  expect((await learn([bundle, classical])).trusted.bundle.line).toBe(classical);
});
