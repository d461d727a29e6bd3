/** An HSM that lacks or refuses something is refused at start by name. */
import { afterAll, describe, expect, it } from 'vitest';
import { findToken } from '../../../src/host/token/find.ts';
import { HsmError, Module, P11 } from '../../../src/host/token/pkcs11.ts';
import { chooseProfile, probeToken } from '../../../src/host/token/probe.ts';
import { profiles } from '../../../src/host/token/profiles.ts';
import { failure } from '../../refusal.ts';
import { makeSoftHsm } from './softhsm.ts';

// SoftHSM 2.6.1 ignores the first name of such a list.
const hsm = makeSoftHsm(['node'], ['slots.mechanisms = -CKM_DES_ECB,CKM_AES_KEY_WRAP_PAD,CKM_SHA256_HMAC,CKM_ECDSA']);
const config = hsm.config('node');
afterAll(() => hsm.remove());

function probe(has: readonly number[], refuses?: { readonly call: string; readonly returned: number; readonly from: number }): void {
  let calls = 0;
  const module = new Module(config.module, undefined, (call) => {
    if (call !== refuses?.call) return;
    calls += 1;
    if (calls >= refuses.from) throw new HsmError(call, { code: refuses.returned, message: 'refused' });
  });
  const { slot, info } = findToken(module, { label: 'node' });
  const mechanisms = module.mechanisms(slot);
  module.mechanisms = () => new Set([...mechanisms, ...has]);
  const session = module.openSession({ slot, info }, config.pin);
  try {
    probeToken(module, slot, session, info);
  } finally {
    session.close();
  }
}

describe('the probe', () => {
  it('names the mechanisms that an HSM lacks', () => {
    const refused = failure(() => probe([]));
    expect(refused.code).toBe('token-unsuitable');
    expect(refused.message).toBe('the token lacks CKM_ECDSA, CKM_SHA256_HMAC, AES-KWP (0x210a)');
  });

  const all = [P11.CKM_ECDSA, P11.CKM_SHA256_HMAC, P11.CKM_AES_KEY_WRAP_PAD];

  it('names data objects if the HSM has none', () => {
    expect(failure(() => probe(all, { call: 'C_CreateObject', returned: P11.CKR_TEMPLATE_INCONSISTENT, from: 1 }))).toMatchObject({
      code: 'token-unsuitable',
      message: 'the token has no private data objects',
    });
  });

  it('names the step of the share chain that an HSM refuses, such as a readable value in FIPS mode', () => {
    const steps = [
      { call: 'C_DeriveKey', from: 1 },
      { call: 'C_DeriveKey', from: 2 },
      { call: 'C_UnwrapKey', from: 1 },
      { call: 'C_DeriveKey', from: 3 },
    ];
    for (const step of steps) {
      expect(failure(() => probe(all, { ...step, returned: P11.CKR_TEMPLATE_INCONSISTENT }))).toMatchObject({
        code: 'token-unsuitable',
        evidence: { call: step.call, returned: '0xd1' },
      });
    }
  });
});

describe('an HSM profile', () => {
  const info = (manufacturerID: string) => ({ manufacturerID, model: '' });

  it('is recognised by what the HSM says of itself, and an unknown HSM belongs to the weaker class', () => {
    expect(chooseProfile(info('SoftHSM project')).name).toBe('softhsm2');
    expect(chooseProfile(info('SafeNet')).name).toBe('thales-luna');
    expect(chooseProfile(info('nCipher Corp. Ltd')).name).toBe('entrust-nshield');
    expect(chooseProfile(info('Unheard of'))).toMatchObject({ name: 'generic', class: 'host', tried: false });
  });

  it('never describes a simulation as real hardware', () => {
    for (const { name, simulated } of profiles) {
      if (simulated) expect(chooseProfile(info('SoftHSM project'), name).simulated).toBe(true);
      else expect(() => chooseProfile(info('SoftHSM project'), name)).toThrow(/must not take the profile of an HSM/);
    }
  });
});
