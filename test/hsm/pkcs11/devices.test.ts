/** What the probe makes of each HSM, as its sources describe it (faults/hsm.ts). */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { findToken } from '../../../src/hsm/pkcs11/binding/find.ts';
import { type CallHook, HsmError, Module, P11 } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { claimsWithin, listedAs } from '../../../src/hsm/pkcs11/capabilities/claims.ts';
import {
  chooseProfile,
  describeToken,
  probeShares,
  probeToken,
} from '../../../src/hsm/pkcs11/capabilities/probe.ts';
import { TEST_ELEMENT, testCall, VECTOR } from '../../../src/hsm/pkcs11/shares/test-share.ts';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys, openCreation } from '../../../src/hsm/provisioning/creation.ts';
import { uncompress } from '../../../src/platform/openssl/curve.ts';
import { failure } from '../../refusal.ts';
import { CLOUD_PROFILE, type HSMS, makeHsm } from './faults/hsm.ts';
import { Shim } from './faults/shim.ts';
import { makeSoftHsm, setPin } from './softhsm.ts';

type Name = keyof typeof HSMS;
const hsm = makeSoftHsm(['empty', 'cloud', 'lunaFips', 'nShield']);
const cloud = setPin(hsm.config('cloud'), 'holdfast:password');
afterAll(() => hsm.remove());

function shares(name: Name) {
  const config = name.startsWith('cloud') ? cloud : hsm.config('empty');
  const module = new Module(makeHsm(hsm.folder, name));
  const token = findToken(module, config);
  const session = module.openSession(token, config.pin);
  try {
    const profile = chooseProfile(token.info, name.startsWith('cloud') ? CLOUD_PROFILE : undefined);
    return probeShares(session, module.mechanisms(token.slot), profile);
  } finally {
    expect(session.find({})).toEqual([]);
    session.close();
  }
}

it.each<[Name, object]>([
  [
    'luna',
    { wrapping: 0x8000_0171, points: 'der', sealings: ['aes-cbc', 'x963'], readout: { by: 'agreed' } },
  ],
  ['cloudHsm', { wrapping: 0x8000_216f, sealings: ['x963'], readout: { by: 'agreed' } }],
  ['protectServerFips', { readout: { by: 'agreed' } }],
  ['onlyCbcWrap', { readout: { by: 'decrypt', mechanism: P11.CKM_AES_CBC } }],
  ['onlyRsaWrap', { readout: { by: 'rsa-sha1' } }],
])('%s evaluates a share as RFC 9497 says, and the probe leaves nothing in it', (name, suite) => {
  expect(shares(name)).toMatchObject(suite);
});

