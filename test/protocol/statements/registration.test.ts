/**
 * Invariant 5 for registrations: one that parses is well-formed and within its bounds, and its digest covers every
 * byte.
 */

import { describe, expect, test } from 'vitest';
import { type Id, toHex } from '../../../src/protocol/base/bytes.ts';
import { HoldfastError } from '../../../src/protocol/base/errors.ts';
import { makeFleet } from '../../../src/protocol/fleet/fleet.ts';
import {
  type Core,
  dropShares,
  encodeCore,
  encodeRegistration,
  parseRegistration,
  type Share,
} from '../../../src/protocol/registration/registration.ts';
import { checkMethod, PASSKEYS_MAX } from '../../../src/protocol/registration/slot.ts';
import { refused } from '../../refusal.ts';
import {
  CORE,
  FLEET,
  KEYS,
  PLACES,
  pointOf,
  REGISTRATION,
  SHARES,
  TOMBSTONE,
  TOMBSTONE_CORE,
} from './fixtures.ts';

const encoded = (changes: Partial<Core>, shares = SHARES) =>
  encodeRegistration(encodeCore({ ...CORE, ...changes }), shares);

/** The digest, or undefined if the registration does not parse. */
function digestOf(bytes: Uint8Array): Id | undefined {
  try {
    return parseRegistration(bytes, FLEET).digest;
  } catch (error) {
    if (error instanceof HoldfastError) return undefined;
    throw error;
  }
}

describe('the digest of', () => {
  test.each([
    ['a registration', REGISTRATION],
    ['a tombstone', TOMBSTONE],
  ])('%s changes with any byte, unless the change is refused', (_, bytes) => {
    const whole = digestOf(bytes);
    expect(whole).toBeDefined();
    let parsed = 0;
    for (let at = 0; at < bytes.length; at += 1) {
      const changed = bytes.slice();
      changed[at] = (changed[at] ?? 0) ^ (1 << (at % 8));
      const digest = digestOf(changed);
      expect(digest, `byte ${at}`).not.toBe(whole);
      if (digest !== undefined) parsed += 1;
    }
    // Most bytes belong to keys, shares and secret, which no parser can refuse. If none parsed, the test
    // would check nothing.
    expect(parsed).toBeGreaterThan(30);
  });

  test('a truncated or extended registration cannot be computed, because the registration is refused', () => {
    for (let length = 0; length < REGISTRATION.length; length += 1)
      expect(digestOf(REGISTRATION.slice(0, length))).toBeUndefined();
    expect(digestOf(Uint8Array.of(...REGISTRATION, 0))).toBeUndefined();
  });

  test('a registration whose shares are dropped stays the same, and so do the remaining bytes', () => {
    const whole = parseRegistration(REGISTRATION, FLEET);
    for (const keep of [undefined, 0, 2]) {
      const dropped = dropShares(whole, FLEET, keep);
      expect(dropped.digest).toBe(whole.digest);
      expect(dropped.shares.map((share) => 'hash' in share)).toEqual([keep !== 0, true, keep !== 2]);
      expect(dropped.core).toEqual(whole.core);
    }
  });

  test('a registration changes if a share names another sealing suite, and a suite that nobody knows is refused', () => {
    const at = encoded({}, []).length;
    const named = (suite: number) => REGISTRATION.map((byte, i) => (i === at ? suite : byte));
    expect(toHex(named(1))).toBe(toHex(REGISTRATION));
    expect(digestOf(named(2))).not.toBe(digestOf(REGISTRATION));
    expect(() => parseRegistration(named(3), FLEET)).toThrow(refused('malformed'));
  });

  test('a registration changes if one share moves to another node', () => {
    expect(digestOf(encoded({}, [...SHARES].reverse()))).not.toBe(digestOf(REGISTRATION));
  });
});

