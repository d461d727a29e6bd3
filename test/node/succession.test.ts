/** A node whose token is a successor: how it finds itself, and reaches its peers. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { OwnSuccession } from '../../src/node/core/fleet/incarnation.ts';
import { issueLeaf } from '../../src/node/core/tls.ts';
import { connectPeers } from '../../src/node/server/peers/client.ts';
import { comparePeerClocks } from '../../src/node/server/peers/clock-skew.ts';
import { startPeerListener } from '../../src/node/server/peers/listener.ts';
import { KnownSpares, sparesTask } from '../../src/node/server/replication/spares.ts';
import { fastVerify } from '../../src/platform/openssl/verify.ts';
import type { TlsCredentials } from '../../src/platform/tls/credentials.ts';
import { NO_ID } from '../../src/protocol/base/bytes.ts';
import { encodeSuccession, successionFileName } from '../../src/protocol/codec/succession.ts';
import type { FleetEntry } from '../../src/protocol/fleet/entry.ts';
import { keyId } from '../../src/protocol/statements/signed.ts';
import { refused } from '../refusal.ts';
import {
  credentialsOf,
  forwardTo,
  memoryLogger,
  newFleet,
  newPair,
  type TestNode,
  unpublished,
  vaultOf,
} from './server/http/fleet.ts';
import { newIssuer, verifierWith } from './server/http/passes.ts';
import { successorsOf } from './server/http/successors.ts';

const { fleet, nodes } = newFleet();
const [one, two, three] = nodes as [TestNode, TestNode, TestNode];
const [ofOne, ofTwo] = [await successorsOf(fleet, one, 2), await successorsOf(fleet, two, 2)];
type Token = (typeof ofOne.tokens)[number];
const [first, second, third] = ofTwo.tokens as [Token, Token, Token];

const folder = mkdtempSync(join(tmpdir(), 'holdfast-succession-'));
const open: { close(deadlineMs: number): Promise<unknown> }[] = [];
afterAll(async () => {
  await Promise.all(open.map((it) => it.close(100)));
  rmSync(folder, { recursive: true });
});

describe('a core', () => {
  const entry = { fleets: [{ fleet }] } as unknown as FleetEntry;
  const start = (self: string, identityKey: Uint8Array) =>
    new OwnSuccession({ self, entryFile: join(folder, 'entry.json') }, entry, identityKey);
  const install = (name: string, steps: number) => {
    const text = encodeSuccession({ ...ofTwo.succession, steps: ofTwo.succession.steps.slice(0, steps) });
    writeFileSync(join(folder, successionFileName(name)), text);
  };

  test('loads the statement of its own spare HSM token while it runs, but not that of a later token’s spare', () => {
    const own = start('running', two.identityKey);
    expect([own.self, own.successor, own.refresh()]).toEqual([two.id, undefined, undefined]);
    install('running', 2);
    expect(own.refresh()).toEqual(first.spare);
    expect(own.spare()?.spareSealingKey).toEqual(second.sealingKey);
  });

  test('keeps its node id on a replacement HSM token, and has no spare until that token certifies one', () => {
    install('replaced', 1);
    const own = start('replaced', second.identityKey);
    expect([own.self, own.successor?.chain, own.spare()]).toEqual([two.id, second.chain, undefined]);
    expect(own.refresh()).toEqual(first.spare);
    install('replaced', 2);
    expect(own.refresh()).toEqual(second.spare);
    expect(own.spare()).toEqual(second.spare);
  });

  test('refuses a file of its successive HSM tokens that is damaged, or does not name the current token', () => {
    install('other', 1);
    expect(() => start('other', third.identityKey)).toThrow(refused('configuration', 'names no token'));
    writeFileSync(join(folder, successionFileName('other')), '{');
    expect(() => start('other', two.identityKey)).toThrow(refused('configuration', 'other.succession.json'));
  });
});

describe('peers', () => {
  async function credentialsFor({ identityKey, sign, certificates }: Token): Promise<TlsCredentials> {
    const tls = newPair();
    const leaf = await issueLeaf({ node: keyId(identityKey), tlsKey: tls.publicKey, sign, clock: Date.now });
    const key = tls.privateKey.export({ format: 'pem', type: 'pkcs8' });
    return { current: () => ({ cert: [leaf, ...certificates].join('\n'), key }), onRenewal: () => undefined };
  }

  /** Node 1 listens, and node 2 calls it. */
  async function link(listens: TlsCredentials, calls: TlsCredentials, spares?: KnownSpares) {
    const { lines, logger } = memoryLogger();
    const vault = vaultOf(fleet, one, { proofOf: async () => undefined }, { spares });
    const accessTokens = verifierWith((await newIssuer()).jwks, fleet.namespace);
    const listener = await startPeerListener(vault, {
      address: { host: '127.0.0.1', port: 0 },
      credentials: listens,
      accessTokens,
      forward: forwardTo(vault, accessTokens),
      publication: unpublished,
      logger,
      ...{
        connectionsMax: 10,
        strangersPerAddressMax: 10,
        handshakeLimitMs: 20_000,
        requestLimitMs: 20_000,
      },
    });
    const peers = await connectPeers({
      fleet,
      self: two.id,
      addresses: new Map([one, three].map(({ id }) => [id, listener.address])),
      credentials: calls,
      clocks: comparePeerClocks(() => undefined),
      ...{ connectionsMax: 1, inFlightMax: 10, callLimitMs: 20_000 },
    });
    open.push(listener, peers);
    const identified = async () => {
      await peers.at(one.id, AbortSignal.timeout(20_000)).proofOf(NO_ID);
      return lines.find(({ message }) => message === 'a peer connected')?.fields;
    };
    return { peers, identified };
  }

  test('connect if both use replacement HSM tokens, and identify the calling node', async () => {
    const { identified } = await link(await credentialsFor(ofOne.tokens[2]!), await credentialsFor(third));
    expect(await identified()).toMatchObject({ peer: two.id });
  });

  test('refuse a replacement HSM token whose certificate chain is incomplete, or that belongs to another node', async () => {
    const short = await credentialsFor({ ...third, certificates: third.certificates.slice(0, 1) });
    await expect((await link(await credentialsOf(one), short)).identified()).rejects.toThrow();
    await expect(
      (await link(await credentialsFor(second), await credentialsOf(two))).identified(),
    ).rejects.toThrow();
  });

  test('refuse a caller that also sends another node’s certificate chain', async () => {
    const certificates = [...ofOne.tokens[1]!.certificates, ...second.certificates];
    const { identified } = await link(
      await credentialsOf(one),
      await credentialsFor({ ...second, certificates }),
    );
    await expect(identified()).rejects.toThrow();
  });

  test('pass on the statements about spares, and keep them through a restart', async () => {
    const known = (name: string) => new KnownSpares(fleet, fastVerify(), join(folder, name));
    const [atOne, atTwo] = [known('one'), known('two')];
    const { peers } = await link(await credentialsOf(one), await credentialsOf(two), atOne);
    const own = async () => second.spare?.signed;
    await sparesTask(atTwo, { own, peers, others: [one.id], intervalMs: 1, limitMs: 20_000 })(
      new AbortController().signal,
    );
    atOne.learn([first.spare!.signed]);
    atOne.save();
    for (const name of ['one', 'two']) expect(known(name).statements).toEqual([second.spare?.signed]);
    writeFileSync(join(folder, 'one', 'spares.json'), '[{');
    expect(known('one').statements).toEqual([]);
  });
});
