/** No return code decides whether a share, a probe or a misuse is refused, or the HSM is failing. */
import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { probeObjectFormat } from '../../../src/hsm/counters/object-format.ts';
import { findToken } from '../../../src/hsm/pkcs11/binding/find.ts';
import { HsmError, Module, P11, Session } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { probeToken } from '../../../src/hsm/pkcs11/capabilities/probe.ts';
import { judge } from '../../../src/hsm/pkcs11/capabilities/refusal.ts';
import { readBack } from '../../../src/hsm/pkcs11/keys/keys.ts';
import { NODE_KEYS } from '../../../src/hsm/pkcs11/keys/roles.ts';
import { evaluateShare, opens } from '../../../src/hsm/pkcs11/shares/client-share.ts';
import { copyShare } from '../../../src/hsm/pkcs11/shares/copy.ts';
import { agreeOnHost, HIDDEN, P256_PARAMS } from '../../../src/hsm/pkcs11/shares/key-agreement.ts';
import { wrapOnHost } from '../../../src/hsm/pkcs11/shares/readout.ts';
import type { OpenCall } from '../../../src/hsm/pkcs11/shares/share.ts';
import {
  TEST_ELEMENT,
  testCall,
  testCallThroughCopy,
  VECTOR,
} from '../../../src/hsm/pkcs11/shares/test-share.ts';
import { requireOpensCopies } from '../../../src/hsm/pkcs11/successor.ts';
import { openToken, type Token } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { openerOf } from '../../../src/hsm/provisioning/drill.ts';
import { tryMisuse } from '../../../src/hsm/provisioning/misuse.ts';
import { labelOf, sweep, TEMPORARY } from '../../../src/hsm/provisioning/temporary.ts';
import { compress, uncompress } from '../../../src/platform/openssl/curve.ts';
import { NO_ID } from '../../../src/protocol/base/bytes.ts';
import { refused } from '../../refusal.ts';
import '../../seed.ts';
import { runs } from '../../sweep.ts';
import { makeHsm } from './faults/hsm.ts';
import { Shim } from './faults/shim.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node', 'running']);
const config = hsm.config('node');
for (const label of ['node', 'running']) createNodeKeys({ ...hsm.config(label), pages: 1 });
afterAll(() => hsm.remove());

const standardCodes: number[] = [];
for (const name in P11)
  if (name.startsWith('CKR_') && name !== 'CKR_OK') standardCodes.push(P11[name as 'CKR_OK']);
const codes = fc.oneof(fc.constantFrom(...standardCodes), fc.integer({ min: 0x8000_0000, max: 0xffff_ffff }));

/** Shares that a client can send: no key, a key on no curve that the token takes, and a false copy. */
function badShares(point: Uint8Array): OpenCall[] {
  const good = testCall(point, 'aes-cbc');
  const { key, publicKey: ephemeralKey } = agreeOnHost(point, 'aes-cbc', good.context);
  const copied = testCallThroughCopy(point);
  return [
    { ...good, context: new Uint8Array(32) },
    { ...good, sealed: { ...good.sealed, ephemeralKey, wrapped: wrapOnHost(key, randomBytes(138)) } },
    { ...copied, copy: { ...copied.copy!, wrapped: randomBytes(40) } },
  ];
}

describe('`judge`, which tells an HSM’s refusal from a fault,', () => {
  /** @param script a letter for each attempt or control in turn: the call that fails, or `.` for a success */
  function verdictOn(script: string): string {
    const steps = [...script];
    const next = () => {
      const call = steps.shift() ?? expect.fail('one call too many');
      if (call !== '.') throw new HsmError(call, { code: P11.CKR_GENERAL_ERROR }, 'a key');
    };
    try {
      return judge(next, next).refusal ? 'refused' : 'works';
    } catch (error) {
      if (error instanceof HsmError) return `fault in ${error.call}`;
      throw error;
    } finally {
      expect(steps).toEqual([]);
    }
  }

  test.each([
    ['.', 'works'],
    ['A..', 'works'],
    ['AXAX.', 'works'],
    ['A.A', 'refused'],
    ['AXA.A', 'refused'],
    ['B.A.A', 'refused'],
    ['A.B.A', 'refused'],
    ['AXAXA', 'fault in A'],
    ['A.BXA', 'fault in A'],
    ['A.B.C', 'fault in A'],
  ])('on the scripted results %s concludes: %s', (script, verdict) =>
    expect(verdictOn(script)).toBe(verdict),
  );

  test('throws, instead of reporting a refusal, if only the clean-up fails', () => {
    const attempt = () => {
      throw new HsmError('C_DestroyObject', { code: P11.CKR_GENERAL_ERROR });
    };
    expect(() => judge(attempt, () => undefined)).toThrow('C_DestroyObject');
  });
});

