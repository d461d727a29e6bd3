/**
 * The servers of all nodes are hostile at once, and have the victim's login. They talk to the real cores over
 * the real socket. They must get no share, no uncounted answer, no other login, and no signature of their choice.
 */
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { Secret } from '#protocol/base';
import { PASSCODE } from '#protocol/registration';
import { normalisePasscode } from '../../../../src/client/vault/passcode/passcode.ts';
import { coreOperations } from '../../../../src/node/core/socket/protocol.ts';
import { concatBytes, type Id, NO_ID, toBase64url, utf8 } from '../../../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../../../src/protocol/base/ports.ts';
import type { PeerRequest } from '../../../../src/protocol/codec/peer-api.ts';
import { addCheck } from '../../../../src/protocol/oprf/checked.ts';
import { blind } from '../../../../src/protocol/oprf/oprf.ts';
import { clientKeyId } from '../../../../src/protocol/registration/client-key.ts';
import { type SlotAddress, slotId } from '../../../../src/protocol/registration/slot.ts';
import {
  decodeMessage,
  encodeMessage,
  type Message,
  typeOf,
} from '../../../../src/protocol/statements/message.ts';
import { hash, type Signed } from '../../../../src/protocol/statements/signed.ts';
import { QUICK, TestFleet } from '../../../e2e/fleet.ts';
import { HostileServer } from './hostile-servers.ts';

/** The OPRF keys and their shares, as the real function makes them. */
const dealt = vi.hoisted((): Uint8Array[] => []);
vi.mock(import('../../../../src/protocol/oprf/sharing.ts'), async (original) => {
  const real = await original();
  const split: typeof real.split = (key, ...rest) => {
    const sharing = real.split(key, ...rest);
    dealt.push(...[key, ...sharing.shares].map((secret) => Uint8Array.from(secret.reveal())));
    return sharing;
  };
  return { ...real, split };
});

const GUESSES = QUICK.policy.guesses;
const backupKey = systemRandom(32);
let fleet: TestFleet;
let servers: readonly HostileServer[];
let first: HostileServer;

beforeAll(async () => {
  fleet = await TestFleet.up(3);
  for (const user of ['ada', 'bob', 'cyd']) {
    const device = await fleet.device(user);
    await device.deposit(PASSCODE, new Secret(backupKey), normalisePasscode('271828'), QUICK);
  }
  servers = await HostileServer.takeOver(fleet);
  first = servers[0]!;
});
afterEach(async () => {
  for (const server of servers.filter(({ rows }) => rows !== 'honest')) {
    server.rows = 'honest';
    // The core has looked for the withheld rows, and remembers their absence until its next server.
    await server.restart();
  }
});
afterAll(async () => {
  for (const server of servers ?? []) await server.close();
  await fleet?.down();
});

const newElement = (): Uint8Array => {
  const made = blind(new Secret(systemRandom(8)), systemRandom);
  return addCheck(made.element, made.blind);
};

/** @returns the statement, or the code of the refusal or error */
async function ask(server: HostileServer, request: PeerRequest): Promise<Signed | string> {
  const reply = await server.call('ask', request).catch(({ code }) => ({ refused: code as string }));
  return 'refused' in reply ? reply.refused : reply;
}
const statementsIn = (replies: readonly (Signed | string)[]) =>
  replies.filter((reply) => typeof reply !== 'string');

async function loginAs(user: string) {
  const { clientKey, accessToken } = await fleet.login(user);
  const login = { accessToken: accessToken.reveal(), method: PASSCODE, clientKey: clientKey.publicKey };
  const place: SlotAddress = (await first.call('login', login)).place;
  const sign = async (fields: Partial<Message<'client/request'>>) => {
    const bytes = encodeMessage('client/request', {
      ...{ fleet: fleet.entry.fleets[0]!.fleet.id, signer: clientKeyId(clientKey.publicKey) },
      ...{ operation: 'status', slot: slotId(place), generation: 0, digest: NO_ID, attempt: 0, body: NO_ID },
      ...{ nonce: systemRandom(32), expiry: BigInt(Math.floor(Date.now() / 1000) + 280) },
      ...fields,
    });
    return { ...login, request: { bytes, signature: await clientKey.sign(bytes) } };
  };
  const statuses = async () => {
    const request = { op: 'status', ...(await sign({})) } as const;
    return statementsIn(await Promise.all(servers.map((server) => ask(server, request))));
  };
  const counters = async () => (await statuses()).map(({ bytes }) => decodeMessage('node/status', bytes));
  const { generation, digest } = (await counters()).find((one) => one.digest !== NO_ID)!;
  const guess = async (attempt: number, element = newElement()) => ({
    ...(await sign({ operation: 'attempt', generation, digest, attempt, body: hash(element) })),
    element,
  });
  return { place, login, sign, statuses, counters, guess, generation, digest: digest as Id };
}