describe('the bounds of a registration', () => {
  const { policy, kdf } = CORE;
  test.each<[string, Partial<Core>]>([
    ['generation 0', { generation: 0 }],
    ['no guesses', { policy: { ...policy, guesses: 0 } }],
    ['eleven guesses at a passcode', { policy: { ...policy, guesses: 11 } }],
    ['a cooling-off beyond a year', { policy: { ...policy, coolingOffSeconds: 365 * 86_400 + 1 } }],
    ['a grace beyond a year', { policy: { ...policy, graceSeconds: 365 * 86_400 + 1 } }],
    ['a passcode that nothing hardens', { kdf: { ...kdf, kind: 'none' } }],
    ['too few public shares', { publicShares: [pointOf(1), pointOf(2)] }],
    ['too many public shares', { publicShares: [pointOf(1), pointOf(2), pointOf(3), pointOf(4)] }],
  ])('exclude %s', (_, changes) => {
    expect(() => parseRegistration(encoded(changes), FLEET)).toThrow(refused('malformed'));
  });

  test('allow a recovery code any number of guesses and no hardening', () => {
    const place = PLACES['recovery-code'] as Core['place'];
    const bytes = encoded({
      place,
      kdf: { ...kdf, kind: 'none' },
      policy: { ...policy, guesses: 0x7fff_ffff },
    });
    expect(parseRegistration(bytes, FLEET).core.policy.guesses).toBe(0x7fff_ffff);
    expect(() =>
      parseRegistration(encoded({ place, policy: { ...policy, guesses: 0x8000_0000 } }), FLEET),
    ).toThrow(refused('malformed'));
  });

  test('allow an account a few passkeys, and a passcode and a recovery code without names', () => {
    const passkey = (at: number) => () => checkMethod({ kind: 'passkey', name: Uint8Array.of(at) });
    expect(passkey(PASSKEYS_MAX - 1)).not.toThrow();
    expect(passkey(PASSKEYS_MAX)).toThrow(refused('malformed'));
    for (const kind of ['passcode', 'recovery-code'] as const)
      expect(() => checkMethod({ kind, name: Uint8Array.of(0) })).toThrow(refused('malformed'));
  });

  test('fix the sizes of secret, credential and salt', () => {
    expect(() => encoded({ secret: new Uint8Array(129) })).toThrow(refused('too-large'));
    expect(() => encoded({ credential: new Uint8Array(2049) })).toThrow(refused('too-large'));
    expect(() => encoded({ kdf: { ...kdf, salt: new Uint8Array(33) } })).toThrow(refused('too-large'));
  });

  test('exclude a missing or an extra share', () => {
    expect(() => parseRegistration(encoded({}, SHARES.slice(1)), FLEET)).toThrow(refused('malformed'));
    expect(() => parseRegistration(encoded({}, [...SHARES, ...SHARES]), FLEET)).toThrow(refused('malformed'));
  });

  test('exclude a secret or shares in a tombstone', () => {
    const tombstone = (changes: Partial<Core>, shares: readonly Share[] = []) =>
      encodeRegistration(encodeCore({ ...TOMBSTONE_CORE, ...changes }), shares);
    expect(toHex(tombstone({}))).toBe(toHex(TOMBSTONE));
    expect(() => parseRegistration(tombstone({ secret: Uint8Array.of(1) }), FLEET)).toThrow(
      refused('malformed'),
    );
    expect(() => parseRegistration(tombstone({ publicShares: CORE.publicShares }), FLEET)).toThrow(
      refused('malformed'),
    );
    expect(() => parseRegistration(tombstone({}, SHARES), FLEET)).toThrow(refused('malformed'));
  });

  test('exclude another fleet, another namespace and another order of nodes', () => {
    const others = [
      makeFleet('vault.example.org', 2, 2, KEYS),
      makeFleet('vault.example', 3, 3, KEYS),
      makeFleet('vault.example', 2, 2, [...KEYS].reverse()),
    ];
    for (const other of others)
      expect(() => parseRegistration(REGISTRATION, other)).toThrow(refused('wrong-fleet'));
  });
});
