/**
 * Tests how a device without a backup finds which of an operator's three fleets keeps its account. The test
 * holds the nodes' keys, and answers for them.
 */
import { beforeEach, describe, expect, it } from 'vitest';
import { memoryPendingStore } from '../../src/client/vault/device-state/pending-store.ts';
import { generateClientKey } from '../../src/client/vault/login/client-key.ts';
import { findFleet } from '../../src/client/vault/low-level/find-fleet.ts';
import type { Fetch } from '../../src/client/vault/transport/fleet-http.ts';
import { type Id, NO_ID, toBase64url, utf8 } from '../../src/protocol/base/bytes.ts';
import { parse } from '../../src/protocol/base/schema.ts';
import { Secret } from '../../src/protocol/base/secret.ts';
import { envelope, requests } from '../../src/protocol/codec/client-api.ts';
import { encodeJson } from '../../src/protocol/codec/json.ts';
import { type FleetInput, makeEntry } from '../../src/protocol/fleet/entry.ts';
import { signWithUnlock } from '../../src/protocol/registration/unlock.ts';
import { decodeMessage } from '../../src/protocol/statements/message.ts';
import { signMessage } from '../../src/protocol/statements/signed.ts';
import { entryFleet, publicKey } from '../protocol/fleet/entries.ts';

const NAMESPACE = 'example.org/service';
const PRIVATE = [1, 101, 201] as const;
const FLEETS = PRIVATE.map((from, i) => {
  const { nodes, ...fleet } = entryFleet(NAMESPACE, 3, from);
  return { ...fleet, nodes: nodes.map((node) => ({ ...node, url: `https://${node.name}.fleet-${i}` })) };
});
const ids = FLEETS.map(({ id }) => id);
const scalar = (key: number) =>
  new Secret(Uint8Array.from(Buffer.from(key.toString(16).padStart(64, '0'), 'hex')));

/** The fleet that keeps the account, those that are down, and those that were asked. */
let keeps: Id | undefined;
let down: Id[];
let asked: Id[];
beforeEach(() => {
  [keeps, down, asked] = [undefined, [], []];
});

const fetchHere: Fetch = async (url, { body }) => {
  const at = FLEETS.findIndex(({ nodes }) => nodes.some((node) => url.startsWith(`${node.url}/v1/owners`)));
  const fleet = ids[at] ?? expect.fail(url);
  asked.push(fleet);
  if (down.includes(fleet)) throw new Error('it is down');
  const { request } = parse(requests.owners, JSON.parse(String(body)));
  const { slot } = decodeMessage('client/request', request.bytes);
  const owners = fleet === keeps ? [publicKey(7)] : [];
  const time = BigInt(Math.floor(Date.now() / 1000));
  const said = FLEETS[at]!.nodes.map(({ id: signer }, i) => ({
    node: signer,
    signed: signMessage('node/owners', { fleet, signer, slot, owners, time }, (bytes) =>
      signWithUnlock(scalar(PRIVATE[at]! + 2 * i), bytes),
    ),
  }));
  return new Response(JSON.stringify(encodeJson(envelope, { said, refused: [] })));
};

async function find(
  changed: readonly Partial<FleetInput>[] = [],
  among?: Parameters<typeof findFleet>[1],
): Promise<Id> {
  const fleets = FLEETS.map((fleet, i) => ({ ...fleet, ...changed[i] }));
  const entry = makeEntry({
    namespace: NAMESPACE,
    sequence: 1,
    previous: NO_ID,
    validFrom: '2026-01-01T00:00:00Z',
    validUntil: '2027-01-01T00:00:00Z',
    fleets,
  });
  const accessToken = new Secret(`.${toBase64url(utf8(JSON.stringify({ iss: 'issuer', sub: 'ada' })))}.`);
  const session = {
    tenant: 'tenant',
    accessToken,
    clientKey: await generateClientKey(),
    pendingStore: memoryPendingStore(),
    fetch: fetchHere,
  };
  return findFleet({ entry, allowSimulated: true, ...session }, among);
}
const full = { weight: 0 };

describe('findFleet', () => {
  it('asks only one fleet if the account is in its default one, and all fleets if the account is new', async () => {
    const home = await find();
    expect(new Set(asked)).toEqual(new Set(ids));
    [keeps, asked] = [home, []];
    expect(await find()).toBe(home);
    expect(asked).toEqual([home]);
  });

  it('finds an account in a fleet that has since become full or retiring, and asks each fleet once', async () => {
    for (const changed of [full, { state: 'retiring' } as const]) {
      [keeps, asked] = [ids[0], []];
      expect(await find([changed])).toBe(ids[0]);
      expect(asked.length).toBeLessThanOrEqual(3);
    }
  });

  it('returns a fleet that takes registrations if only active ones are allowed', async () => {
    keeps = ids[0];
    expect(await find([{ state: 'retiring' }, full], ['active'])).toBe(ids[2]);
    expect(asked).not.toContain(ids[0]);
  });

  it('finds the account while other fleets are down, or else names an unreachable fleet that may have it', async () => {
    [keeps, down] = [ids[1], [ids[0]!, ids[2]!]];
    expect(await find([{}, full, full])).toBe(ids[1]);
    keeps = undefined;
    expect(down).toContain(await find([full, {}, full]));
  });

  it('sends no request if there is only one fleet', async () => {
    expect(await find([{ state: 'retired' }, {}, { state: 'retired' }])).toBe(ids[1]);
    expect(asked).toEqual([]);
  });
});
