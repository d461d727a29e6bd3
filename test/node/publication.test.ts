/**
 * Fleet keys over the air, asked of a node over HTTPS: which bundles it serves, which entries it signs, and
 * what it says about itself. The store is real. The test holds everybody else's keys.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { request } from 'undici';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Publication } from '../../src/node/core/fleet/publication.ts';
import { openRecords } from '../../src/node/core/store/records.ts';
import type { Store } from '../../src/node/core/store/store.ts';
import { sqliteTables } from '../../src/node/server/store/sqlite.ts';
import type { Listener } from '../../src/platform/http/listen.ts';
import { fromBase64url, toHex } from '../../src/protocol/base/bytes.ts';
import { DAY_MS } from '../../src/protocol/base/durations.ts';
import type { FleetEntry } from '../../src/protocol/fleet/entry.ts';
import { makeFleet } from '../../src/protocol/fleet/fleet.ts';
import { verifyP256 } from '../../src/protocol/registration/unlock.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { nodeStatement, type SignedEntry } from '../../src/protocol/trust/signed-entry.ts';
import { cosignatureKey } from '../protocol/tlog/keys.ts';
import { goodFleet, NOW_MS, World, without } from '../protocol/trust/world.ts';
import { agent, CODE, listenFor, openPublication } from './publishing.ts';
import { tagOf } from './server/store/records.ts';

const NONCE = '5a'.repeat(32);
const HEADERS = { 'content-type': 'application/json' };

let folder: string;
let world: World;
let first: SignedEntry;
let nowMs: number;
let store: Store;
let node: Publication;
let listener: Listener;
let onInvalid: string[];

async function open(transparent = true): Promise<Publication> {
  return openPublication(world, first, store, {
    clock: () => nowMs,
    onInvalid: (why) => onInvalid.push(why),
    transparent,
  });
}
const listen = async (publication: Publication): Promise<Listener> =>
  listenFor(publication, first, () => nowMs);

interface Answer {
  readonly error: { readonly code: string; readonly evidence: { readonly check?: string } };
  readonly taken: boolean;
  readonly signed: string;
  readonly signature: string;
}

async function ask(
  method: 'GET' | 'POST',
  path: string,
  body?: string,
  headers: Record<string, string> = HEADERS,
) {
  const url = `https://127.0.0.1:${listener.address.port}${path}`;
  const answer = await request(url, {
    method,
    headers,
    dispatcher: agent,
    ...(body !== undefined && { body }),
  });
  const text = await answer.body.text();
  return { status: answer.statusCode, text, json: JSON.parse(text) as Answer };
}
const offer = async (text: string) => {
  const { status, json } = await ask('POST', '/v1/bundle', text);
  return status === 200 ? json.taken : [json.error.code, json.error.evidence.check].filter(Boolean).join(' ');
};
const sign = async (entry: string, roots: readonly string[] = []) =>
  ask('POST', '/v1/entry', JSON.stringify({ entry, roots }));
const refusal = async (entry: string) => (await sign(entry)).json.error;
const served = async () => (await ask('GET', '/v1/bundle')).text;

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-publication-'));
});
afterAll(async () => {
  await agent.close();
  rmSync(folder, { recursive: true });
});
beforeEach(async () => {
  nowMs = NOW_MS;
  onInvalid = [];
  world = new World();
  first = await world.publish();
  store = await openRecords(
    await sqliteTables(mkdtempSync(join(folder, 'store-'))),
    tagOf('token'),
    () => undefined,
  );
  node = await open();
  listener = await listen(node);
});
afterEach(async () => {
  await listener.close(100);
  await store.close();
});

describe('a signed fleet entry with its log proof (bundle)', () => {
  test('is served unchanged once the node accepted it, even after a restart', async () => {
    expect((await ask('GET', '/v1/bundle')).json.error.code).toBe('not-found');
    const { line, digest } = await world.bundle();
    expect(await ask('POST', '/v1/bundle', line)).toMatchObject({
      status: 200,
      json: { taken: true, digest },
    });
    expect(await served()).toBe(line);
    expect(await offer(line)).toBe(false);
    // Cosigned a day ago, for two weeks.
    expect((await open()).served).toEqual({ text: line, digest, freshUntilMs: NOW_MS + 13 * DAY_MS });
  });

  test('is replaced by one with a later entry or later cosignatures, never by an older one', async () => {
    const old = await world.bundle({ cosignedAtMs: NOW_MS - 2 * DAY_MS });
    const fresh = await world.bundle();
    expect([await offer(old.line), await offer(fresh.line), await offer(old.line)]).toEqual([
      true,
      true,
      'superseded',
    ]);
    await world.publish();
    const later = await world.bundle({ cosignedAtMs: NOW_MS - 3 * DAY_MS });
    expect([await offer(later.line), await offer(fresh.line)]).toEqual([
      true,
      expect.stringMatching(/^(superseded|untrusted-bundle)/),
    ]);
    expect(await served()).toBe(later.line);
  });

  test('is replaced by the same bundle with more cosignatures, not with fewer', async () => {
    const all = await world.bundle({ cosigners: [world.witness, world.operator, ...world.cosigners] });
    const enough = await world.bundle();
    expect([await offer(enough.line), await offer(all.line), await offer(enough.line)]).toEqual([
      true,
      true,
      'superseded',
    ]);
  });

  test.each<[string, string, () => Promise<string>]>([
    [
      'without the operator',
      'untrusted-bundle operator',
      async () => (await world.bundle({ cosigners: [world.witness, world.cosigners[0]!] })).line,
    ],
    [
      'without a cosigner',
      'untrusted-bundle third-parties',
      async () => (await world.bundle({ cosigners: [world.witness, world.operator] })).line,
    ],
    [
      'that is stale',
      'untrusted-bundle freshness',
      async () => (await world.bundle({ cosignedAtMs: NOW_MS - 15 * DAY_MS })).line,
    ],
    [
      'of an entry that is not valid any more',
      'untrusted-bundle validity',
      async () => {
        nowMs = NOW_MS + 201 * DAY_MS;
        return (await world.bundle({ cosignedAtMs: nowMs })).line;
      },
    ],
    [
      'without this fleet',
      'untrusted-bundle fleet',
      async () => {
        await world.publish({ fleets: [goodFleet(3, 101)] });
        return (await world.bundle()).line;
      },
    ],
    [
      'of another deployment',
      'untrusted-bundle roots',
      async () => {
        const other = new World();
        other.roots[0] = other.makeRoot({ namespace: 'elsewhere' }, [
          ...other.operatorRoots,
          ...other.witnessRoots,
        ]);
        other.rotate({ namespace: 'elsewhere', expires: '2029-01-01T00:00:00Z' });
        await other.publish();
        return (await other.bundle()).line;
      },
    ],
    [
      'with members that this release does not know',
      'unrecognised',
      async () => {
        await world.publish({ motto: 'later', ignorable: ['motto'] } as object);
        return (await world.bundle()).line;
      },
    ],
    ['with white space', 'untrusted-bundle bundle-form', async () => `${(await world.bundle()).line} `],
    ['that is not a bundle', 'untrusted-bundle bundle-form', async () => '{"type":"holdfast/bundle/v1"}'],
    ['that is not JSON', 'untrusted-bundle bundle-form', async () => '\u0000'],
    ['that is too large', 'too-large', async () => `"${'x'.repeat(256 * 1024)}"`],
  ])('is refused and changes nothing if it is one %s', async (_, code, make) => {
    const good = (await world.bundle()).line;
    await offer(good);
    expect(await offer(await make())).toBe(code);
    expect(await served()).toBe(good);
    expect(await store.bundle()).toBe(good);
  });

  test('is not served if its store was changed', async () => {
    await store.keepBundle((await world.bundle({ cosigners: [world.witness] })).line);
    expect((await open()).served).toBeUndefined();
    expect(onInvalid).toEqual([expect.stringContaining('operator')]);
  });

  test('is still served when it has grown old, because clients judge its age', async () => {
    const { line } = await world.bundle();
    await offer(line);
    nowMs = NOW_MS + 30 * DAY_MS;
    expect((await open()).served?.text).toBe(line);
  });

  test('is accepted after a rotation of the trust root, if it includes the chain of roots', async () => {
    world.rotate({ expires: '2029-01-01T00:00:00Z' });
    const { line } = await world.bundle();
    expect(await offer(line)).toBe(true);
  });

  test('is refused under a trust root that a rotation replaced, as is an entry to sign, even after a restart', async () => {
    const [stolen] = world.release.slice(0, 1);
    const second = cosignatureKey('witness.example', 'second');
    world.rotate({
      witness: second.vkey.text,
      release: { threshold: 1, keys: [world.release[2]!.vkey.text] },
    });
    await world.publish({}, { release: [world.release[2]!] });
    expect(
      await offer((await world.bundle({ cosigners: [second, world.operator, world.cosigners[0]!] })).line),
    ).toBe(true);
    await world.publish();
    const old = await world.bundle({ roots: [] });
    const next = await world.sign(world.entry(), {
      release: [stolen!, world.release[1]!],
      nodes: () => undefined,
    });
    for (const publication of [node, await open()]) {
      await expect(publication.offer(old.line)).rejects.toMatchObject({ evidence: { check: 'release' } });
      await expect(publication.signEntry({ entry: next.text, roots: [] })).rejects.toMatchObject({
        code: 'not-signed',
      });
    }
  });
});

/** A mutable copy of an entry, so that a test can write what it likes. */
type Mutable<T> = { -readonly [K in keyof T]: T[K] extends object ? Mutable<T[K]> : T[K] };
type Changed = Mutable<ReturnType<typeof goodFleet>>;

