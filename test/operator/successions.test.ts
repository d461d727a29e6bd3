/** Tests that entries follow spares and replacements, and that only a node's own tokens can name its successors. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readmissionIn } from '../../src/node/core/counters/readmission.ts';
import { mergeSuccessions, nextEntry } from '../../src/operator/publish/draft.ts';
import { publish } from '../../src/operator/publish/publish.ts';
import { type Id, NO_ID, toBase64url } from '../../src/protocol/base/bytes.ts';
import {
  type EntryNode,
  type FleetEntry,
  type PublishedSuccession,
  parseEntry,
} from '../../src/protocol/fleet/entry.ts';
import { destroyedStatement } from '../../src/protocol/fleet/tokens.ts';
import { linkStatement } from '../../src/protocol/statements/chain.ts';
import { checkNodeSignatures } from '../../src/protocol/trust/entry-checks.ts';
import { requireTrusted } from '../../src/protocol/trust/verdict.ts';
import { verifyBundle } from '../../src/protocol/trust/verify.ts';
import { auditBundle } from '../../src/transparency/audit/bundle.ts';
import { approvalIdsIn } from '../../src/transparency/rules/changes.ts';
import { checkAbsent, checkRestored, checkSuccessions } from '../../src/transparency/rules/entry-history.ts';
import { publicKey } from '../protocol/fleet/entries.ts';
import { goodFleet, honestNode, signAsNode, without } from '../protocol/trust/world.ts';
import { ATTESTATION, planned, TestOperator } from './in-process-context.ts';

const fleet = planned();
const idOf = (node: number) => fleet.nodes[node]!.id as Id;
/** The private identity key of a token. The next number is its sealing key. */
const keyOf = (node: number, incarnation: number): number => 1 + 2 * node + 20 * incarnation;
const signedBy = (key: number, bytes: Uint8Array): string =>
  toBase64url(signAsNode({ identityKey: publicKey(key) } as EntryNode, bytes));

/** The outcome of the ceremony that made this spare. @param forger signs in place of the node's tokens */
function ceremony(node: number, spare: number, { forger = 0, simulated = false } = {}): PublishedSuccession {
  const tokens = Array.from({ length: spare }, (_, before) => {
    const key = keyOf(node, before + 1);
    return {
      identityKey: toBase64url(publicKey(key)),
      sealingKey: toBase64url(publicKey(key + 1)),
      link: signedBy(
        forger || keyOf(node, before),
        linkStatement(fleet.id as Id, idOf(node), before + 1, publicKey(key)),
      ),
      token: { model: 'Example HSM', class: 'device' as const, simulated },
      attestation: ATTESTATION,
    };
  });
  return { node: idOf(node), tokens };
}

function destroying(node: number, signer = keyOf(node, 0)): PublishedSuccession {
  const first = { incarnation: 0, sealingKey: publicKey(keyOf(node, 0) + 1) };
  const signature = signedBy(signer, destroyedStatement(fleet.id as Id, idOf(node), first));
  return { ...ceremony(node, 2), destroyed: [{ incarnation: 0, signature }] };
}

let at: TestOperator;
beforeEach(async () => {
  at = new TestOperator();
  await publish(at.context);
});
afterEach(() => at.remove());

function publishWith(ceremonies: readonly PublishedSuccession[], without: readonly Id[] = []) {
  at.fleets = [{ ...fleet, ...mergeSuccessions(fleet, ceremonies) }];
  return publish(at.context, { without });
}
const options = () => at.world.options({ nowMs: at.nowMs });
const trusted = () => requireTrusted(verifyBundle(at.state.bundle!, options()));
const finding = (name: string) =>
  auditBundle(at.state.bundle!, options()).findings.find((one) => one.name === name);

test('a pinned fleet with a replaced token can be added to the log if the successor token signs', async () => {
  at.remove();
  at = new TestOperator();
  await expect(publishWith([ceremony(0, 2)], [idOf(0)])).rejects.toThrow(/every node of a new fleet/);
  await expect(publishWith([ceremony(0, 2, { forger: 150 })])).rejects.toMatchObject({ code: 'not-signed' });
  await publishWith([ceremony(0, 2)]);
  await publishWith([ceremony(0, 2)], [idOf(0)]);
  expect(trusted().fleet.absent).toEqual([{ node: idOf(0), signed: NO_ID }]);
  const [first, second] = at.world.leaves.map(({ entry }) => entry) as [FleetEntry, FleetEntry];
  expect([checkAbsent(first, []), checkAbsent(second, [first])]).toEqual([undefined, undefined]);
  expect(checkAbsent(second, [])).toBeDefined();
  const renamed = parseEntry(first.line.replace('Operator 1', 'Other'));
  expect(checkAbsent(renamed, [first])).toBeDefined();
  // Without a successor, zeros stand for no signature.
  const unsigned = await at.world.sign(at.world.entry({ fleets: [without(goodFleet(), NO_ID, 0)] }), {
    nodes: (node, listed, entry) => (node.id === idOf(0) ? undefined : honestNode(node, listed, entry)),
  });
  expect(() => checkNodeSignatures(unsigned, options().verify)).toThrow(/did not sign/);
});

test("an entry lists a successor as present, and the node's first token as absent", async () => {
  await publishWith([ceremony(0, 3), destroying(0), ceremony(1, 2), ceremony(2, 2)]);
  expect(trusted().entry.ignorable).toEqual(['fleets.successions']);
  expect(trusted().fleet.absent).toHaveLength(3);
  expect(finding('nodes')).toMatchObject({ result: 'good' });
  expect(finding('tokens')).toMatchObject({
    // Whoever has the old tokens of two sites can guess without limit.
    result: 'bad',
    evidence: { spares: 3, replacements: 4, notDestroyed: 3 },
  });
});

