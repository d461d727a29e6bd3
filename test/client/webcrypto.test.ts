/**
 * Tests that a client, which verifies Ed25519 with WebCrypto ahead of the checks, reaches the same verdict as
 * a node.
 */
import { canonicalize } from '@tufjs/canonical-json';
import { afterEach, expect, test, vi } from 'vitest';
import { memoryTrustStore } from '../../src/client/vault/device-state/trust-store.ts';
import { learnFleet } from '../../src/client/vault/fleet-keys/learn.ts';
import { algorithmsFor } from '../../src/client/vault/fleet-keys/webcrypto.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { requireTrusted, verifyBundleWith } from '../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../src/protocol/trust/verify.ts';
import { NOW_MS, World } from '../protocol/trust/world.ts';

const world = new World();
world.rotate({});
await world.publish();
const { line, entry, proof, roots } = await world.bundle();
const options = world.options();

afterEach(() => {
  vi.restoreAllMocks();
});

test('client and node reach the same verdict whichever signature of a bundle is changed', async () => {
  const signatures = [
    ...`${entry}${proof}${roots.join()}`.matchAll(/(?<=— \S+ .{40}).{20}|(?<="sig":")[0-9a-f]{20}/g),
  ].map(([one]) => one);
  expect(signatures.length).toBeGreaterThan(10);
  for (const one of signatures) {
    const forged = line.replace(one, `${one.startsWith('a') ? 'b' : 'a'}${one.slice(1)}`);
    const { trusted, checks } = verifyBundleWith(forged, options, await algorithmsFor(forged, options));
    expect({ trusted, checks }).toEqual({ trusted: false, checks: verifyBundle(forged, options).checks });
  }
});

test('precomputed signature checks also cover a recovery under expired roots, with or without saved state', async () => {
  const { seenAfter: seen, fleet } = requireTrusted(verifyBundle(line, options));
  const later = {
    ...options,
    seen,
    nowMs: NOW_MS + 36_500 * DAY_MS,
    purpose: { kind: 'recover', fleet: fleet.fleet.id },
  } as const;
  // A client that saw another second root stops at the chain. Without that root it checks the whole bundle.
  const other = world.makeRoot({ version: 2, expires: '2099-01-01T00:00:00Z' }, [
    ...world.operatorRoots,
    ...world.witnessRoots,
  ]);
  const algorithms = await algorithmsFor(line, { ...later, seen: { ...seen, roots: other } });
  for (const one of [later, { ...later, seen: undefined }])
    expect(verifyBundleWith(line, one, algorithms).trusted).toBe(true);
});

test('a forged root costs few verifications, however many signatures it has', async () => {
  const root = JSON.parse(roots.at(-1) ?? '');
  const [{ keyid, sig }] = root.signatures;
  const signatures = Array.from({ length: 128 }, (_, i) => ({
    keyid,
    sig: `${sig.slice(0, 64)}${`${i}`.padStart(4, '0').padEnd(64, '0')}`,
  }));
  const forged = JSON.stringify({ ...JSON.parse(line), roots: [canonicalize({ ...root, signatures })] });
  const verify = vi.spyOn(crypto.subtle, 'verify');
  expect(verifyBundleWith(forged, options, await algorithmsFor(forged, options)).checks[1]).toMatchObject({
    message: expect.stringContaining('does not verify'),
  });
  expect(verify.mock.calls.length).toBeLessThan(100);
});

test("a signature that was not verified in advance with WebCrypto fails the bundle's checks", async () => {
  const { trusted, checks } = verifyBundleWith(line, options, await algorithmsFor('another bundle', options));
  expect(trusted).toBe(false);
  expect(checks[1]).toMatchObject({
    result: 'failed',
    message: expect.stringContaining('not verified ahead'),
  });
});

test('a runtime without Ed25519 verifies in JavaScript', async () => {
  vi.spyOn(crypto.subtle, 'importKey').mockRejectedValue(
    new DOMException('Unrecognized name', 'NotSupportedError'),
  );
  const fetch = async () => new Response(line);
  const learning = learnFleet({
    ...options,
    root: options.roots,
    urls: ['https://node.example'],
    trustStore: memoryTrustStore(),
    clock: () => NOW_MS,
    fetch,
  });
  expect((await learning).verdict.trusted).toBe(true);
});