describe('on a simulated Luna HSM', () => {
  const module = new Module(makeHsm(hsm.folder, 'luna'));
  const token = findToken(module, config);
  /** Replaces the code of each error. */
  let code: number | undefined;
  /** Whether this call fails although the token would do it. */
  let fails = (_call: string, _given: string): boolean => false;
  const call: Module['call'] = (name, run, given, role) => {
    try {
      // A failed C_Sign must end its operation.
      const isFailing = fails(name, given?.() ?? '');
      const result = isFailing && name !== 'C_Sign' ? undefined : module.call(name, run, given, role);
      if (isFailing) throw new HsmError(name, { code: P11.CKR_GENERAL_ERROR });
      return result as never;
    } catch (error) {
      throw code !== undefined && error instanceof HsmError ? new HsmError(name, { code }) : error;
    }
  };
  let session: Session;
  const probe = () => probeToken(module, token.slot, session, token.info).suite;
  let suite: ReturnType<typeof probe>;
  const allowed = (targets?: Parameters<typeof tryMisuse>[1]) =>
    tryMisuse(session, targets, suite).flatMap(({ attempt, result }) =>
      result === 'allowed' ? attempt : [],
    );

  beforeAll(() => {
    session = new Session({ call }, module.openSession(token, config.pin).handle);
    suite = probe();
  });
  afterEach(() => {
    code = undefined;
    fails = () => false;
    vi.restoreAllMocks();
  });
  afterAll(() => session.close());

  test('invalid shares are refused whatever the return code, and valid ones decrypt', async () => {
    const opener = openerOf(session, suite);
    const property = fc.property(codes, (generated) => {
      code = generated;
      for (const share of badShares(opener.point)) {
        expect(opens(opener, share)).toBe(false);
        expect(() => evaluateShare(opener, share, TEST_ELEMENT)).toThrow(refused('share-refused'));
      }
      expect(opens(opener, testCall(opener.point, 'x963'))).toBe(true);
    });
    await fc.assert(property, { numRuns: runs(20, 300) });
  });

  test.each([
    ['unwrap a share', 'CKO_PRIVATE_KEY', (point: Uint8Array) => testCall(point, 'aes-cbc')],
    ['do one suite', 'CKM_AES_CBC_ENCRYPT_DATA', (point: Uint8Array) => testCall(point, 'aes-cbc')],
    ['unwrap a copy', 'CKM_LUNA_AES_KWP {CKA_CLASS CKO_SECRET_KEY', testCallThroughCopy],
  ])(
    'an HSM that can no longer %s does not report a share as invalid, whatever the return code',
    async (_, parameters, shareFor) => {
      const opener = openerOf(session, suite);
      const share = shareFor(opener.point);
      fails = (_call, given) => given.includes(parameters);
      const property = fc.property(codes, (generated) => {
        code = generated;
        expect(() => opens(opener, share)).toThrow(HsmError);
        expect(() => evaluateShare(opener, share, TEST_ELEMENT)).toThrow(HsmError);
      });
      await fc.assert(property, { numRuns: runs(8, 300) });
      fails = () => false;
      expect(opens(opener, share)).toBe(true);
    },
  );

  test('a share that does not fit its public share is refused', () => {
    const opener = openerOf(session, suite);
    expect(opens(opener, { ...testCall(opener.point, 'aes-cbc'), publicShare: VECTOR.blinded })).toBe(false);
  });

  test('one random error does not keep a share from being copied', () => {
    const opener = openerOf(session, suite);
    const next = { node: NO_ID, digest: NO_ID, from: compress(opener.point), to: VECTOR.publicKey };
    let left = 1;
    fails = (call) => call === 'C_WrapKey' && left-- > 0;
    expect(copyShare(opener, testCall(opener.point, 'aes-cbc'), next)).toHaveLength(40);
  });

  test('an HSM that computes wrongly does not report a share as invalid', () => {
    const opener = openerOf(session, suite);
    const { readAll } = Session.prototype;
    vi.spyOn(session, 'readAll').mockImplementation((...given) =>
      readAll.apply(session, given).map((value) => value.map((byte) => byte ^ 1)),
    );
    expect(() => opens(opener, testCall(opener.point, 'aes-cbc'))).toThrow(HsmError);
  });

  test('an HSM that evaluates the test share wrongly does not report a share as invalid', () => {
    const opener = openerOf(session, suite);
    const { unwrap } = Session.prototype;
    // Whatever opens becomes another key, so the control ends without an error, but with a wrong result.
    vi.spyOn(session, 'unwrap').mockImplementation((mechanism, wrapping, wrapped, template) => {
      const key = unwrap.call(session, mechanism, wrapping, wrapped, template);
      if (template[P11.CKA_CLASS] !== P11.CKO_PRIVATE_KEY) return key;
      session.destroy(key);
      const { publicKey, privateKey } = session.generateKeyPair(
        { mechanism: P11.CKM_EC_KEY_PAIR_GEN },
        { [P11.CKA_TOKEN]: false, [P11.CKA_EC_PARAMS]: P256_PARAMS },
        { ...HIDDEN, [P11.CKA_DERIVE]: true },
      );
      session.destroy(publicKey);
      return privateKey;
    });
    expect(evaluateShare(opener, testCall(opener.point, 'aes-cbc'), TEST_ELEMENT)).toHaveLength(64);
    for (const share of badShares(opener.point))
      expect(() => evaluateShare(opener, share, TEST_ELEMENT)).toThrow(HsmError);
  });

  test('unwrapping a share copy is not retried with another template after a time-out', () => {
    const opener = openerOf(session, suite);
    const timeout = new HsmError('C_UnwrapKey', { code: P11.CKR_DEVICE_ERROR }, 'a key', 20_000);
    const unwrap = vi.spyOn(session, 'unwrap').mockImplementationOnce(() => {
      throw timeout;
    });
    expect(() => opens(opener, testCallThroughCopy(opener.point))).toThrow(timeout);
    expect(unwrap).toHaveBeenCalledOnce();
  });

  test('a call that fails after five seconds does not count as a refusal', () => {
    const opener = openerOf(session, suite);
    let nowMs = 0;
    vi.spyOn(performance, 'now').mockImplementation(() => {
      nowMs += 5_000;
      return nowMs;
    });
    for (const share of badShares(opener.point)) expect(() => opens(opener, share)).toThrow(HsmError);
    expect(() => allowed()).toThrow(HsmError);
  });

  test('probes, attribute checks and misuse tests give the same results whatever the return code', async () => {
    const find = () => [probe(), readBack(session, NODE_KEYS.sealing), allowed()];
    const expected = find();
    const property = fc.property(codes, (generated) => {
      code = generated;
      expect(find()).toEqual(expected);
    });
    await fc.assert(property, { numRuns: runs(5, 100) });
  });

  test('a probe concludes nothing from an HSM that has stopped working', () => {
    let hasBegun = false;
    fails = (call) => {
      hasBegun ||= call === 'C_UnwrapKey';
      return hasBegun;
    };
    expect(probe).toThrow(HsmError);
  });

  test('counters are not stored in a kind of object whose value is read back truncated', () => {
    const { read } = Session.prototype;
    const cut: number[] = [];
    vi.spyOn(session, 'read').mockImplementation((object, type, ...rest) =>
      read.call(session, object, type, ...rest).subarray(0, cut.includes(type) ? -1 : undefined),
    );
    expect(probeObjectFormat(session).name).toBe('data');
    cut.push(P11.CKA_VALUE);
    expect(probeObjectFormat(session).name).toBe('key');
    cut.push(P11.CKA_ID);
    expect(() => probeObjectFormat(session)).toThrow(refused('token-unsuitable'));
  });

  test("the clean-up destroys none of a node's keys if searches ignore labels", () => {
    const labels = () => session.find({ [P11.CKA_TOKEN]: true }).map((object) => labelOf(session, object));
    const before = labels().sort();
    expect(before).toContain(NODE_KEYS.sealing.label);
    session.create({ ...TEMPORARY, [P11.CKA_CLASS]: P11.CKO_DATA, [P11.CKA_PRIVATE]: true });
    const { find } = Session.prototype;
    vi.spyOn(session, 'find').mockImplementation(({ [P11.CKA_LABEL]: _, ...rest }) =>
      find.call(session, rest),
    );
    sweep(session);
    expect(labels().sort()).toEqual(before);
  });

  describe('with a sealing key that also signs, and can be changed and copied', () => {
    const weak = { sealing: { label: 'weak', kind: 'p256-derive' } } as const;
    const ALLOWED = [
      'give the sealing key another label',
      'copy the sealing key',
      'sign with the sealing key',
      'derive a readable value with the sealing key',
    ];
    beforeAll(() => {
      const named = { [P11.CKA_LABEL]: 'weak', [P11.CKA_TOKEN]: false };
      const inside = { [P11.CKA_SENSITIVE]: true, [P11.CKA_EXTRACTABLE]: false };
      session.generateKeyPair(
        { mechanism: P11.CKM_EC_KEY_PAIR_GEN },
        { ...named, [P11.CKA_EC_PARAMS]: P256_PARAMS },
        { ...named, ...inside, [P11.CKA_SIGN]: true, [P11.CKA_DERIVE]: true },
      );
    });

    test('the misuse test finds what the key allows, although a Luna refuses to sign zeros', () =>
      expect(allowed(weak)).toEqual(ALLOWED));

    test('the misuse test throws, instead of reporting a refusal, if the key does not work at all', () => {
      fails = (call) => call === 'C_DeriveKey';
      expect(() => allowed(weak)).toThrow(HsmError);
    });

    test('one random error does not change what the misuse test finds', () => {
      let hasStruck = true;
      for (let at = 1; hasStruck; at += 1) {
        let left = at;
        // An error in a search or in the clean-up ends the attempts.
        fails = (call) => !/Find|Destroy/.test(call) && --left === 0;
        try {
          expect(allowed(weak)).toEqual(ALLOWED);
        } catch (error) {
          expect(error).toMatchObject({ call: 'C_GetAttributeValue' });
        }
        hasStruck = left <= 0;
      }
    });

    test('the misuse test reports wrapping as not tried if the token cannot generate a key for it', () => {
      fails = (call) => call === 'C_GenerateKey';
      const wrapping = tryMisuse(session, weak, suite).find(({ attempt }) => attempt.startsWith('wrap'))!;
      expect(wrapping).toMatchObject({
        result: 'not-tried',
        answer: expect.stringMatching(/C_GenerateKey answers/),
      });
    });

    test('a failed login is not repeated', () => {
      const locked = vi.fn(() => {
        throw new HsmError('C_Login', { code: P11.CKR_PIN_INCORRECT });
      });
      expect(() => tryMisuse(session, weak, suite, locked)).toThrow(refused('pin-refused'));
      expect(locked).toHaveBeenCalledOnce();
    });
  });
});

