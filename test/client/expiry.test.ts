/**
 * Tests that with the default expiry, a stolen login cannot later use a request that nobody
 * finished.
 */
import './fast-crypto.ts';
import { expect, test } from 'vitest';
import { generateRecoveryCode, readRecoveryCode } from '#protocol/client';
import { PASSCODE, RECOVERY_CODE } from '#protocol/registration';
import { generateKey } from '../../src/client/index.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { clientOf } from '../../src/client/vault/internals.ts';
import { generateClientScalar } from '../../src/client/vault/login/client-key.ts';
import { nonceFor } from '../../src/client/vault/login/id-token.ts';
import { decodeJson, encodeText, envelope, requests } from '../../src/protocol/exports/api.ts';
import { clientKeyId } from '../../src/protocol/exports/registration.ts';
import {
  decodeMessage,
  publicKeyOf,
  signMessage,
  signWithUnlock,
} from '../../src/protocol/exports/statements.ts';
import { DAY_MS, NEW_PIN, PIN } from './device.ts';
import { secret } from './rotation/account.ts';

const WEEK_MS = 7 * DAY_MS;
const EXPIRY_MS = 30 * DAY_MS;
const newFleet = () => new MemoryFleet();

/**
 * Sends a recorded registration again, with a new login and a new device key.
 * @returns what the nodes answer: `vote`, or the code of a refusal
 */
async function replay(fleet: MemoryFleet, url: string, text: string): Promise<readonly string[]> {
  const { fetch, login } = fleet.optionsFor('alice');
  const scalar = generateClientScalar();
  const clientKey = publicKeyOf(scalar);
  const recorded = decodeJson(requests.register, JSON.parse(text), 'the body');
  const fields = {
    ...decodeMessage('client/request', recorded.request.bytes),
    signer: clientKeyId(clientKey),
    expiry: BigInt(Math.floor(fleet.nowMs / 1000) + 60),
  };
  const request = signMessage('client/request', fields, (bytes) => signWithUnlock(scalar, bytes));
  const accessToken = await (login as (asked: { nonce: string }) => string)({ nonce: nonceFor(clientKey) });
  const response = await fetch(url, {
    method: 'POST',
    headers: { authorization: `Bearer ${accessToken}` },
    body: encodeText(requests.register, { ...recorded, clientKey, request }),
  });
  const { said, refused } = decodeJson(
    envelope,
    JSON.parse(await (response as Response).text()),
    'the answer',
  );
  return [...said.map(() => 'vote'), ...refused.map(({ refusal }) => refusal.refused)];
}

/** A backend announces the deletion of an account with a code and a secret, and never finishes it. */
async function abandonedDeletion(fleet: MemoryFleet) {
  const [owner, key] = [await fleet.connect('alice'), generateKey()];
  await owner.store(PIN, key);
  const code = await owner.addRecoveryCode(key);
  await owner.setSecret(key, 'identity', Uint8Array.of(1, 2, 3));
  const { fetch } = fleet.optionsFor('alice');
  const tombstones: (readonly [url: string, body: string])[] = [];
  const backend = await fleet.connect('alice', {
    fetch(url, init) {
      if (url.endsWith('/register')) tombstones.push([url, String(init.body)]);
      return fetch(url, init);
    },
  });
  await backend.account.announceDeletion('request 4711');
  expect(await owner.announced()).toHaveLength(3);
  async function resend(): Promise<readonly string[]> {
    const answers = await Promise.all(tombstones.map((sent) => replay(fleet, ...sent)));
    return [...new Set(answers.flat())].sort();
  }
  return { owner, key, code, resend };
}

test('resending an abandoned deletion 200 days later only announces it again', async () => {
  const fleet = newFleet();
  const { owner, key, resend } = await abandonedDeletion(fleet);
  fleet.advance(200 * DAY_MS);
  expect(await owner.announced()).toEqual([]);
  expect(await resend()).toEqual(['cooling-off']);
  const anew = { kind: 'deletion', announcedMs: fleet.nowMs, earliestMs: fleet.nowMs + WEEK_MS };
  expect(await owner.announced()).toMatchObject([anew, anew, anew]);
  fleet.advance(WEEK_MS - 1);
  expect(await resend()).toEqual(['cooling-off']);
  expect(await owner.cancel(key)).toBe(3);
  fleet.advance(200 * DAY_MS);
  expect(await resend()).toEqual(['cancelled']);
});