test('an audit gives only a note for replaced tokens without proof of destruction, if they are a minority', async () => {
  await publishWith([ceremony(0, 3), ceremony(1, 1)]);
  expect(finding('tokens')).toMatchObject({ result: 'noted', evidence: { notDestroyed: 2 } });
});

test('a lost successor token is listed as absent until the next one takes over', async () => {
  await publishWith([ceremony(0, 2)]);
  at.unreachable.add(fleet.nodes[0]!.url);
  await publishWith([ceremony(0, 2)], [idOf(0)]);
  expect(finding('nodes')).toMatchObject({ result: 'noted', evidence: { absent: 'node-1' } });
  await expect(publishWith([ceremony(0, 2)], [idOf(1)])).rejects.toThrow(/fewer nodes of an active fleet/);
  at.unreachable.clear();
  await publishWith([ceremony(0, 3)]);
  expect(finding('nodes')).toMatchObject({ result: 'good' });
});

test.each([
  ['a spare that the node did not certify', ceremony(0, 1, { forger: 199 }), /link of the chain/],
  ['a successor that the node did not certify', ceremony(0, 2, { forger: 199 }), /link of the chain/],
  ['a destruction that the old token did not sign', destroying(0, keyOf(0, 1)), /that it is destroyed/],
])('an entry with %s does not verify', async (_, forged, why) => {
  await expect(publishWith([forged])).rejects.toThrow(why);
});

test('clients refuse a fleet with a simulated spare', async () => {
  await publishWith([ceremony(0, 1, { simulated: true })]).catch(() => undefined);
  const bundle = await at.world.bundle();
  expect(() => requireTrusted(verifyBundle(bundle.line, options()))).toThrow(/simulated/);
});

test('no fleet entry may drop a token, or give an absent node a new token', async () => {
  await expect(publishWith([ceremony(1, 1)], [idOf(1)])).rejects.toThrow(/adds some to an absent one/);
  const first = trusted().entry;
  await publishWith([ceremony(0, 3)]);
  await expect(publishWith([ceremony(0, 2)])).rejects.toThrow(/drops tokens/);
  expect(checkSuccessions(first, trusted().entry)?.message).toMatch(/drops tokens/);
});

test("a successor's readmission is in a field that earlier releases ignore, and its peers wait for it", async () => {
  await publishWith([ceremony(0, 2)]);
  await publish(at.context, { readmit: [idOf(0), idOf(1)], renew: true });
  const readmitted = { entry: trusted().entry.sequence, nodes: [idOf(0), idOf(1)] };
  await publishWith([ceremony(0, 2), ceremony(2, 1)]);
  const { entry } = trusted();
  expect(entry.fleets[0]?.readmitted).toEqual(readmitted);
  expect(JSON.parse(entry.line).fleets[0].readmitted.nodes).toEqual([idOf(1)]);
  expect(readmissionIn(entry, idOf(1))).toEqual({ entry: readmitted.entry, self: true, othersAbsent: 0 });
  expect(() => parseEntry(entry.line.replace(/"readmitted":\d+/, '"readmitted":1'))).toThrow(/by one entry/);
});

test('a replaced node must be listed as absent for earlier releases', async () => {
  await publishWith([ceremony(0, 2)]);
  expect(() => parseEntry(trusted().entry.line.replace(/,"absent":\[.*?\]/, ''))).toThrow(
    /replaced node in absent/,
  );
});

test('a fleet restore needs an approval when it begins, stays listed in later entries, and cannot begin twice', () => {
  const fleets = [{ ...fleet, ...mergeSuccessions(fleet, [ceremony(0, 2)]) }];
  const after = (last: FleetEntry, incarnation?: number): FleetEntry => {
    const restore = incarnation
      ? { fleet: fleet.id, snapshot: NO_ID, tokens: [{ node: idOf(0), incarnation }] }
      : undefined;
    return nextEntry(last, { namespace: last.namespace, fleets, validDays: 1, nowMs: at.nowMs, restore });
  };
  const first = trusted().entry;
  const begun = after(first, 1);
  expect([checkRestored(begun, first), approvalIdsIn(begun).length]).toEqual([undefined, 1]);
  expect(begun.ignorable).toContain('fleets.restored');
  for (const next of [after(begun), after(begun, 1)])
    expect([checkRestored(next, begun), approvalIdsIn(next)]).toEqual([undefined, []]);
  expect(checkRestored(after(first, 2), first)?.message).toContain('not active');
  const notReadmitted = { ...begun, fleets: begun.fleets.map(({ readmitted: _, ...rest }) => rest) };
  expect(checkRestored(notReadmitted, first)?.message).toContain('not readmitted');
  const withoutIt = after(first);
  for (const next of [after(withoutIt), after(withoutIt, 1)])
    expect(checkRestored(next, begun)?.message).toContain('drops, changes or repeats');
});

test('a restore is allowed in a fleet that serves, and during a readmission', async () => {
  await publish(at.context, { readmit: [idOf(1)] });
  for (const { url } of fleet.nodes) at.ready.add(url);
  const fleets = [{ ...fleet, ...mergeSuccessions(fleet, [ceremony(0, 2)]) }];
  const restore = { fleet: fleet.id, snapshot: NO_ID, tokens: [{ node: idOf(0), incarnation: 1 }] };
  const release = () => Promise.reject(new Error('it asks for the cards'));
  await expect(publish({ ...at.context, fleets, release }, { restore })).rejects.toThrow(
    'asks for the cards',
  );
});
