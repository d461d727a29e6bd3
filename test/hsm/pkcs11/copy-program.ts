/**
 * A program that tries copies in the token that its argument names. OpenSSL plays the token before it and the
 * one after it, so modules that pass also work with each other. It prints the sealing suites that it tried.
 */
import assert from 'node:assert/strict';
import { createCipheriv, createDecipheriv, createECDH, type ECDH, randomBytes } from 'node:crypto';
import { findToken } from '../../../src/hsm/pkcs11/binding/find.ts';
import { Module } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { chooseProfile, probeShares } from '../../../src/hsm/pkcs11/capabilities/probe.ts';
import { opens } from '../../../src/hsm/pkcs11/shares/client-share.ts';
import { copyShare, probeCopies } from '../../../src/hsm/pkcs11/shares/copy.ts';
import { withKeyPair } from '../../../src/hsm/pkcs11/shares/key-agreement.ts';
import { KWP_IV } from '../../../src/hsm/pkcs11/shares/readout.ts';
import { evaluate } from '../../../src/hsm/pkcs11/shares/share.ts';
import { requireVector, TEST_ELEMENT, withTestShare } from '../../../src/hsm/pkcs11/shares/test-share.ts';
import { compress } from '../../../src/platform/openssl/curve.ts';
import { idFromBytes } from '../../../src/protocol/base/bytes.ts';
import { Secret } from '../../../src/protocol/base/secret.ts';
import { type CopyBinding, copyScalar } from '../../../src/protocol/registration/copy.ts';

const config = JSON.parse(process.argv[2] ?? '');
const module = new Module(config.module, config.initString);
const found = findToken(module, config);
const session = module.openSession(found, new Secret(config.pin));
const suite = probeShares(session, module.mechanisms(found.slot), chooseProfile(found.info));
probeCopies(session, suite);

const host = createECDH('prime256v1');
host.generateKeys();
const hostKey = compress(host.getPublicKey());

/** Finds a digest with which the transport key begins with a zero, which some modules would drop. */
function bind(own: ECDH, peer: Uint8Array, keys: Pick<CopyBinding, 'from' | 'to'>) {
  const [shared, h] = [Uint8Array.of(2, ...own.computeSecret(peer)), createECDH('prime256v1')];
  for (;;) {
    const bound = { ...keys, node: idFromBytes(randomBytes(32)), digest: idFromBytes(randomBytes(32)) };
    h.setPrivateKey(copyScalar(bound));
    const key = h.computeSecret(shared);
    if (key[0] === 0) return { bound, key };
  }
}

for (const sealing of suite.sealings) {
  withTestShare(session, sealing, (own, call, point) => {
    const out = bind(host, point, { from: compress(point), to: hostKey });
    const wrapped = copyShare({ session, suite, sealing: own, point }, call, out.bound);
    assert(wrapped !== undefined);
    const kek = createDecipheriv('id-aes256-wrap-pad', out.key, KWP_IV).update(wrapped);
    withKeyPair(session, 'derive', (spare, to) => {
      const { bound, key } = bind(host, to, { from: hostKey, to: compress(to) });
      const through = (plain: Uint8Array) => ({
        ...call,
        copy: { ...bound, wrapped: createCipheriv('id-aes256-wrap-pad', key, KWP_IV).update(plain) },
      });
      requireVector(evaluate(session, spare, suite, through(kek), TEST_ELEMENT));
      // A depositor's false copy must be refused, and must not look like a broken token.
      for (const plain of [randomBytes(32), kek.subarray(0, 25), kek.subarray(0, 31)])
        assert.equal(opens({ session, suite, sealing: spare, point: to }, through(plain)), false);
    });
  });
}
session.close();
process.stdout.write(`${suite.sealings.join(' ')}\n`);
