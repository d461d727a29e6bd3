/**
 * Tests that no entry, root or cosigner lapses unnoticed, and the publishing of hardware tokens and of one
 * company's fleet.
 */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { memoryTrustStore } from '../../src/client/vault/device-state/trust-store.ts';
import { learnFleet } from '../../src/client/vault/fleet-keys/learn.ts';
import { withAttestations } from '../../src/operator/publish/attestations.ts';
import { publish, refresh } from '../../src/operator/publish/publish.ts';
import { spkiOf } from '../../src/platform/x509.ts';
import { fromBase64url } from '../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';
import { hash } from '../../src/protocol/statements/signed.ts';
import { parseRoot } from '../../src/protocol/trust/root.ts';
import { requireTrusted } from '../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../src/protocol/trust/verify.ts';
import { auditBundle } from '../../src/transparency/audit/bundle.ts';
import { Replay } from '../../src/transparency/audit/replay.ts';
import { publicKey } from '../protocol/fleet/entries.ts';
import { planned, TestOperator } from './in-process-context.ts';

let at: TestOperator;
beforeEach(() => {
  at = new TestOperator();
  at.cosigners = [at.world.witness, ...at.world.cosigners];
});
afterEach(() => at.remove());

const options = () => at.world.options({ nowMs: at.nowMs });
const trusted = () => requireTrusted(verifyBundle(at.state.bundle!, options()));
const refusal = (message: RegExp) => ({ code: 'configuration', message: expect.stringMatching(message) });
function refreshAfter(days: number) {
  at.nowMs += days * DAY_MS;
  return refresh(at.context);
}

test('refresh warns 60 days before the entry expires, and advises publishing both before and after the expiry', async () => {
  await publish(at.context);
  expect((await refreshAfter(119)).warnings).toEqual([]);
  expect(await refreshAfter(2)).toMatchObject({
    validUntil: '2026-12-12T12:00:00Z',
    warnings: [expect.stringMatching(/^the entry ends on 2026-12-12.*holdfast operator publish --renew/)],
  });
  await expect(refreshAfter(60)).rejects.toMatchObject(refusal(/ended on 2026-12-12.*operator publish/));
  expect(await publish(at.context)).toMatchObject({ sequence: 2, warnings: [] });
});

test('publishing warns 90 days before the root expires, and signs no entry afterwards', async () => {
  at.nowMs = Date.parse('2027-11-01');
  expect((await publish(at.context)).warnings).toEqual([
    expect.stringMatching(/^the root ends on 2028-01-01/),
  ]);
  await expect(refreshAfter(61)).rejects.toMatchObject(refusal(/root ended.*next root/));
  await expect(publish(at.context, { renew: true })).rejects.toMatchObject(refusal(/root ended/));
  expect(at.world.leaves).toHaveLength(1);
});

test('a new device can recover but not register after the cosignatures, entry and root have expired', async () => {
  await publish(at.context);
  const learned = await learnFleet({
    root: at.world.roots[0]!,
    urls: ['https://node.example'],
    policy: { minCosigners: 1, allowSimulated: false },
    trustStore: memoryTrustStore(),
    purpose: { kind: 'recover', fleet: 'active' },
    fetch: async () => new Response(at.state.bundle),
    clock: () => Date.parse('2029-01-01'),
  });
  expect(learned.trusted.fleet.fleet.id).toBe(planned().id);
  expect(learned.stale.map(({ name }) => name)).toEqual(['roots', 'validity', 'freshness']);
  expect(() => learned.requireRegistering()).toThrow(/roots have expired/);
});

test('refresh renews the entry if no custodians are needed, publishes no change, and tolerates an unreachable node', async () => {
  at.isReleaseUnattended = true;
  await publish(at.context);
  expect(await refreshAfter(80)).toMatchObject({ sequence: 1 });
  at.fleets = [{ ...planned(), weight: 5 }];
  expect(await refreshAfter(20)).toMatchObject({ sequence: 1, warnings: [] });
  at.fleets = [planned()];
  at.unreachable.add(planned().nodes[1]!.url);
  expect(await refreshAfter(20)).toMatchObject({
    sequence: 1,
    warnings: expect.arrayContaining([expect.stringMatching(/not renewed: node-2/)]),
  });
  trusted();
  at.unreachable.clear();
  expect(await refreshAfter(7)).toMatchObject({ sequence: 2, admitted: true, warnings: [] });
});

