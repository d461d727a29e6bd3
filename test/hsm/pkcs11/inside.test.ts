/**
 * Invariant 4: what the token itself says about a share while it is open, and about keys that were not made in it.
 */
import { afterAll, expect, it } from 'vitest';
import { findToken } from '../../../src/hsm/pkcs11/binding/find.ts';
import { type Handle, Module, P11 } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { probeToken } from '../../../src/hsm/pkcs11/capabilities/probe.ts';
import { readBack } from '../../../src/hsm/pkcs11/keys/keys.ts';
import { NODE_KEYS } from '../../../src/hsm/pkcs11/keys/roles.ts';
import { evaluate } from '../../../src/hsm/pkcs11/shares/share.ts';
import { TEST_ELEMENT, withTestShare } from '../../../src/hsm/pkcs11/shares/test-share.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
const config = hsm.config('node');
const module = new Module(config.module);
const token = findToken(module, config);
const session = module.openSession(token, config.pin);
const { suite } = probeToken(module, token.slot, session, token.info);
afterAll(() => {
  session.close();
  hsm.remove();
});

const flag = (key: Handle, type: number) => session.read(key, type)[0] === 1;

it('a decrypted share and its unwrapping keys cannot be read or exported, and none of them stays in the token', () => {
  const made: object[] = [];
  const watched = module.openSession(token, config.pin);
  for (const call of ['derive', 'unwrap'] as const) {
    const real = watched[call].bind(watched) as (...given: unknown[]) => Handle;
    watched[call] = (...given: unknown[]) => {
      const key = real(...given);
      made.push({ sensitive: flag(key, P11.CKA_SENSITIVE), extractable: flag(key, P11.CKA_EXTRACTABLE) });
      return key;
    };
  }
  const before = session.find({}).length;
  withTestShare(session, 'aes-cbc', (sealing, call) => evaluate(watched, sealing, suite, call, TEST_ELEMENT));
  const hidden = { sensitive: true, extractable: false };
  const answer = { sensitive: false, extractable: true };
  // The agreed key, the key-encryption key, the share, and its two products.
  expect(made).toEqual([hidden, hidden, hidden, answer, answer]);
  expect(session.find({})).toHaveLength(before);
  watched.close();
});

it('an imported key is refused, even though it is unreadable now', () => {
  session.create({
    [P11.CKA_CLASS]: P11.CKO_SECRET_KEY,
    [P11.CKA_KEY_TYPE]: P11.CKK_GENERIC_SECRET,
    [P11.CKA_LABEL]: NODE_KEYS.tags.label,
    [P11.CKA_VALUE]: new Uint8Array(32).fill(7),
    [P11.CKA_TOKEN]: true,
    [P11.CKA_PRIVATE]: true,
    [P11.CKA_SENSITIVE]: true,
    [P11.CKA_EXTRACTABLE]: false,
  });
  expect(() => readBack(session, NODE_KEYS.tags)).toThrow(
    'CKA_ALWAYS_SENSITIVE of a key has the wrong value',
  );
});
