import { createCipheriv, createDecipheriv, createECDH } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { nativeArgon2id } from '../../../src/client/platforms/node/argon2id.ts';
import { normalisePasscode } from '../../../src/client/vault/passcode/passcode.ts';
import { concatBytes } from '../../../src/protocol/base/bytes.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { dealRegistration } from '../../../src/protocol/device/make-registration.ts';
import { blindInput, openRegistration } from '../../../src/protocol/device/open-secret.ts';
import { type Fleet, makeFleet } from '../../../src/protocol/fleet/fleet.ts';
import { checkIn, elementIn } from '../../../src/protocol/oprf/element.ts';
import { evaluate } from '../../../src/protocol/oprf/oprf.ts';
import { KDF_MIN } from '../../../src/protocol/registration/kdf.ts';
import {
  coreOf,
  parseRegistration,
  type Registration,
  shareContext,
} from '../../../src/protocol/registration/registration.ts';
import { PASSCODE } from '../../../src/protocol/registration/slot.ts';
import { publicKeyOf } from '../../../src/protocol/registration/unlock.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';

const tools = { random: systemRandom, argon2id: nativeArgon2id };
const POLICY = { guesses: 10, coolingOffSeconds: 0, graceSeconds: 0 };
const RIGHT = normalisePasscode('271828');
const WRONG = normalisePasscode('314159');

/** Nodes with sealing keys in OpenSSL. They do on the host what a token does inside. */
function softwareFleet(n: 3 | 5) {
  const hosts = Array.from({ length: n }, () => {
    const sealing = createECDH('prime256v1');
    sealing.generateKeys();
    return sealing;
  });
  const keys = hosts.map((sealing) => ({
    identityKey: publicKeyOf(new Secret(systemRandom(32).fill(1, 0, 1))),
    sealingKey: new Uint8Array(sealing.getPublicKey(null, 'compressed')),
  }));
  const fleet = makeFleet('test', (n + 1) / 2, (n + 1) / 2, keys);
  /** The share that node i can open, or undefined. */
  const open = (registration: Registration, i: number): Secret<Uint8Array> | undefined => {
    const share = registration.shares[i];
    const node = fleet.nodes[i];
    const sealing = hosts[i];
    if (share === undefined || node === undefined || sealing === undefined || 'hash' in share)
      return undefined;
    try {
      const x = sealing.computeSecret(share.ephemeralKey);
      const cipher = createCipheriv('aes-256-cbc', x, Buffer.alloc(16)).setAutoPadding(false);
      const kek = cipher.update(shareContext(fleet, node, share.ephemeralKey, coreOf(registration)));
      const unwrap = createDecipheriv('id-aes256-wrap-pad', kek, Buffer.from('a65959a6', 'hex'));
      const pkcs8 = Buffer.concat([unwrap.update(share.wrapped), unwrap.final()]);
      return new Secret(new Uint8Array(pkcs8.subarray(36, 68)));
    } catch {
      return undefined;
    }
  };
  return { fleet, open };
}

/** The answer of a token with this share. */
function answerOf(share: Secret<Uint8Array> | undefined, i: number, element: Uint8Array) {
  const x = (point: Uint8Array) =>
    evaluate(share ?? expect.fail('the share does not open'), point).subarray(1);
  return { index: i + 1, evaluated: concatBytes(x(elementIn(element)), x(checkIn(element))) };
}

async function dealt(fleet: Fleet, secret: Uint8Array): Promise<Registration> {
  const place = { tenant: 'test', account: hash(new Uint8Array()), method: PASSCODE };
  const deposit = { secret: new Secret(secret), input: RIGHT, policy: POLICY, kdf: KDF_MIN };
  return parseRegistration((await dealRegistration(fleet, place, 1, deposit, tools)).registration, fleet);
}

describe('a registration', () => {
  const secret = systemRandom(32);

  it('decrypts with any threshold of node answers only for the right passcode, and the result is conclusive either way', async () => {
    const { fleet, open } = softwareFleet(5);
    const registration = await dealt(fleet, secret);
    for (const passcode of [RIGHT, WRONG]) {
      const { blind, element } = blindInput(passcode, systemRandom);
      const answers = [4, 0, 2].map((i) => answerOf(open(registration, i), i, element));
      const opening = await openRegistration(fleet, registration, passcode, blind, answers, tools);
      expect(opening.opened?.secret).toEqual(passcode === RIGHT ? secret : undefined);
      expect(opening).toMatchObject({ sure: true, liars: [] });
    }
  });

  it('on 5 nodes decrypts despite two false answers, and names their senders; with one more node down the result is unknown', async () => {
    const { fleet, open } = softwareFleet(5);
    const registration = await dealt(fleet, secret);
    const other = new Secret(systemRandom(32).fill(1, 0, 1));
    for (const passcode of [RIGHT, WRONG]) {
      const { blind, element } = blindInput(passcode, systemRandom);
      const honest = [0, 1, 2].map((i) => answerOf(open(registration, i), i, element));
      const right = answerOf(open(registration, 3), 3, element).evaluated;
      const lies = [
        answerOf(other, 3, element).evaluated,
        concatBytes(right.subarray(0, 32), systemRandom(32)),
        concatBytes(answerOf(other, 3, element).evaluated.subarray(0, 32), right.subarray(32)),
        concatBytes(right.subarray(32), right.subarray(0, 32)),
        honest[0]?.evaluated ?? expect.fail('an honest answer'),
        new Uint8Array(64),
        new Uint8Array(64).fill(0xff),
        right.subarray(1),
      ];
      for (const evaluated of lies) {
        const answers = [{ index: 4, evaluated }, ...honest, { index: 5, evaluated }];
        const opening = await openRegistration(fleet, registration, passcode, blind, answers, tools);
        expect(opening).toMatchObject({ sure: true, liars: [4, 5] });
        expect(opening.opened?.secret).toEqual(passcode === RIGHT ? secret : undefined);
        // With one honest node down the result is unknown, and never "wrong".
        const fewer = await openRegistration(
          fleet,
          registration,
          passcode,
          blind,
          answers.slice(0, 3),
          tools,
        );
        expect(fewer).toEqual({ sure: false, liars: [4] });
      }
    }
  });

  it('has no share that decrypts if any byte of the fields that all its shares depend on is changed', async () => {
    const { fleet, open } = softwareFleet(3);
    const registration = await dealt(fleet, secret);
    const core = coreOf(registration).length;
    let refused = 0;
    for (let at = 2; at < 2 + core; at += 1) {
      const changed = registration.bytes.slice();
      changed[at] = (changed[at] as number) ^ 1;
      try {
        const other = parseRegistration(changed, fleet);
        for (const i of [0, 1, 2]) expect(open(other, i), `byte ${at}`).toBeUndefined();
      } catch (error) {
        if (!(error instanceof Error) || !('code' in error)) throw error;
        refused += 1;
      }
    }
    expect(refused).toBeLessThan(core);
  });

  it('gets the same OPRF element from a saved blind only with the same passcode, so an interrupted guess can continue', () => {
    const { blind, element } = blindInput(RIGHT, systemRandom);
    expect(blindInput(RIGHT, systemRandom, blind).element).toEqual(element);
    expect(blindInput(WRONG, systemRandom, blind).element).not.toEqual(element);
  });
});