it.each<[Name, RegExp]>([
  ['lunaCloudFips', /no plain result of ECDH.*C_DeriveKey answers CKR_MECHANISM_PARAM_INVALID/],
  ['cloudHsmByDefault', /no plain result of ECDH.*C_DeriveKey answers CKR_MECHANISM_PARAM_INVALID/],
  ['yubiHsmWithSessionKeys', /opens inside this token: .*C_UnwrapKey answers CKR_FUNCTION_NOT_SUPPORTED/],
  ['pkcs11rs', /takes PKCS#8 only without the public key.*C_UnwrapKey answers CKR_WRAPPED_KEY_INVALID/],
  ['leaking', /C_GetAttributeValue reveals the result of ECDH with the sealing key/],
])('%s is refused, and the call is named', (name, message) => {
  expect(failure(() => shares(name))).toMatchObject({
    code: 'token-unsuitable',
    message: expect.stringMatching(message),
  });
});

it.each(['lunaFips', 'nShield'] as const)(
  "a node's token on %s opens shares, evaluates and tags",
  async (name) => {
    const config = { ...hsm.config(name), module: makeHsm(hsm.folder, name), workers: 1 };
    createNodeKeys({ ...config, pages: 1 });
    const token = await openToken(config);
    try {
      const { sealed, context, publicShare } = testCall(uncompress(token.sealingKey), 'aes-cbc');
      expect(await token.open(sealed, context, publicShare)).toBe(true);
      expect(await token.open(sealed, new Uint8Array(32), publicShare)).toBe(false);
      expect((await token.evaluate(sealed, context, TEST_ELEMENT)).subarray(0, 32)).toEqual(
        VECTOR.evaluated.subarray(1),
      );
      expect(await token.tag(Uint8Array.of(1))).toHaveLength(32);
    } finally {
      await token.close();
    }
    // A ceremony must record that the PIN gets a result of ECDH out, also where that takes C_WrapKey.
    const creation = openCreation(config);
    const open = creation.tryMisuse().filter(({ result }) => result === 'allowed');
    creation.close();
    expect(open).toEqual([{ attempt: 'derive a readable value with the sealing key', result: 'allowed' }]);
  },
);

it('the test that misuses a key with another mechanism tries only mechanisms that the token lists', () => {
  const otherMechanism = (LACKS: string) => {
    const folder = mkdtempSync(join(hsm.folder, 'unconfined-'));
    const module = makeHsm(folder, 'onlyX963', { REFUSES: 'CKA_ALLOWED_MECHANISMS,', LACKS });
    const creation = openCreation({ ...hsm.config('empty'), module });
    const tags = { label: 'tags', kind: 'mac' } as const;
    creation.createKey(tags);
    const found = creation.tryMisuse({ tags }).find(({ attempt }) => attempt.endsWith('another mechanism'));
    creation.destroyKey(tags);
    creation.close();
    return found;
  };
  expect(otherMechanism('CKM_SHA512_HMAC,')).toMatchObject({ result: 'allowed' });
  expect(otherMechanism('CKM_SHA_1_HMAC,CKM_SHA224_HMAC,CKM_SHA384_HMAC,CKM_SHA512_HMAC,')).toMatchObject({
    result: 'not-tried',
    answer: 'the token lists no other',
  });
});

it('an HMAC key can be created and used on an HSM whose generic secret keys cannot sign', () => {
  const creation = openCreation({ ...hsm.config('empty'), module: makeHsm(hsm.folder, 'onlyHmacKeys') });
  const spec = { label: 'tags', kind: 'mac' } as const;
  creation.createKey(spec);
  expect(creation.sign(spec, Uint8Array.of(1))).toHaveLength(32);
  creation.destroyKey(spec);
  creation.close();
});

it("one random error, in any call, does not change the probe's findings", () => {
  const config = hsm.config('empty');
  let left = Number.POSITIVE_INFINITY;
  const hook: CallHook = (call) => {
    left -= 1;
    if (left === 0) throw new HsmError(call, { code: P11.CKR_GENERAL_ERROR });
  };
  const module = new Module(makeHsm(hsm.folder, 'luna'), undefined, hook);
  const token = findToken(module, config);
  const has = module.mechanisms(token.slot);
  for (let at = 1, struck = true; struck; at += process.env['HOLDFAST_LONG'] ? 1 : 5) {
    const session = module.openSession(token, config.pin);
    left = at;
    const { sealings, points } = probeShares(session, has, chooseProfile(token.info));
    struck = left <= 0;
    left = Number.POSITIVE_INFINITY;
    session.close();
    expect({ at, sealings, points }).toEqual({ at, sealings: ['aes-cbc', 'x963'], points: 'der' });
  }
});

it('a module that cannot sign is refused', () => {
  const config = hsm.config('empty');
  const shim = new Shim(hsm.folder);
  shim.set({ function: 'C_Sign', action: 'answer', value: P11.CKR_FUNCTION_NOT_SUPPORTED });
  const module = new Module(shim.module);
  const token = findToken(module, config);
  const session = module.openSession(token, config.pin);
  expect(failure(() => probeToken(module, token.slot, session, token.info)).message).toMatch(
    /does not sign.*C_Sign answers/,
  );
  session.close();
});

it.each([
  ['SoftHSM project', 'SoftHSM v2', { simulated: true }, { class: 'host', simulated: true }],
  ['IBM', 'Soft', { simulated: true }, { class: 'host', simulated: true }],
  ['Mozilla Foundation', 'NSS 3', { simulated: true }, { class: 'host', simulated: true }],
  ['nCipher Corp. Ltd', '', { simulated: false }, { class: 'host', simulated: false }],
  ['SafeNet', 'LunaSA 7.3.0', { simulated: false }, { class: 'device', simulated: false }],
  ['SafeNet Inc.', 'PSI-E2', { simulated: true }, { class: 'device', simulated: false }],
  ['Unheard of', 'One', { simulated: true }, { class: 'device', simulated: false }],
])(
  '%s %s is class host by default, and a ceremony cannot claim properties that are known to be false',
  (manufacturerID, model, alone, most) => {
    const info = { manufacturerID, model, serialNumber: '1' } as never;
    expect(describeToken(info)).toMatchObject({ class: 'host', ...alone });
    expect(claimsWithin(describeToken(info), { class: 'device', simulated: false })).toEqual(most);
  },
);

it.each([
  ['SafeNet', 'LunaSA 7.10.1', 'LunaSA 7.7.0', 'device', false, {}],
  ['Thales', 'Luna K7', 'LunaSA 7.7.0', 'device', false, {}],
  ['Renamed', 'Network HSM 8', 'LunaSA 7.7.0', 'device', false, {}],
  ['nCipher Corp. Ltd', 'nShield 5c', 'nCipher Corp. Ltd', 'host', false, {}],
  ['Unheard of', 'HSM 2.1', 'HSM 2.0', 'device', false, {}],
  ['Unheard of', 'Another', 'One', 'host', true, {}],
  ['SafeNet', 'LunaSA 7.7.0', 'One', 'host', true, {}],
  ['SafeNet', 'LunaVirtual', 'LunaSA 7.7.0', 'host', false, {}],
  ['SafeNet', 'LunaVirtual', 'LunaVirtual', 'device', false, {}],
  ['SafeNet', 'LunaVirtual', 'LunaSA 7.7.0', 'device', false, { class: 'host' }],
  ['nCipher Corp. Ltd', '', 'LunaSA 7.7.0', 'device', false, { class: 'host' }],
  ['SoftHSM project', 'LunaSA 7.7.0', 'LunaSA 7.7.0', 'host', false, { simulated: true }],
] as const)(
  'listedAs gives %s %s its recorded description (model %s, class %s, simulated: %s), corrected by %j',
  (manufacturer, model, recordedModel, tokenClass, simulated, knownFalse) => {
    const recorded = { model: recordedModel, class: tokenClass, simulated };
    expect(listedAs({ manufacturer, model }, recorded)).toEqual({ ...recorded, ...knownFalse });
  },
);

it('an unknown token stays class host and simulated, even if it is given the profile of a real HSM', () => {
  const info = { manufacturerID: 'Unheard of', model: 'One', serialNumber: '1' } as never;
  expect(describeToken(info, 'thales-luna')).toMatchObject({ class: 'host', simulated: true });
});