test('repeating the id of an abandoned deletion request deletes nothing', async () => {
  const fleet = newFleet();
  await abandonedDeletion(fleet);
  fleet.advance(200 * DAY_MS);
  const other = await fleet.connect('alice');
  await other.account.announceDeletion('request 4711');
  expect((await other.recover(PIN)).kind).toBe('opened');
});

test('resending an abandoned deletion 200 days after a new passcode deletes nothing', async () => {
  const fleet = newFleet();
  const { owner, key, code, resend } = await abandonedDeletion(fleet);
  await owner.store(NEW_PIN, key);
  fleet.advance(200 * DAY_MS);
  expect(await resend()).toEqual(['cooling-off', 'stale-generation']);
  expect((await owner.secrets(key)).get('identity')).toEqual(Uint8Array.of(1, 2, 3));
  expect((await (await fleet.connect('alice')).recoverWithCode(code)).kind).toBe('opened');
});

test('an announced deletion stays pending, and nodes vote for it, until the moment it expires', async () => {
  const fleet = newFleet();
  const { owner, resend } = await abandonedDeletion(fleet);
  fleet.advance(WEEK_MS + EXPIRY_MS - 1);
  expect(await owner.announced()).toHaveLength(3);
  expect(await resend()).toEqual(['vote']);
  fleet.advance(200 * DAY_MS);
  expect(await owner.announced(), 'votes never expire').toHaveLength(3);
});

test('while a node is down, an announcement that has expired at the others stays listed and can be cancelled', async () => {
  const fleet = newFleet();
  const { owner, key } = await abandonedDeletion(fleet);
  fleet.advance(WEEK_MS + EXPIRY_MS);
  fleet.stop(3);
  const { events } = await clientOf(owner).events(PASSCODE);
  const expired = { isExpired: true };
  expect(events.find(({ kind }) => kind === 'announced')?.seen).toMatchObject([expired, expired]);
  expect(await owner.cancel(key)).toBe(3);
});

async function expiredRecovery(waitMs: number) {
  const fleet = newFleet();
  const [owner, asker, key] = [await fleet.connect('alice'), await fleet.connect('alice'), generateKey()];
  await owner.store(PIN, key);
  const codes: string[] = [];
  await owner.addContact(key, 'Bob', { show: (code) => codes.push(code), waitSeconds: waitMs / 1000 });
  await asker.recoverWithContacts(codes);
  fleet.advance(waitMs + EXPIRY_MS);
  expect(await owner.announced()).toEqual([]);
  return { fleet, owner, ask: () => asker.recoverWithContacts(codes) };
}

test('an expired recovery by contacts must go through the waiting time again', async () => {
  const { fleet, owner, ask } = await expiredRecovery(WEEK_MS);
  expect(await ask()).toEqual({ kind: 'waiting', waitMs: WEEK_MS });
  expect(await owner.announced()).toMatchObject([{ kind: 'recovery', earliestMs: fleet.nowMs + WEEK_MS }]);
  fleet.advance(WEEK_MS);
  expect((await ask()).kind).toBe('opened');
});

test('an expired recovery by contacts is announced again even if it has no waiting time', async () => {
  const { fleet, owner, ask } = await expiredRecovery(0);
  await ask();
  expect(await owner.announced()).toMatchObject([{ kind: 'recovery', announcedMs: fleet.nowMs }]);
});

test('a recovery method with a longer wait does not make an expired announcement valid again', async () => {
  const fleet = newFleet();
  const [owner, key] = [await fleet.connect('alice'), generateKey()];
  await owner.store(PIN, key);
  const client = clientOf(await fleet.connect('alice'));
  const input = readRecoveryCode(generateRecoveryCode((length) => new Uint8Array(length)).reveal());
  const send = () => client.deposit(RECOVERY_CODE, secret(generateKey()), input, { kdf: { kind: 'none' } });
  await send();
  fleet.advance(45 * DAY_MS);
  await owner.addContact(key, 'Bob', { show: () => undefined, waitSeconds: 30 * 86_400 });
  expect(await owner.announced()).toEqual([]);
  expect(await send()).toEqual({ kind: 'waiting', secondsLeft: 30 * 86_400 });
  expect(await owner.announced()).toHaveLength(1);
});
