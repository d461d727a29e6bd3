/** An HSM that lacks or refuses something is refused at start by name. */
import { afterAll, describe, expect, it } from 'vitest';
import { findToken } from '../../../src/hsm/pkcs11/binding/find.ts';
import { HsmError, Module, P11 } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { chooseProfile, probeToken } from '../../../src/hsm/pkcs11/capabilities/probe.ts';
import { profiles } from '../../../src/hsm/pkcs11/profiles.ts';
import { failure } from '../../refusal.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
const config = hsm.config('node');
afterAll(() => hsm.remove());

function probe(
  lacks: readonly number[],
  refuses?: { readonly call: string; readonly returned: number; readonly from: number },
): void {
  let calls = 0;
  const module = new Module(config.module, undefined, (call) => {
    if (call !== refuses?.call) return;
    calls += 1;
    if (calls >= refuses.from) throw new HsmError(call, { code: refuses.returned, message: 'refused' });
  });
  const { slot, info } = findToken(module, { label: 'node' });
  const mechanisms = module.mechanisms(slot);
  module.mechanisms = () => new Set([...mechanisms].filter((mechanism) => !lacks.includes(mechanism)));
  const session = module.openSession({ slot, info }, config.pin);
  try {
    probeToken(module, slot, session, info);
  } finally {
    session.close();
  }
}

describe('the probe', () => {
  it('names the mechanisms that an HSM lacks', () => {
    const refused = failure(() => probe([P11.CKM_ECDSA, P11.CKM_SHA256_HMAC, P11.CKM_AES_KEY_WRAP_PAD]));
    expect(refused.code).toBe('token-unsuitable');
    expect(refused.message).toBe('the token lacks CKM_ECDSA, CKM_SHA256_HMAC, AES-KWP (0x210a)');
  });

  it('names the PKCS#11 call that an HSM refuses while it decrypts and uses a share', () => {
    const steps = [
      { call: 'C_DeriveKey', from: 1 },
      { call: 'C_DeriveKey', from: 2 },
      { call: 'C_UnwrapKey', from: 1 },
      { call: 'C_DeriveKey', from: 3 },
    ];
    for (const step of steps) {
      expect(failure(() => probe([], { ...step, returned: P11.CKR_TEMPLATE_INCONSISTENT }))).toMatchObject({
        code: 'token-unsuitable',
        evidence: { call: step.call, returned: '0xd1' },
      });
    }
  });
});

describe('an HSM profile', () => {
  const info = (manufacturerID: string, model = '') => ({ manufacturerID, model });

  it('is recognised by the information that the HSM reports about itself', () => {
    expect(chooseProfile(info('SoftHSM project')).name).toBe('softhsm2');
    expect(chooseProfile(info('SafeNet', 'Luna K7')).name).toBe('thales-luna');
    expect(chooseProfile(info('nCipher Corp. Ltd')).name).toBe('entrust-nshield');
    expect(chooseProfile(info('Unheard of'))).toMatchObject({ name: 'generic', tried: false });
  });

  it('never describes a simulation as real hardware', () => {
    for (const { name, software } of profiles) {
      if (software) expect(chooseProfile(info('SoftHSM project'), name).software).toBe(true);
      else
        expect(() => chooseProfile(info('SoftHSM project'), name)).toThrow(
          /must not take the profile of an HSM/,
        );
    }
  });
});