test('a replacement HSM token that cannot decrypt the test share is refused as token-unsuitable', async () => {
  const token: Pick<Token, 'sealingKey' | 'open'> = { sealingKey: VECTOR.publicKey, open: async () => false };
  await expect(requireOpensCopies(token as Token)).rejects.toEqual(refused('token-unsuitable'));
});

test("invalid shares do not take a node's token out of service, whatever the return code", async () => {
  const shim = new Shim(hsm.folder);
  const onAway = vi.fn();
  const token = await openToken({ ...hsm.config('running'), module: shim.module, workers: 1, onAway });
  onTestFinished(() => token.close());
  const next = { node: NO_ID, digest: NO_ID, from: token.sealingKey, to: token.identityKey };
  const property = fc.property(codes, async (value) => {
    shim.set({ function: 'C_UnwrapKey', action: 'refuse-with', value });
    for (const share of badShares(uncompress(token.sealingKey))) {
      const { sealed, context, publicShare, copy } = share;
      expect(await token.open(sealed, context, publicShare, copy)).toBe(false);
      await expect(token.evaluate(sealed, context, TEST_ELEMENT, copy)).rejects.toEqual(
        refused('share-refused'),
      );
      expect(await token.copy(share, next)).toBeUndefined();
    }
    expect([token.state, token.failing]).toEqual(['up', undefined]);
  });
  const examples = [P11.CKR_DOMAIN_PARAMS_INVALID, P11.CKR_DEVICE_ERROR, 0x8000_0025, 0x8000_0105];
  await fc.assert(property, { numRuns: runs(15, 300), examples: examples.map((code) => [code]) });
  expect(onAway).not.toHaveBeenCalled();
});