test('the witness admits an entry with the longest validity that the configuration allows', async () => {
  await publish({ ...at.context, validDays: 400 });
  expect(trusted().entry.validUntil - trusted().entry.validFrom).toBe(400 * DAY_MS);
});

test('a missing cosigner is reported, whether or not enough others cosign', async () => {
  at.cosigners.pop();
  expect((await publish(at.context)).warnings).toEqual([expect.stringContaining('fourth.example.com')]);
  at.cosigners.pop();
  await expect(refresh(at.context)).rejects.toThrow('cosigner third.example.net or fourth.example.com');
});

function runBy(...operators: string[]): void {
  const nodes = planned().nodes.map((node, i) => ({ ...node, operator: operators[i]! }));
  at.fleets = [{ ...planned(), nodes }];
}
const spread = () => auditBundle(at.state.bundle!, options()).findings.find(({ name }) => name === 'spread');

test('a fleet of one company is published only under a root that allows it, and audits note that', async () => {
  runBy('Acme', 'Acme', 'Acme');
  await expect(publish(at.context)).rejects.toMatchObject(refusal(/next root with "spread": "regions"/));
  at.world.rotate({ spread: 'regions' });
  await publish(at.context);
  trusted();
  expect(spread()).toMatchObject({
    result: 'noted',
    message: expect.stringMatching(/own claims, 3 nodes are in 3 regions\. One organisation, Acme, runs 3/),
  });
  const replayed = (roots: readonly string[]) => {
    const replay = new Replay(roots.map(parseRoot), verifyP256);
    replay.add(0, at.world.leaves[0]!.leaf);
    return replay.findings.map(({ result }) => result);
  };
  expect([replayed(at.world.roots), replayed(at.world.roots.slice(0, 1))]).toEqual([['good'], ['bad']]);
  at.fleets = [{ ...planned(), nodes: planned().nodes.map((node) => ({ ...node, region: 'here' })) }];
  await expect(publish(at.context)).rejects.toMatchObject(refusal(/one region/));
});

test.each([
  [['Acme 1', 'Acme 2', 'Acme 3'], 'noted', 'Acme 1, Acme 2, Acme 3 read like one organisation'],
  [['Acme A', 'Initech', 'ACME-B'], 'noted', 'It runs 2 of them'],
  [['Acme', 'Initech', 'Globex'], 'good', "By the operator's own claims"],
])(
  'an audit rates the distribution of nodes over the operators %j as %s',
  async (operators, result, words) => {
    runBy(...operators);
    await publish(at.context);
    expect(spread()).toMatchObject({ result, message: expect.stringContaining(words) });
  },
);

test('hardware tokens are published with their attestations, and a missing one is reported before anybody signs', async () => {
  const bare = { ...planned(), nodes: planned().nodes.map(({ attestation: _, ...node }) => node) };
  const fileOf = (key: Uint8Array, name: string) => ({
    ...{ format: 'example', url: `https://example.org/${name}`, file: name },
    bytes: spkiOf(key),
  });
  const files = bare.nodes.map(({ name, sealingKey }) => fileOf(fromBase64url(sealingKey), name));
  at.fleets = [withAttestations(bare, files.slice(1))];
  await expect(publish(at.context)).rejects.toMatchObject({ evidence: { tokensOf: 'node-1' } });
  expect(at.state.candidate).toBeUndefined();
  expect(() => withAttestations(bare, [fileOf(publicKey(99), 'other')])).toThrow(
    'other contains no sealing key',
  );
  at.fleets = [withAttestations(bare, files.toReversed())];
  await publish(at.context);
  expect(trusted().fleet.nodes.map(({ attestation }) => attestation)).toEqual(
    files.map(({ format, url, bytes }) => ({ format, url, digest: hash(bytes) })),
  );
});