describe('compromised server processes that talk to their nodes’ cores', () => {
  test('get one evaluation per attempt number and ten in all, even if they roll back or withhold rows and reconnect', async () => {
    const thief = await loginAs('ada');
    const answered: number[] = [];
    for (let attempt = 1; attempt <= GUESSES + 2; attempt += 1) {
      for (const rows of ['honest', 'rolled back', 'withheld'] as const) {
        for (const server of servers) server.rows = rows;
        // A new server makes the core read its rows again.
        await Promise.all(servers.map((server) => server.restart()));
        const [guess, shown] = [await thief.guess(attempt), await thief.statuses()];
        const all = (request: PeerRequest) => Promise.all(servers.map((server) => ask(server, request)));
        const votes = statementsIn(await all({ op: 'attempt-vote', ...guess, shown }));
        if (statementsIn(await all({ op: 'answer', ...guess, votes })).length > 0) answered.push(attempt);
      }
    }
    expect(answered).toEqual(Array.from({ length: GUESSES }, (_, i) => i + 1));
  });

  test('get no answer without the votes of a quorum for that same OPRF element', async () => {
    const thief = await loginAs('bob');
    const [guess, other] = [await thief.guess(1), await thief.guess(1)];
    const request = { op: 'attempt-vote', ...guess, shown: [] as Signed[] } as const;
    const votes = statementsIn(await Promise.all(servers.map((server) => ask(server, request))));
    const [one, two] = votes as [Signed, Signed];
    const forged = { ...two, signature: one.signature };
    expect([
      await ask(first, { op: 'answer', ...guess, votes: [] }),
      await ask(first, { op: 'answer', ...guess, votes: [one, one] }),
      await ask(first, { op: 'answer', ...guess, votes: [one, forged] }),
      await ask(first, { op: 'answer', ...other, votes }),
      await ask(first, { op: 'answer', ...guess, element: other.element, votes }),
    ]).toEqual(['not-certified', 'not-certified', 'not-signed', 'not-certified', 'malformed']);
    expect(statementsIn([await ask(first, { op: 'answer', ...guess, votes })])).toHaveLength(1);
  });

  test('cannot log in as somebody else', async () => {
    const [thief, victim] = [await loginAs('bob'), await loginAs('cyd')];
    const own = await thief.sign({ slot: slotId(victim.place) });
    const [head, , signature] = thief.login.accessToken.split('.');
    const [, claims] = victim.login.accessToken.split('.');
    const unsigned = `${toBase64url(utf8('{"alg":"none"}'))}.${claims}.`;
    const asked = (login: object) => ask(first, { op: 'status', ...own, ...login });
    expect([
      await asked({}),
      await asked({ accessToken: victim.login.accessToken }),
      await asked({ accessToken: `${head}.${claims}.${signature}` }),
      await asked({ accessToken: unsigned }),
      // They saw the victim's pass and public key go by.
      await asked(victim.login),
    ]).toEqual(['pass-refused', 'pass-refused', 'pass-refused', 'pass-refused', 'not-signed']);
  });

  test('get no signature on bytes of their choice', async () => {
    const { generation, digest, place } = await loginAs('cyd');
    const { id, nodes } = fleet.entry.fleets[0]!.fleet;
    const head = { fleet: id, signer: nodes[0]!.id, slot: slotId(place), generation, digest };
    const vote = encodeMessage('node/register-vote', { ...head, sequence: 1n });
    const prefix = utf8(`${' '.repeat(64)}TLS 1.3, server CertificateVerify\0`);
    for (const bytes of [vote, systemRandom(32), concatBytes(prefix, systemRandom(33))])
      await expect(first.call('handshake', bytes)).rejects.toMatchObject({ code: 'not-allowed' });
    expect(await first.call('handshake', concatBytes(prefix, systemRandom(32)))).toHaveLength(64);
    expect(typeOf((await first.call('live', vote.subarray(0, 32))).bytes)).toBe('node/live');
    const candidate = { entry: `${fleet.entry.line}\n\n`, roots: [] };
    await expect(first.call('signEntry', candidate)).rejects.toThrow();
  });
});

