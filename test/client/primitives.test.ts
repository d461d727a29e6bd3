/** Tests that native primitives are used only if they are correct, and then change no result. */
import * as nodeCrypto from 'node:crypto';
import { p256 } from '@noble/curves/nist.js';
import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Secret } from '#protocol/base';
import { memoryStorage, openHistory } from '../../src/client/history.ts';
import { generateKey } from '../../src/client/index.ts';
import type { NativePrimitives } from '../../src/client/platforms/mobile/platform.ts';
import { primitivesOf } from '../../src/client/platforms/react-native/quick-crypto.ts';
import { MemoryFleet } from '../../src/client/platforms/testing/index.ts';
import { usePrimitives } from '../../src/protocol/device/native-primitives.ts';
import { encodeScalar, ORDER } from '../../src/protocol/oprf/scalar.ts';
import { publicKeyOf, signWithUnlock } from '../../src/protocol/registration/unlock.ts';
import { refused } from '../refusal.ts';
import { primitives as right } from './embedded/native.ts';

const fleet = new MemoryFleet();
const wholeBuffer = (bytes: Uint8Array) => new Uint8Array(bytes.buffer);
const stripped = (bytes: Uint8Array) => bytes.subarray(bytes.findIndex(Boolean));
const zeroed = (bytes: Uint8Array) => new Uint8Array(bytes.length);
const byX = (point: Uint8Array) =>
  p256.Point.fromBytes(Uint8Array.of(2 + (point[64]! & 1), ...point.subarray(1, 33))).toBytes(false);
const leftAligned = (scalar: Uint8Array) => Buffer.concat([stripped(scalar)], 32);
const reused = new Uint8Array(32);

it.each<[string, Partial<NativePrimitives>]>([
  ['ignores the offset', { sha256: (data) => right.sha256(wholeBuffer(data)) }],
  ['reuses its result', { sha256: (data) => Object.assign(reused, right.sha256(data)) }],
  ['drops a zero of x', { publicKey: (k) => Uint8Array.of(4, ...stripped(right.publicKey(k).subarray(1))) }],
  ['shifts a short scalar', { publicKey: (k) => right.publicKey(leftAligned(k)) }],
  ['shifts a short scalar in ECDH', { ecdh: (k, point) => right.ecdh(leftAligned(k), point) }],
  ['drops a zero of the secret', { ecdh: (k, point) => stripped(right.ecdh(k, point)) }],
  ['multiplies invalid points', { ecdh: (k, point) => right.ecdh(k, byX(point)) }],
  ['accepts all', { verify: () => true }],
  ['answers with a promise', { verify: (() => Promise.resolve(false)) as never }],
  ['refuses a high s', { verify: (point, message, signature) => p256.verify(signature, message, point) }],
  ['accepts zeros', { verify: (...input) => !input[2].some(Boolean) || right.verify(...input) }],
  ['accepts other messages', { verify: (...input) => input[1].length % 2 === 1 || right.verify(...input) }],
  ['accepts invalid keys', { verify: (point, ...rest) => right.verify(byX(point), ...rest) }],
])('connect refuses a crypto primitive that %s, before any request', async (_, wrong) => {
  const fetch = vi.fn();
  await expect(fleet.connect('alice', { primitives: { ...right, ...wrong }, fetch })).rejects.toEqual(
    refused('configuration', `"${Object.keys(wrong)}"`),
  );
  expect(fetch).not.toHaveBeenCalled();
});

it.each<[string, Partial<NativePrimitives>]>([
  ['ignores its key', { hmac: (key, data) => right.hmac(zeroed(key), data) }],
  ['encrypts without the nonce', { encrypt: (key, nonce, data) => right.encrypt(key, zeroed(nonce), data) }],
  ['decrypts without the key', { decrypt: (key, nonce, data) => right.decrypt(zeroed(key), nonce, data) }],
  ['has a fixed buffer', { deflate: (data) => right.deflate(data.subarray(0, 65_536)) }],
])('a history refuses a crypto primitive that %s, on every call', async (_, wrong) => {
  const history = openHistory({
    key: generateKey(),
    storage: memoryStorage(),
    primitives: { ...right, ...wrong },
  });
  for (const _time of [1, 2])
    await expect(history.backup([], { marks: [crypto.randomUUID()] })).rejects.toEqual(
      refused('configuration', `"${Object.keys(wrong)}"`),
    );
});

it('native primitives sign as RFC 6979 says, and verify as the JavaScript library does', async () => {
  const publicKey = vi.fn(right.publicKey);
  const verify = usePrimitives({ ...right, publicKey });
  await fc.assert(
    fc.property(fc.bigInt(1n, ORDER - 1n), fc.uint8Array(), (number, message) => {
      const scalar = new Secret(encodeScalar(number));
      publicKey.mockClear();
      const signature = signWithUnlock(scalar, message);
      expect(publicKey).toHaveBeenCalledOnce();
      expect(signature).toEqual(p256.sign(message, scalar.reveal(), { lowS: false }));
      expect(verify(publicKeyOf(scalar), message, signature)).toBe(true);
      expect(verify(publicKeyOf(scalar), Uint8Array.of(0, ...message), signature)).toBe(false);
    }),
    { numRuns: 30 },
  );
});

it("React Native's primitives work on the module that quick-crypto imitates, and keep their limits", async () => {
  const native = primitivesOf({ ...nodeCrypto, Buffer } as never);
  usePrimitives(native);
  const deflated = await right.deflate(new Uint8Array(5000));
  expect(await native.inflate(deflated, 5000)).toHaveLength(5000);
  expect(() => native.inflate(deflated, 4999)).toThrow('more than');
  const key = new Uint8Array(32);
  const tag = await native.encrypt(key, key.subarray(20), new Uint8Array());
  expect(() => native.decrypt(key, key.subarray(20), tag.subarray(0, 12))).toThrow('tag');
});

it('rotate works on an engine without Promise.allSettled', async () => {
  const missing = vi
    .spyOn(Promise, 'allSettled')
    .mockRejectedValue(new TypeError('undefined is not a function'));
  onTestFinished(() => missing.mockRestore());
  const vault = await fleet.connect('bob', { primitives: right });
  const key = generateKey();
  await vault.store('830947', key);
  expect(await vault.checkKey((await vault.rotate(key, '592816')).key)).toBe('current');
});
