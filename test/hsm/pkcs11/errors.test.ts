/** Every error of an HSM names the call, the code's name, and what the call was about. */
import { afterAll, expect, test } from 'vitest';
import { asRefusal } from '../../../src/hsm/pkcs11/binding/failure.ts';
import { findToken } from '../../../src/hsm/pkcs11/binding/find.ts';
import { HsmError, Module, P11, Session } from '../../../src/hsm/pkcs11/binding/pkcs11.ts';
import { probeToken } from '../../../src/hsm/pkcs11/capabilities/probe.ts';
import { readBack } from '../../../src/hsm/pkcs11/keys/keys.ts';
import { NODE_KEYS } from '../../../src/hsm/pkcs11/keys/roles.ts';
import { probeCopies } from '../../../src/hsm/pkcs11/shares/copy.ts';
import { openToken } from '../../../src/hsm/pkcs11/token.ts';
import { createNodeKeys } from '../../../src/hsm/provisioning/creation.ts';
import { inspectToken } from '../../../src/hsm/provisioning/inspect.ts';
import { tryNodeKeys } from '../../../src/hsm/provisioning/node-keys.ts';
import { makeHsm } from './faults/hsm.ts';
import { Shim } from './faults/shim.ts';
import { makeSoftHsm } from './softhsm.ts';

const hsm = makeSoftHsm(['node']);
const config = hsm.config('node');
createNodeKeys({ ...config, pages: 1 });
afterAll(() => hsm.remove());

test('each PKCS#11 call on a key or a share carries the role of its object, for error messages', () => {
  const module = new Module(makeHsm(hsm.folder, 'luna'));
  const token = findToken(module, config);
  const opened = module.openSession(token, config.pin);
  const roles = new Set<string | undefined>();
  const call: Module['call'] = (name, run, _, role) => {
    roles.add(role?.());
    return module.call(name, run);
  };
  const session = new Session({ call }, opened.handle);
  const { suite } = probeToken(module, token.slot, session, token.info);
  probeCopies(session, suite);
  tryNodeKeys(session, suite);
  readBack(session, NODE_KEYS.tls);
  opened.close();
  expect([...roles].sort()).toEqual([
    'a result of ECDH',
    'a share',
    'a temporary HMAC key',
    'a temporary extractable secret',
    'a temporary key pair',
    'a temporary unwrapping key',
    'a temporary wrapping key',
    'a test object',
    'the identity key',
    'the sealing key',
    'the tags key',
    'the tls key',
  ]);
});

test('every standard PKCS#11 return code has a name, and a full Luna HSM is recognised as full', () => {
  const refusal = (code: number) => asRefusal(new HsmError('C_Sign', { code }, 'the tls key')) as Error;
  for (const name in P11)
    if (name.startsWith('CKR_'))
      expect(refusal(P11[name as 'CKR_OK']).message).toMatch(
        new RegExp(`C_Sign answers ${name}.* for the tls key$`),
      );
  expect(refusal(0x8000_002c)).toMatchObject({
    code: 'token-full',
    message: expect.stringContaining(
      'CKR_VENDOR_DEFINED+0x2c (on a Luna: CKR_CONTAINER_OBJECT_STORAGE_FULL)',
    ),
  });
});

test("a running node's HSM error names the call, the return code and the key", async () => {
  const shim = new Shim(hsm.folder);
  const token = await openToken({ ...config, module: shim.module });
  shim.set({ function: 'C_SignInit', action: 'answer', value: P11.CKR_KEY_FUNCTION_NOT_PERMITTED });
  const error = await token.signHandshake(Uint8Array.of(1)).catch((thrown) => thrown);
  await token.close();
  expect(error.evidence.answer).toBe('C_SignInit answers CKR_KEY_FUNCTION_NOT_PERMITTED for the tls key');
});

test('an unreadable PKCS#11 slot does not hide other tokens, and is named in the error if the token is missing', () => {
  const module = makeHsm(hsm.folder, 'lunaFips', { UNREADABLE_SLOT: 'CKR_TOKEN_NOT_RECOGNIZED' });
  expect(inspectToken({ ...config, module }).objects.length).toBeGreaterThan(0);
  expect(() => findToken(new Module(module), { label: 'other' })).toThrow(
    /C_GetTokenInfo answers CKR_TOKEN_NOT_RECOGNIZED for the token in slot \d+/,
  );
});
