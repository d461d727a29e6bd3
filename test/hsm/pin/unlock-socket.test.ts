/**
 * Custodians at the unlock socket of a program that waits for a PIN: what gives the PIN, and what the unlock
 * socket refuses by name. The unlock socket tries nothing on a token. It gives the PIN that was split, or
 * nothing.
 */

import { chmodSync, existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { codeOn } from '../../../src/hsm/pin/card.ts';
import { ShareCollector } from '../../../src/hsm/pin/share-collector.ts';
import type { PinId, Share } from '../../../src/hsm/pin/shares.ts';
import type { UnlockState } from '../../../src/hsm/pin/unlock-messages.ts';
import { openUnlockSocket, type UnlockSocket } from '../../../src/hsm/pin/unlock-socket.ts';
import { cardOf } from '../../../src/operator/ceremony/cards/print.ts';
import { splitPin } from '../../../src/operator/ceremony/cards/split.ts';
import { giveShare, readUnlockState } from '../../../src/operator/ceremony/cards/unlock-client.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { refused } from '../../refusal.ts';

const PIN = 'correct-horse-battery';
const entrusted: PinId = { ceremony: 'first-fleet-2026', token: 'node-1', pin: 'user' };
const people = ['Ada', 'Grace', 'Hedy'];
const split = (what: PinId = entrusted, pin = PIN) =>
  splitPin(new Secret(pin), what, people, 2, systemRandom);

let volume: string;
let folder: string;
let socket: string;
let unlock: UnlockSocket;
let shares: Share[];
let heard: { state: UnlockState; refused: string | undefined }[];
beforeEach(async () => {
  volume = mkdtempSync(join(tmpdir(), 'holdfast-unlock-'));
  chmodSync(volume, 0o1777);
  folder = join(volume, 'made');
  socket = join(folder, 'custodians');
  heard = [];
  shares = await split();
  unlock = await openUnlockSocket(socket, new ShareCollector(entrusted), (state, refused) =>
    heard.push({ state, refused: refused?.message }),
  );
});
afterEach(async () => {
  await unlock.close();
  rmSync(volume, { recursive: true });
});

const give = (share: Share) => giveShare(socket, cardOf(share));
const code = (share: Share) => new Secret(codeOn(cardOf(share).reveal()));

test('any two of three custodians can supply the PIN, by card or by typed code, and the unlock socket reports progress', async () => {
  expect(await readUnlockState(socket)).toMatchObject({
    token: 'node-1',
    ceremony: 'first-fleet-2026',
    given: [],
    needed: 0,
  });
  expect(await give(shares[2]!)).toMatchObject({ given: [{ index: 3, custodian: 'Hedy' }], needed: 2 });
  expect(await readUnlockState(socket)).toMatchObject({
    given: [{ index: 3, custodian: 'Hedy' }],
    needed: 2,
  });
  await giveShare(socket, code(shares[0]!));
  expect((await unlock.pin).reveal()).toBe(PIN);
});

test.each([undefined, 'tpm'] as const)(
  'a host that stores the PIN on disk gets no share that was typed for: %s',
  async (announced) => {
    await unlock.close();
    unlock = await openUnlockSocket(socket, new ShareCollector(entrusted), () => undefined, 'disk');
    await expect(giveShare(socket, cardOf(shares[0]!), announced)).rejects.toThrow(refused('not-allowed'));
    expect(await readUnlockState(socket)).toMatchObject({ given: [], storesPin: 'disk' });
  },
);

test('only its own user can use the unlock socket, whose file is removed when it closes', async () => {
  expect(statSync(socket).mode & 0o777).toBe(0o600);
  await unlock.close();
  expect(existsSync(socket)).toBe(false);
  await expect(give(shares[0]!)).rejects.toThrow(refused('missing'));
});

describe('the unlock socket says why it refuses a share, and still counts the other shares:', () => {
  test.each<[string, RegExp, () => Promise<Secret<string>>]>([
    ['a share twice', /share 1 of 3 was given already/, async () => cardOf(shares[0]!)],
    [
      'a share of another token',
      /this card belongs to another token/,
      async () => cardOf((await split({ ...entrusted, token: 'node-2' }))[1]!),
    ],
    [
      'its code alone',
      /this code belongs to another ceremony, token or PIN/,
      async () => code((await split({ ...entrusted, token: 'node-2' }))[1]!),
    ],
    [
      "a share of the officer's PIN",
      /this card belongs to another pin/,
      async () => cardOf((await split({ ...entrusted, pin: 'security officer' }))[1]!),
    ],
    [
      'a share of another ceremony',
      /this card belongs to another ceremony/,
      async () => cardOf((await split({ ...entrusted, ceremony: 'other' }))[1]!),
    ],
    [
      'a mistyped code',
      /mistyped/,
      async () =>
        new Secret(
          code(shares[1]!)
            .reveal()
            .replace(/[ac]/, (letter) => (letter === 'a' ? 'c' : 'a')),
        ),
    ],
    ['something else', /mistyped/, async () => new Secret('123456')],
    ['no card', /not a custodian's card/, async () => new Secret('Code: 123')],
  ])('%s', async (_, why, wrong) => {
    await give(shares[0]!);
    await expect(giveShare(socket, await wrong())).rejects.toThrow(refused('malformed', why));
    expect(heard.at(-1)).toMatchObject({
      refused: expect.stringMatching(why),
      state: { given: [{ index: 1, custodian: 'Ada' }], needed: 2 },
    });
    await give(shares[1]!);
    expect((await unlock.pin).reveal()).toBe(PIN);
  });

  test('a card from an earlier split that comes first does not block the right ones', async () => {
    const [old] = await split();
    await give(old!);
    await give(shares[0]!);
    await give(shares[1]!);
    expect((await unlock.pin).reveal()).toBe(PIN);
  });

  test('an altered share gives no PIN, and all shares of its split must be given again', async () => {
    const altered = {
      ...shares[1]!,
      value: new Secret(shares[1]!.value.reveal().map((byte, i) => (i === 0 ? byte ^ 1 : byte))),
    };
    await give(shares[0]!);
    await expect(give(altered)).rejects.toThrow(
      refused('malformed', /do not give the PIN: one was altered. All of them must be given again/),
    );
    expect(await readUnlockState(socket)).toMatchObject({ given: [], needed: 0 });
    await give(shares[0]!);
    await give(shares[2]!);
    expect((await unlock.pin).reveal()).toBe(PIN);
  });

  test('shares from more than eight different splits of the PIN are refused', async () => {
    for (let i = 0; i < 8; i += 1) await give((await split())[0]!);
    await expect(give(shares[0]!)).rejects.toThrow(refused('malformed', /too many splittings/));
  });

  test('a malformed or endless message, which the unlock socket does not echo', async () => {
    const say = (text: string) =>
      new Promise<string>((resolve) => {
        let answer = '';
        const client = connect(socket).on('data', (chunk) => {
          answer += chunk;
        });
        client.on('close', () => resolve(answer)).on('error', () => undefined);
        client.write(text);
      });
    expect(await say('{"share":7}\n')).toContain('expected a message in the format holdfast/custody/v1');
    expect(await say('my secret\n')).not.toContain('my secret');
    expect((await say('x'.repeat(10_000))).split('\n')).toHaveLength(2);
    await give(shares[0]!);
  });
});

test('the unlock socket and the custodian refuse a socket in a folder that others may write to', async () => {
  chmodSync(folder, 0o777);
  await expect(give(shares[0]!)).rejects.toThrow(refused('not-allowed'));
  await expect(
    openUnlockSocket(join(folder, 'second'), new ShareCollector(entrusted), () => undefined),
  ).rejects.toThrow(/nobody else may write to it/);
  chmodSync(folder, 0o700);
});

test('the unlock socket replaces the socket of a killed program, but neither a file nor a socket that answers', async () => {
  await expect(openUnlockSocket(socket, new ShareCollector(entrusted), () => undefined)).rejects.toThrow(
    /another program waits/,
  );
  const file = join(folder, 'file');
  writeFileSync(file, '');
  await expect(openUnlockSocket(file, new ShareCollector(entrusted), () => undefined)).rejects.toThrow(
    /is not a socket/,
  );
});

test("a custodian's command gives no share to a program of a later version", async () => {
  const later = join(folder, 'later');
  let received = '';
  const server = createServer((client) => {
    client.on('data', (chunk) => {
      received += chunk;
    });
    client.on('error', () => undefined);
    client.write('{"type":"holdfast/custody/v2","ceremony":"","token":"","given":[],"needed":0}\n');
  });
  await new Promise<void>((resolve) => server.listen(later, resolve));
  await expect(giveShare(later, cardOf(shares[0]!))).rejects.toThrow(
    refused('malformed', /the other end may run a different version/),
  );
  expect(received).toBe('');
  await new Promise((resolve) => server.close(resolve));
});