/** Replaces one value somewhere in a JSON value. */
function replaced(json: unknown, path: readonly number[], value: unknown): unknown {
  const [step, ...rest] = path;
  if (step === undefined || typeof json !== 'object' || json === null) return value;
  const keys = Object.keys(json);
  const key = keys[step % keys.length];
  if (key === undefined) return value;
  const copy = structuredClone(json) as Record<string, unknown>;
  return Object.assign(copy, { [key]: replaced(copy[key], rest, value) });
}

describe('a core whose socket is fuzzed', () => {
  const numRuns = process.env['HOLDFAST_LONG'] === '1' ? 50_000 : 300;
  const path = fc.array(fc.nat(11), { minLength: 1, maxLength: 5 });
  const value = fc.oneof(
    fc.jsonValue({ maxDepth: 2 }),
    fc.constantFrom(0, -1, 2 ** 32, 2 ** 53, NO_ID, '__proto__', 'A'.repeat(44), 'A'.repeat(86)),
    fc.uint8Array({ maxLength: 200 }).map(toBase64url),
  );
  let victim: Awaited<ReturnType<typeof loginAs>>;
  let pid: number | undefined;

  beforeAll(async () => {
    [victim, pid] = [await loginAs('cyd'), first.pid];
  });
  afterEach(async () => {
    first.alter = (line) => line;
    await first.restart();
    expect(first.pid).toBe(pid);
    expect(first.log).not.toContain('an error of this program');
    expect((await victim.counters())[0]).toMatchObject({ generation: 1, tried: 0, locked: false });
  });

  /** Sends a line with the number of a real call. Starts a new server if the core hangs up. */
  async function exchange(lineFor: (id: number) => string | Uint8Array): Promise<void> {
    first.alter = (line) => {
      first.alter = (later) => later;
      const { id, op } = JSON.parse(line);
      return op === undefined ? line : lineFor(id);
    };
    await first.call('sequences', undefined).catch(() => undefined);
    if (first.socket.destroyed) await first.restart();
  }

  test('survives altered calls of every operation', async () => {
    const slot = slotId(victim.place);
    await first.call('learn', (await first.call('proof', slot))!);
    await first.call('changes', { after: 0, limit: 5 });
    await first.call('inventory', { limit: 5 });
    await first.call('events', await victim.sign({ operation: 'events' })).catch(() => undefined);
    const seen = first.sent.split('\n').flatMap((line) => (line.includes('"op"') ? JSON.parse(line) : []));
    const byKind = new Map(seen.map((call) => [`${call.op} ${call.body?.op}`, call]));
    const calls = [...byKind.values(), ...Object.keys(coreOperations).map((op) => ({ op, body: {} }))];
    await fc.assert(
      fc.property(fc.constantFrom(...calls), path, value, ({ op, body }, at, other) =>
        exchange((id) => `${JSON.stringify({ id, op, body: replaced(body, at, other) })}\n`),
      ),
      { numRuns },
    );
  });

  test('survives altered results of its own calls', async () => {
    await fc.assert(
      fc.property(fc.nat(8), path, value, async (skipped, at, other) => {
        let left = skipped;
        first.alter = (line) => {
          const { id, op, result } = JSON.parse(line);
          if (op !== undefined || left-- !== 0) return line;
          return `${JSON.stringify({ id, result: replaced(result, at, other) })}\n`;
        };
        await first.restart();
        await first.call('proof', slotId(victim.place)).catch(() => undefined);
        await first.call('changes', { after: 0, limit: 5 }).catch(() => undefined);
      }),
      { numRuns: numRuns / 6 },
    );
  });

  test('closes the connection on lines that are not valid messages, or are too long', async () => {
    const lines = ['', 'null', '[]', '{"id":1e9}', '{"op":7}', '['.repeat(100_000), 'x'.repeat(5 << 20)];
    for (const line of lines) {
      const { socket } = first;
      await exchange(() => `${line}\n`);
      expect(socket.destroyed, line.slice(0, 20)).toBe(true);
    }
  });
});

test('no core sends a share, an OPRF key or the backup key to its server', () => {
  const values = new Set(servers.flatMap(({ received }) => received.match(/[\w-]{43,}/g) ?? []));
  const sent = Buffer.concat(
    [...values].flatMap((text) => [Buffer.from(text, 'base64url'), Buffer.from(text, 'hex')]),
  );
  expect([dealt.length, sent.length > 10_000]).toEqual([3 * 4, true]);
  expect([backupKey, ...dealt].filter((bytes) => sent.includes(Buffer.from(bytes)))).toEqual([]);
});
