/** A token certifies one successor. A second chain from any of a node's tokens is refused, however long it is. */

import { join } from 'node:path';
import { transformSync } from '@swc/core';
import { buildSync } from 'esbuild';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { memoryPendingStore } from '../../../src/client/vault/device-state/pending-store.ts';
import { keepSpares } from '../../../src/client/vault/device-state/seen-spares.ts';
import { generateClientKey } from '../../../src/client/vault/login/client-key.ts';
import { openSession } from '../../../src/client/vault/low-level/open-session.ts';
import { publishedSuccession } from '../../../src/operator/ceremony/steps/replacement.ts';
import { concatBytes, NO_ID, toBase64url, utf8 } from '../../../src/protocol/base/bytes.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { encodeText, nodeStatement } from '../../../src/protocol/exports/api.ts';
import { type FleetEntry, makeEntry } from '../../../src/protocol/fleet/entry.ts';
import { withoutSuccessors } from '../../../src/protocol/fleet/fleet.ts';
import { mergeSpares } from '../../../src/protocol/quorum/spares.ts';
import { verifyP256 as verify } from '../../../src/protocol/registration/unlock.ts';
import { followChain, linkStatement } from '../../../src/protocol/statements/chain.ts';
import type { Fork, SuccessorKeys } from '../../../src/protocol/statements/successor-keys.ts';
import { auditLive } from '../../../src/transparency/audit/live.ts';
import { newFleet, newPair, signWith } from '../../node/server/http/fleet.ts';
import { successorsOf } from '../../node/server/http/successors.ts';
import { refused } from '../../refusal.ts';
import { entryFleet } from '../fleet/entries.ts';

const { fleet: made, nodes } = newFleet();
const member = made.nodes[0]!;
const real = (await successorsOf(made, nodes[0]!, 3)).tokens;
const stray = (await successorsOf(made, nodes[0]!, 4)).tokens;

async function forkAt(incarnation: number, links: number): Promise<Uint8Array> {
  let { chain = new Uint8Array(), sign } = real[incarnation]!;
  for (let i = 1; i <= links; i += 1) {
    const { publicKey, privateKey } = newPair();
    chain = concatBytes(
      chain,
      publicKey,
      await sign(linkStatement(made.id, member.id, incarnation + i, publicKey)),
    );
    sign = signWith(privateKey);
  }
  return chain;
}

test('a successor chain that forks from the pinned or seen keys is refused and reported, and the real one still counts', () =>
  fc.assert(
    fc.property(fc.nat(2), fc.integer({ min: 1, max: 4 }), fc.boolean(), async (from, links, isPinned) => {
      const fleet = withoutSuccessors(made);
      const forks: Fork[] = [];
      fleet.successors.onFork((fork) => forks.push(fork));
      if (isPinned)
        fleet.successors.pin(
          member.id,
          real.slice(1).map(({ identityKey }) => identityKey),
        );
      else followChain(fleet, member, real[3]!.chain, verify);
      const chain = await forkAt(from, links);
      expect(() => followChain(fleet, member, chain, verify)).toThrow(
        refused('not-signed', /second successor/),
      );
      expect(forks).toEqual([
        { node: member.id, incarnation: from + 1, known: real[from + 1]!.identityKey, chain },
      ]);
      for (const token of real)
        expect(followChain(fleet, member, token.chain, verify)).toEqual(token.identityKey);
    }),
    { numRuns: 12 },
  ));

test('a successor chain whose links do not verify is not reported as a fork, and pins no key', () => {
  const fleet = withoutSuccessors(made);
  fleet.successors.onFork(() => expect.unreachable());
  const forged = Uint8Array.from(stray[1]!.chain!).fill(1, 40);
  for (const _ of ['before', 'after']) {
    expect(() => followChain(fleet, member, forged, verify)).toThrow(/does not verify/);
    expect(followChain(fleet, member, real[1]!.chain, verify)).toEqual(real[1]!.identityKey);
  }
});

test('pinned keys replace a false successor chain that arrived first', () => {
  const fleet = withoutSuccessors(made);
  followChain(fleet, member, stray[3]!.chain, verify);
  fleet.successors.pin(member.id, [real[1]!.identityKey]);
  expect(() => followChain(fleet, member, stray[3]!.chain, verify)).toThrow(/second successor/);
  expect(followChain(fleet, member, real[2]!.chain, verify)).toEqual(real[2]!.identityKey);
});

test('a false successor chain no longer decides which token is active once pinned keys replace it', () => {
  const fleet = withoutSuccessors(made);
  followChain(fleet, member, stray[3]!.chain, verify);
  expect(fleet.successors.inForce(member.id)).toBe(2);
  fleet.successors.pin(member.id, [real[1]!.identityKey]);
  expect(fleet.successors.inForce(member.id)).toBe(0);
});

