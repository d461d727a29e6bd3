/**
 * A fleet of three and registrations in it, without anything random. The points are not on the curve, because
 * no format checks that.
 */
import { utf8 } from '../../../src/protocol/base/bytes.ts';
import { makeFleet } from '../../../src/protocol/fleet/fleet.ts';
import { encodeCredential } from '../../../src/protocol/registration/passkey-credential.ts';
import {
  type Core,
  encodeCore,
  encodeRegistration,
  type Share,
} from '../../../src/protocol/registration/registration.ts';
import {
  accountId,
  PASSCODE,
  PASSKEYS,
  RECOVERY_CODE,
  type RecoveryMethodId,
  type SlotAddress,
} from '../../../src/protocol/registration/slot.ts';
import { SUITE } from '../../../src/protocol/statements/message.ts';

export const pointOf = (byte: number) => Uint8Array.of(2, ...new Uint8Array(32).fill(byte));

export const KEYS = [1, 2, 3].map((i) => ({ identityKey: pointOf(0x10 + i), sealingKey: pointOf(0x20 + i) }));
export const FLEET = makeFleet('vault.example', 2, 2, KEYS);

export const ACCOUNT = accountId('vault.example', 'https://accounts.example', 'alice');
export const PLACES: Record<string, SlotAddress> = {
  passcode: { tenant: 'example', account: ACCOUNT, method: PASSCODE },
  'recovery-code': { tenant: 'example', account: ACCOUNT, method: RECOVERY_CODE },
  passkey: { tenant: 'example', account: ACCOUNT, method: PASSKEYS[7] as RecoveryMethodId },
};

export const CORE: Core = {
  suite: SUITE,
  fleet: FLEET.id,
  place: PLACES['passcode'] as SlotAddress,
  generation: 3,
  tombstone: false,
  unlockKey: pointOf(0x30),
  ownerKey: pointOf(0x31),
  policy: { guesses: 10, coolingOffSeconds: 86_400, graceSeconds: 2_592_000 },
  kdf: {
    kind: 'argon2id',
    memoryKiB: 65_536,
    passes: 3,
    parallelism: 1,
    salt: new Uint8Array(16).fill(0x5a),
  },
  publicShares: [1, 2, 3].map((i) => pointOf(0x40 + i)),
  secret: new Uint8Array(80).fill(0x60),
  kept: new Uint8Array(96).fill(0x62),
  credential: utf8(''),
};

/** Of a passkey. */
export const CREDENTIAL = encodeCredential({
  id: new Uint8Array(16).fill(0x70),
  algorithm: 'ES256',
  publicKey: new Uint8Array(91).fill(0x71),
  relyingParty: 'vault.example',
  origins: ['https://vault.example'],
  name: 'blue key',
});

/** Of the middle share only the hash is left. */
export const SHARES: readonly Share[] = [
  { sealing: 'aes-cbc', ephemeralKey: pointOf(0x51), wrapped: new Uint8Array(152).fill(0x61) },
  { hash: ACCOUNT },
  { sealing: 'aes-cbc', ephemeralKey: pointOf(0x53), wrapped: new Uint8Array(152).fill(0x63) },
];

export const REGISTRATION = encodeRegistration(encodeCore(CORE), SHARES);

const { policy, kdf } = CORE;
export const TOMBSTONE_CORE: Core = {
  ...CORE,
  generation: 4,
  tombstone: true,
  policy,
  kdf: { ...kdf, kind: 'none', memoryKiB: 0, passes: 0, parallelism: 0, salt: utf8('') },
  publicShares: [],
  secret: utf8(''),
  ownerKey: utf8(''),
  kept: utf8(''),
};
export const TOMBSTONE = encodeRegistration(encodeCore(TOMBSTONE_CORE), []);
