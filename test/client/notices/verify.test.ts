/** Tests that `verifyNotices` accepts only what a node of the fleet entry has signed for this tenant. */
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  accountIdOf,
  noticeService,
  sqliteNoticeStore,
  verifyNotices,
} from '../../../src/client/platforms/backend/notices/index.ts';
import { signedHeaders } from '../../../src/platform/http/message-signatures.ts';
import { NO_ID, toBase64url } from '../../../src/protocol/base/bytes.ts';
import { makeEntry } from '../../../src/protocol/fleet/entry.ts';
import { newFleet, signWith } from '../../node/server/http/fleet.ts';
import { entryFleet } from '../../protocol/fleet/entries.ts';
import { refusalOf, refused } from '../../refusal.ts';

const [own, next, stranger] = [newFleet(), newFleet(), newFleet()];
const fleets = [own, next].map(({ fleet, nodes }) => {
  const template = entryFleet(fleet.namespace, nodes.length);
  const listed = nodes.map(({ id, identityKey, sealingKey }, i) => ({
    ...template.nodes[i]!,
    ...{ id, identityKey: toBase64url(identityKey), sealingKey: toBase64url(sealingKey) },
  }));
  return { ...template, id: fleet.id, nodes: listed };
});
const validity = { validFrom: '2026-01-01T00:00:00Z', validUntil: '2027-01-01T00:00:00Z' };
const entry = makeEntry({
  namespace: own.fleet.namespace,
  sequence: 1,
  previous: NO_ID,
  ...validity,
  fleets,
});
const fleet = { tenant: 'acme', entry: `${entry.line}\n` };
const NOTICE = { id: '1', account: 'a', event: 'deleted', time: 1, reason: 'größer' };

async function posted(changed: object = {}, { nodes: [node] } = own) {
  const sign = signWith(node!.identity.privateKey);
  const body = JSON.stringify({ fleet: own.fleet.id, tenant: 'acme', notices: [NOTICE], ...changed });
  return [await signedHeaders(body, { publicKey: node!.identityKey, sign }), body] as const;
}

it('`verifyNotices` accepts the fleet entry, the headers and the body in each supported form', async () => {
  const [headers, body] = await posted();
  const shouted = Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name.toUpperCase(), [value]]),
  );
  const signer = { node: own.nodes[0]!.id, fleet: own.fleet.id, quorum: own.fleet.quorum };
  for (const form of [fleet.entry, JSON.parse(entry.line), entry, structuredClone(entry)])
    for (const given of [headers, new Headers(headers), shouted])
      for (const raw of [body, Buffer.from(body)])
        expect(verifyNotices({ tenant: 'acme', entry: form }, given, raw)).toEqual([
          { ...NOTICE, ...signer, receivedMs: expect.closeTo(Date.now(), -5) },
        ]);
  expect(verifyNotices(fleet, ...(await posted({ notices: [] })))).toEqual([]);
});

it('`noticeService` sends a message once, and reads no endless body', async () => {
  const sent: string[] = [];
  const store = sqliteNoticeStore(new DatabaseSync(':memory:'));
  const { receive, sendDue } = noticeService({ fleet, store, send: ({ kind }) => sent.push(kind) });
  const post = (init: object) => receive(new Request('https://app.invalid', { method: 'POST', ...init }));
  const [headers, body] = await posted({ notices: [{ ...NOTICE, event: 'locked', way: 'passcode' }] });
  for (const _ of [1, 2]) {
    expect((await post({ headers, body })).status).toBe(204);
    await sendDue(Date.now() + 120_000);
  }
  expect(sent).toEqual(['locked']);

  let pieces = 0;
  const long = new ReadableStream({
    pull: (stream) => (++pieces > 100 ? stream.close() : stream.enqueue(new Uint8Array(100_000))),
  });
  await expect(post({ headers, body: long, duplex: 'half' })).rejects.toMatchObject({ code: 'malformed' });
  expect(pieces).toBeLessThan(20);
});

it('`verifyNotices` rejects a request in which any character is changed', async () => {
  const [{ 'content-type': _, ...headers }, body] = await posted();
  const request: Record<string, string> = { ...headers, body };
  const changing = fc.property(fc.constantFrom(...Object.keys(request)), fc.nat(), (name, place) => {
    const text = request[name]!;
    const at = place % text.length;
    const changed = {
      ...request,
      [name]: text.slice(0, at) + (text[at] === 'A' ? 'Q' : 'A') + text.slice(at + 1),
    };
    expect(refusalOf(() => verifyNotices(fleet, changed, changed['body']!))).toBe('not-signed');
  });
  await fc.assert(changing, { numRuns: 300 });
  expect(refusalOf(() => verifyNotices(fleet, {}, body))).toBe('not-signed');
});

it.each([
  ['not-signed', 'update the entry', {}, stranger],
  ['wrong-fleet', 'another fleet', {}, next],
  ['not-allowed', 'another tenant', { tenant: 'other' }, own],
  ['malformed', 'time', { notices: [{ ...NOTICE, time: 'now' }] }, own],
] as const)('`verifyNotices` fails with %s: %s', async (code, words, changed, signer) => {
  const request = await posted(changed, signer);
  expect(() => verifyNotices(fleet, ...request)).toThrow(refused(code, words));
});

it('`verifyNotices` ignores what a node claims about the signer, the time of arrival, or a move to an unknown fleet', async () => {
  const claims = { node: 'another', fleet: 'another', quorum: 1, receivedMs: 0 };
  const targets = [next, own, stranger].map(({ fleet: { id } }) => id);
  const notices = targets.map((movedTo) => ({ ...NOTICE, ...claims, movedTo }));
  const got = verifyNotices(fleet, ...(await posted({ notices })));
  expect(got.map(({ movedTo }) => movedTo)).toEqual([next.fleet.id, undefined, undefined]);
  for (const [name, claim] of Object.entries(claims)) expect(got[0]).not.toHaveProperty(name, claim);
});

it('`verifyNotices` explains the mistakes that a backend can make in calling it', async () => {
  const [headers, body] = await posted();
  expect(() => verifyNotices(fleet, headers, JSON.parse(body))).toThrow(
    refused('configuration', 'parsed JSON'),
  );
  expect(() => verifyNotices({ tenant: 'acme' }, headers, body)).toThrow(refused('configuration', '"entry"'));
  expect(() => accountIdOf(fleet, 'issuer', 7 as never)).toThrow(refused('malformed', 'strings'));
});