describe('a node that is asked to sign an entry', () => {
  /** The next entry, with the first node changed, signed by the release keys. */
  const changed = async (change: (fleet: Changed) => unknown, signers = {}) => {
    const fleet = structuredClone(goodFleet());
    change(fleet);
    return (await world.sign(world.entry({ fleets: [fleet] }), { nodes: () => undefined, ...signers })).text;
  };

  test('signs a correct entry, and the signature is valid for that entry only', async () => {
    const next = await world.sign(world.entry(), { nodes: () => undefined });
    const { status, json } = await sign(next.text);
    expect(status).toBe(200);
    const [fleet] = next.entry.fleets as [FleetEntry['fleets'][number]];
    const statement = nodeStatement(next.entry, fleet, fleet.nodes[0]!);
    expect(Buffer.from(json.signed, 'base64url')).toEqual(Buffer.from(statement));
    expect(verifyP256(fleet.nodes[0]!.identityKey, statement, Buffer.from(json.signature, 'base64url'))).toBe(
      true,
    );
  });

  test.each<[string, string, RegExp, () => Promise<string>]>([
    [
      'released by too few',
      'not-signed',
      /entry-signing keys/,
      () => changed(() => undefined, { release: world.release.slice(0, 1) }),
    ],
    [
      'that calls the token a device of another class',
      'untrue-entry',
      /class/,
      () => changed(({ nodes }) => (nodes[0]!.token.class = 'host')),
    ],
    [
      'that calls the token simulated',
      'untrue-entry',
      /simulated/,
      () => changed(({ nodes }) => (nodes[0]!.token.simulated = true)),
    ],
    [
      'that names another model',
      'untrue-entry',
      /model/,
      () => changed(({ nodes }) => (nodes[0]!.token.model = 'Better HSM')),
    ],
    [
      'that names a sealing suite that its token lacks',
      'untrue-entry',
      /sealing suite/,
      () => changed(({ nodes }) => (nodes[0]!.sealing = 'x963')),
    ],
    [
      'that gives the node another name',
      'untrue-entry',
      /name/,
      () => changed(({ nodes }) => (nodes[0]!.name = 'node-9')),
    ],
    [
      'without the code that it runs',
      'untrue-entry',
      /measurements/,
      () => changed((fleet) => (fleet.measurements = [])),
    ],
    [
      'with a sealing key of somebody else in its place',
      'untrue-entry',
      /does not list the fleet/,
      () =>
        changed((fleet) => {
          // Ids are hashes of keys, so a changed key makes another fleet.
          fleet.nodes[0]!.sealingKey = goodFleet(3, 101).nodes[0]!.sealingKey;
          const keys = fleet.nodes.map((one) => ({
            identityKey: fromBase64url(one.identityKey),
            sealingKey: fromBase64url(one.sealingKey),
          }));
          fleet.id = makeFleet(world.namespace, 2, 2, keys).id;
        }),
    ],
    [
      'without this fleet',
      'untrue-entry',
      /does not list the fleet/,
      async () =>
        (await world.sign(world.entry({ fleets: [goodFleet(3, 101)] }), { nodes: () => undefined })).text,
    ],
    [
      'to another namespace',
      'untrue-entry',
      /namespace/,
      async () =>
        (
          await world.sign(world.entry({ namespace: 'elsewhere', fleets: [goodFleet(3, 1, 'elsewhere')] }), {
            nodes: () => undefined,
          })
        ).text,
    ],
    [
      'that has expired',
      'untrue-entry',
      /valid/,
      async () => {
        const { text } = await world.sign(world.entry(), { nodes: () => undefined });
        nowMs = NOW_MS + 201 * DAY_MS;
        return text;
      },
    ],
    [
      'with a member that this release does not know',
      'unrecognised',
      /update this program first/,
      async () =>
        (
          await world.sign(world.entry({ motto: 'later', ignorable: ['motto'] } as object), {
            nodes: () => undefined,
          })
        ).text,
    ],
    ['that is not a note', 'malformed', /note/, async () => 'x'],
  ])('does not sign one %s', async (_, code, words, make) => {
    expect(await refusal(await make())).toMatchObject({ code, message: expect.stringMatching(words) });
  });

  test('signs an entry that lists another node as absent only if that node’s description is unchanged', async () => {
    const { digest } = first.entry;
    const lost = (at: number, change: object = {}) =>
      changed((fleet) => {
        Object.assign(fleet, without(fleet as ReturnType<typeof goodFleet>, digest, at));
        Object.assign(fleet.nodes[at]!, change);
      });
    expect((await sign(await lost(2))).status).toBe(200);
    for (const change of [
      { operator: 'Another' },
      { region: 'elsewhere' },
      { url: 'https://elsewhere.example.org' },
    ])
      expect(await refusal(await lost(2, change))).toMatchObject({
        code: 'untrue-entry',
        message: expect.stringMatching(/absent node/),
      });
    expect(await refusal(await lost(0))).toMatchObject({
      code: 'untrue-entry',
      message: expect.stringMatching(/it is running/),
    });
    // The node compares an entry with the one that it serves, if there is one.
    const fleet = goodFleet();
    const moved = fleet.nodes.map((one, i) => (i === 2 ? { ...one, url: 'https://moved.example.org' } : one));
    await world.publish({ fleets: [{ ...fleet, nodes: moved }] });
    await offer((await world.bundle()).line);
    expect((await sign(await lost(2, { url: 'https://moved.example.org' }))).status).toBe(200);
    expect(await refusal(await lost(2))).toMatchObject({ code: 'untrue-entry' });
  });

  test('does not sign an entry older than the one that it serves', async () => {
    const older = first.text;
    await world.publish();
    await offer((await world.bundle()).line);
    expect(await refusal(older)).toMatchObject({ code: 'superseded' });
  });

  test('refuses a malformed or oversized request body', async () => {
    for (const body of ['{}', '[]', '{"entry":1,"roots":[]}', '{"entry":"x","roots":[],"more":1}'])
      expect((await ask('POST', '/v1/entry', body)).json.error.code).toBe('malformed');
    expect(
      (await ask('POST', '/v1/entry', JSON.stringify({ entry: 'x'.repeat(600_000), roots: [] }))).status,
    ).toBe(413);
  });

  test('refuses a root that does not follow from the pinned one', async () => {
    const { text } = await world.sign(world.entry(), { nodes: () => undefined });
    const foreign = world
      .makeRoot({ version: 2 }, [...world.operatorRoots, ...world.witnessRoots])
      .replace(/"sig":"../, '"sig":"00');
    expect((await sign(text, [foreign])).json.error.code).toMatch(/not-signed|malformed/);
  });
});

describe('a node that reports which code it runs', () => {
  const live = async (query: string) => ask('GET', `/v1/live${query}`);

  test("signs the caller's nonce with its code and the entry that it serves", async () => {
    const read = async () => {
      const { json } = await live(`?nonce=${NONCE}`);
      return decodeMessage('node/live', Uint8Array.from(Buffer.from(json.signed, 'base64url')));
    };
    const before = await read();
    expect(before).toMatchObject({ measurement: CODE, entry: first.entry.digest, sequence: 7n });
    expect(toHex(before.nonce)).toBe(NONCE);
    const next = await world.publish();
    await offer((await world.bundle()).line);
    expect((await read()).entry).toBe(next.entry.digest);
  });

  test('refuses a query with a missing or malformed nonce, or with other parameters', async () => {
    for (const query of ['', '?nonce=', '?nonce=5a', `?nonce=${NONCE.toUpperCase()}`, `?nonce=${NONCE}&x=1`])
      expect([query, (await live(query)).status]).toEqual([query, 400]);
  });

  test('answers a bounded number of times a minute, because each answer costs the token a signature', async () => {
    const statuses = new Set<number>();
    for (let i = 0; i < 61; i += 1) statuses.add((await live(`?nonce=${NONCE}`)).status);
    expect([...statuses]).toEqual([200, 429]);
  });
});

test('a node of a pinned fleet accepts no bundle, signs no entry, and reports which code it runs', async () => {
  await listener.close(100);
  listener = await listen(await open(false));
  expect(await offer((await world.bundle()).line)).toBe('not-found');
  expect(await refusal(first.text)).toMatchObject({ code: 'not-found' });
  const { json } = await ask('GET', `/v1/live?nonce=${NONCE}`);
  expect(decodeMessage('node/live', Uint8Array.from(Buffer.from(json.signed, 'base64url'))).entry).toBe(
    first.entry.digest,
  );
});