test("once a statement names a spare's key, statements about conflicting spares are ignored", () => {
  const fleet = withoutSuccessors(made);
  const known = mergeSpares(fleet, verify, [real[0]!.spare!.signed]);
  expect(
    mergeSpares(
      fleet,
      verify,
      stray.slice(0, 4).map(({ spare }) => spare!.signed),
      known,
    ),
  ).toBe(known);
});

test('after a restart, a device keeps the successor chain that it has seen, and makes share copies for no other', async () => {
  const pendingStore = memoryPendingStore();
  const start = () => ({ fleet: withoutSuccessors(made), pendingStore });
  const [seen, later] = [real[1]!.spare!.signed, real[2]!.spare!.signed];
  await keepSpares(start(), verify, [seen]);
  expect(await keepSpares(start(), verify, [stray[3]!.spare!.signed])).toEqual([seen]);
  expect(await keepSpares(start(), verify, [later])).toEqual([later]);
  expect(await keepSpares(start(), verify)).toEqual([later]);
});

function entryWith(members: object = {}): FleetEntry {
  const template = entryFleet(made.namespace, nodes.length);
  const listed = nodes.map(({ id, identityKey, sealingKey }, i) => ({
    ...template.nodes[i]!,
    ...{ id, identityKey: toBase64url(identityKey), sealingKey: toBase64url(sealingKey) },
  }));
  const validity = { validFrom: '2026-01-01T00:00:00Z', validUntil: '2027-01-01T00:00:00Z' };
  const fleets = [{ ...template, id: made.id, nodes: listed, ...members }];
  return makeEntry({ namespace: made.namespace, sequence: 1, previous: NO_ID, ...validity, fleets });
}

test.each([
  ['as parsed', (entry: FleetEntry) => entry],
  ['cloned', (entry: FleetEntry) => structuredClone(entry)],
])('an app is notified of a forked successor chain once, with the proof: entry %s', async (_, pass) => {
  const forks: Fork[] = [];
  const { session } = openSession({
    entry: pass(entryWith()),
    allowSimulated: true,
    tenant: 'example',
    accessToken: new Secret(`e30.${toBase64url(utf8('{"iss":"https://login.example","sub":"ada"}'))}.AA`),
    clientKey: await generateClientKey(),
    pendingStore: memoryPendingStore(),
    onFork: (fork) => forks.push(fork),
  });
  await keepSpares(session, verify, [real[1]!.spare!.signed]);
  expect(forks).toEqual([]);
  await keepSpares(session, verify, [stray[2]!.spare!.signed, stray[3]!.spare!.signed]);
  expect(forks).toEqual([
    { node: member.id, incarnation: 1, known: real[1]!.identityKey, chain: stray[2]!.chain },
  ]);
});

test('an audit detects a forked successor chain even if the fleet entry was copied with structuredClone', async () => {
  const { succession } = await successorsOf(made, nodes[0]!, 1);
  const entry = entryWith({ successions: [publishedSuccession(succession)] });
  const nonce = new Uint8Array(32);
  const { says, sequence } = stray[2]!;
  const signed = await says('node/live', { nonce, measurement: NO_ID, entry: entry.digest, sequence });
  const [finding] = await auditLive(structuredClone(entry), {
    fetchText: async () => encodeText(nodeStatement, { node: member.id, signed }),
    random: () => nonce,
    verify,
    allowSimulated: true,
  });
  expect(finding).toMatchObject({ result: 'bad', message: expect.stringContaining('second successor') });
});

test('the successors object is frozen, so that Vue does not wrap it in a proxy', () => {
  expect(Object.isFrozen(made.successors)).toBe(true);
});

test('pinning successors works even if a compiler turns private fields into properties, as React Native does', () => {
  const { outputFiles } = buildSync({
    entryPoints: [join(import.meta.dirname, '../../../src/protocol/statements/successor-keys.ts')],
    bundle: true,
    globalName: 'bundled',
    write: false,
  });
  const { code } = transformSync(outputFiles[0]!.text, {
    swcrc: false,
    isModule: false,
    jsc: { target: 'es2020', assumptions: { privateFieldsAsProperties: true } },
  });
  const successors: SuccessorKeys = new Function(`${code}; return new bundled.SuccessorKeys()`)();
  const fleet = { ...made, successors };
  const forks: Fork[] = [];
  successors.onFork((fork) => forks.push(fork));
  followChain(fleet, member, stray[3]!.chain, verify);
  successors.pin(member.id, [real[1]!.identityKey]);
  expect(() => followChain(fleet, member, stray[3]!.chain, verify)).toThrow(/second successor/);
  expect(forks).toHaveLength(1);
});
