/** The nonces of a node for assertions by passkeys (src/node/core/login/passkey-nonces.ts). */
import { beforeEach, expect, it } from 'vitest';
import { PasskeyNonces } from '../../src/node/core/login/passkey-nonces.ts';
import { refused } from '../refusal.ts';
import { anyId } from './server/store/records.ts';

const [account, device, element, other] = [anyId(), anyId(), anyId(), anyId()];
let now = 5;
let nonces: PasskeyNonces;
let nonce: Uint8Array;

beforeEach(() => {
  nonces = new PasskeyNonces(() => now);
  nonce = nonces.make(account, device);
});

it('a passkey nonce is valid once, for one OPRF element, but a lost reply can be requested again', () => {
  expect(nonces.spend(account, device, nonce, element)).toBe('first');
  expect(nonces.spend(account, device, nonce, element)).toBe('again');
  expect(nonces.spend(account, device, nonce, other)).toBe('refused');
});

it('a nonce is bound to one device, one account and one process', () => {
  expect(nonces.spend(account, other, nonce, element)).toBe('refused');
  expect(nonces.spend(other, device, nonce, element)).toBe('refused');
  expect(new PasskeyNonces(() => now).spend(account, device, nonce, element)).toBe('refused');
  expect(nonces.spend(account, device, new Uint8Array(), element)).toBe('refused');
  expect(nonces.spend(account, device, nonce.slice(0, 8), element)).toBe('refused');
});

it('a nonce is valid for ten minutes, and a used one is remembered until it expires', () => {
  expect(nonces.spend(account, device, nonce, element)).toBe('first');
  now += 599_999;
  expect(nonces.spend(account, device, nonces.make(account, device), element)).toBe('first');
  expect(nonces.spend(account, device, nonce, other)).toBe('refused');
  now += 1;
  expect(nonces.spend(account, device, nonce, element)).toBe('refused');
});

it('one account cannot exhaust the nonces of other accounts', () => {
  const use = (by: typeof account) => {
    const device = anyId();
    return nonces.spend(by, device, nonces.make(by, device), element);
  };
  for (let i = 0; i < 1_024; i++) expect(use(account)).toBe('first');
  expect(() => use(account)).toThrow(refused('rate-limited'));
  expect(use(other)).toBe('first');
  now += 600_000;
  expect(use(account)).toBe('first');
});
